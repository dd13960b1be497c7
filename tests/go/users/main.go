// Command users plays light users of etcd's own client. It prints what each sees as lines of JSON, and leaves the verdict
// to its caller. With -probe there is one user, which probe.go describes.
//
// Otherwise this is the workload of the fault matrix, with a user for every member. One more has all endpoints, and reports
// under the number after the last member's. SIGUSR1 makes the holders of the locks die. SIGUSR2 starts a burst of writes.
// SIGTERM ends the load and audits the members' data.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

var (
	requestTimeout = flag.Duration("timeout", 5*time.Second, "of a call")
	valueBytes     = flag.Int("value-bytes", 1000, "the size of a value")
	leaseTTL       = flag.Int("lease-ttl", 10, "of the leases that are kept alive, in seconds")
	lockTTL        = flag.Int("lock-ttl", 3, "of the lease of a lock's holder, in seconds")
	expiryTTL      = flag.Int("expiry-ttl", 6, "of the lease whose end is timed, in seconds")
)

type event struct {
	Kind   string  `json:"kind"`
	Member int     `json:"member"`
	AtMs   int64   `json:"atMs"`
	TookMs float64 `json:"tookMs"`
	Error  string  `json:"error,omitempty"`
}

var output sync.Mutex

func report(kind string, member int, took time.Duration, err error) {
	output.Lock()
	defer output.Unlock()
	line := event{Kind: kind, Member: member, AtMs: time.Now().UnixMilli(), TookMs: float64(took.Microseconds()) / 1000}
	if err != nil {
		line.Error = err.Error()
	}
	must(json.NewEncoder(os.Stdout).Encode(line))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if *isProbe {
		probe(running)
		return
	}
	holding, release := signal.NotifyContext(context.Background(), syscall.SIGUSR1)
	defer release()
	calm, cancel := signal.NotifyContext(context.Background(), syscall.SIGUSR2)
	defer cancel()

	written := &ledger{revisions: map[string]int64{}}
	var users []*user
	var started sync.WaitGroup
	for member, endpoint := range flag.Args() {
		u := newUser(member, []string{endpoint}, written)
		users = append(users, u)
		started.Go(func() { u.start(running, holding) })
		context.AfterFunc(calm, u.burst)
	}
	started.Go(func() { newUser(len(users), flag.Args(), written).startWithFailover(running, holding) })
	started.Go(func() { users[1].expire(running, holding) })
	started.Wait()
	report("started", 0, 0, nil)
	<-running.Done()
	written.audit(users)
}
