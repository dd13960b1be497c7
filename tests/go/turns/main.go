// Runs one side of a mixed load that `tests/e2e/turns/mixed-loads.js` has drawn: its heavy activities, or the light probes.
//
// It prints "ready" when it has prepared, and one line of JSON at the end. The activities begin on SIGUSR1. SIGTERM
// ends an overload.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
)

// A plan is a load, and the cluster that it runs on. `tests/e2e/turns/draw.js` describes the fields of a load.
type plan struct {
	Seconds    float64
	Identities int
	Activities []activity
	// An overload has crowds instead of activities, and no fixed duration. `tests/e2e/turns/overload-draw.js` describes it.
	Crowds []*crowd
	Groups int
	// ProbeIntervalMs replaces the usual interval, for a server that the probes alone would overload.
	ProbeIntervalMs int
	// Endpoints begins with the leader.
	Endpoints []string
	// Certificates is a directory with `authority.crt`, and `client0.crt` and so on. It is empty without TLS.
	Certificates string
}

type report struct {
	Meters     map[string]figures `json:"meters"`
	Violations []string           `json:"violations"`
	// Cores is the CPU time of this process for each second of the measurement.
	Cores       float64 `json:"cores"`
	Elections   uint64  `json:"elections"`
	IsLeaseLost bool    `json:"isLeaseLost"`
	// Crowds has the results of an overload, in the order of the plan.
	Crowds []tally `json:"crowds,omitempty"`
}

var load plan

func main() {
	isProbe := flag.Bool("probes", false, "run the probes instead of the activities")
	flag.Parse()
	log.SetFlags(0)
	must(json.Unmarshal([]byte(flag.Arg(0)), &load))
	// One thread batches the most, and leaves the other cores to the servers.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	// This takes 50 ms, which must not count as the latency of the first requests.
	valuePool()
	run := runActivities
	if *isProbe {
		run = runProbes
	} else if len(load.Crowds) > 0 {
		run = runCrowds
	}
	must(json.NewEncoder(os.Stdout).Encode(run()))
}

func runActivities() report {
	begin := notified(syscall.SIGUSR1)
	work := prepare(load.Activities)
	fmt.Println("ready")
	<-begin
	return measure(1500*time.Millisecond, work...)
}

func notified(wanted os.Signal) chan os.Signal {
	received := make(chan os.Signal, 1)
	signal.Notify(received, wanted)
	return received
}

// waitFor reports whether `work` has ended within the timeout.
func waitFor(timeout time.Duration, work func()) bool {
	ended := make(chan bool)
	go func() { work(); close(ended) }()
	select {
	case <-ended:
		return true
	case <-time.After(timeout):
		return false
	}
}

// A window is the time in which requests are sent and progress counts.
type window struct{ from, to time.Duration }

// measure runs all work for the load's seconds, and then gives requests and events in flight some time to arrive.
func measure(drain time.Duration, work ...func(window)) report {
	during := window{now(), now() + time.Duration(load.Seconds*float64(time.Second))}
	countUntil.Store(int64(during.to))
	cpuBefore := cpuSeconds()
	var running sync.WaitGroup
	for _, each := range work {
		running.Go(func() { each(during) })
	}
	sleepUntil(during.to)
	cores := (cpuSeconds() - cpuBefore) / load.Seconds
	waitFor(drain, running.Wait)
	violations := finishLedgers()
	return report{Meters: readMeters(), Violations: violations, Cores: cores}
}

var started = time.Now()

func now() time.Duration { return time.Since(started) }

func sleepUntil(at time.Duration) { time.Sleep(at - now()) }

func cpuSeconds() float64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
