// Gives a benchmark the delays of a cloud, for any server and without kernel modules. It prints "ready" when it serves.
//
//	cloud relay DELAY LISTEN=TARGET...   forwards TCP connections, and delays each direction
//	cloud disk DELAY FILE MOUNTPOINT     serves FILE as MOUNTPOINT/disk, and delays each sync; put a loop device on it
//
// While FILE.fault exists, it holds another delay for the disk, or the word "fail" to fail one sync.
package main

import (
	"log"
	"os"
	"syscall"
	"time"
)

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: cloud relay DELAY LISTEN=TARGET... | cloud disk DELAY FILE MOUNTPOINT")
	}
	delay, err := time.ParseDuration(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	if os.Args[1] == "disk" {
		serveDisk(delay, os.Args[3], os.Args[4])
	} else {
		relay(delay, os.Args[3:])
	}
}

// sleepUntil uses the system call, because Go's own timers round up to a millisecond.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		span := syscall.NsecToTimespec(left.Nanoseconds())
		_ = syscall.Nanosleep(&span, nil)
	}
}
