// `delay DEVICE ONE_WAY` is a link with latency, for kernels without netem. It returns each IPv4 packet of a TUN device
// after the delay, with its addresses swapped, so a connection to any address behind the device reaches this machine.
//
// Unlike a relay, it delays acknowledgments too, so TCP's windows and buffers behave as they do over a distance.
package main

import (
	"fmt"
	"log"
	"os"
	"slices"
	"syscall"
	"time"
	"unsafe"
)

type packet struct {
	bytes []byte
	due   time.Time
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: delay DEVICE ONE_WAY")
	}
	oneWay, err := time.ParseDuration(os.Args[2])
	must(err)
	device := open(os.Args[1])
	packets := make(chan packet, 1<<16)
	go func() {
		for each := range packets {
			time.Sleep(time.Until(each.due))
			_, err := syscall.Write(device, each.bytes)
			must(err)
		}
	}()
	fmt.Println("ready")
	for buffer := make([]byte, 1<<16); ; {
		size, err := syscall.Read(device, buffer)
		must(err)
		if buffer[0]>>4 != 4 {
			continue
		}
		// The swap changes no checksum.
		bytes := slices.Clone(buffer[:size])
		copy(bytes[12:16], buffer[16:20])
		copy(bytes[16:20], buffer[12:16])
		packets <- packet{bytes, time.Now().Add(oneWay)}
	}
}

func open(name string) int {
	device, err := syscall.Open("/dev/net/tun", syscall.O_RDWR, 0)
	must(err)
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(request.name[:], name)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(device), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request))); errno != 0 {
		log.Fatal(errno)
	}
	return device
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
