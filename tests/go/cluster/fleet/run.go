package fleet

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

var (
	etcd   = flag.String("etcd", "", "the Go program")
	script = flag.String("quorate", "", "Quorate's script")
	dir    = flag.String("dir", "", "directory for data and logs")
)

// New returns a fleet in a folder of the command line's directory. All its members get the flags.
func New(token, folder string, flags ...string) *Fleet {
	f := &Fleet{Etcd: *etcd, Script: *script, Dir: filepath.Join(*dir, folder), Token: token, Flags: flags}
	if err := os.MkdirAll(f.Dir, 0o755); err != nil {
		panic(err)
	}
	f.guard()
	return f
}

// Steps runs the named steps of a test, and counts their failures.
type Steps struct{ Failures atomic.Int64 }

func (s *Steps) Step(name string, run func()) {
	before, began := s.Failures.Load(), time.Now()
	run()
	verdict := "ok"
	if s.Failures.Load() > before {
		verdict = "WRONG"
	}
	fmt.Printf("  %-44s %-5s %.1f s\n", name, verdict, time.Since(began).Seconds())
}

func (s *Steps) Wrong(format string, values ...any) {
	s.Failures.Add(1)
	fmt.Printf("    WRONG: "+format+"\n", values...)
}

// Finish kills all members. After a failure, it prints the end of their logs and exits.
func (s *Steps) Finish(f *Fleet) {
	f.KillAll()
	if s.Failures.Load() == 0 {
		return
	}
	for _, m := range f.members {
		fmt.Printf("  last lines of %s's log:\n%s\n", m, m.LogTail(8))
	}
	os.Exit(1)
}

func Within(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), timeout)
}

// Until reports whether the condition came to hold in time.
func Until(timeout time.Duration, holds func() bool) bool {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if holds() {
			return true
		}
	}
	return false
}
