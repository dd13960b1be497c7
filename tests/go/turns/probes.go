package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	probeInterval = 10 * time.Millisecond
	probePrefix   = "probe/"
	probeLease    = 1 << 40
	// The shortest that etcd grants with the default election timeout.
	probeTTLSeconds = 2
	probeDrain      = 3 * time.Second
)

// A prober sends light requests to the leader at a fixed interval, whether or not earlier ones have ended.
type prober struct {
	client                             *client
	get, put, renewal, event, progress *meter
	stream                             *watchStream
	isLeaseLost                        atomic.Bool
	revision                           atomic.Int64
	term                               atomic.Uint64

	mutex    sync.Mutex
	renewals *call
	// unrenewed lists the probes whose renewal is awaited, and unnotified the revision that each progress request awaits.
	unrenewed  []int
	unnotified map[int]int64
}

func runProbes() report {
	p := &prober{client: &client{endpoint: load.Endpoints[0], readBytes: 16 << 10}, unnotified: map[int]int64{}}
	p.get, p.put, p.renewal = newMeter("get"), newMeter("put"), newMeter("renewal")
	p.event, p.progress = newMeter("event"), newMeter("progress")
	must(p.client.unary(pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{ID: probeLease, TTL: probeTTLSeconds}, nil))
	p.stream = &watchStream{client: p.client, prefix: probePrefix, ledger: newLedger(), meter: p.event, onProgress: p.notified, lastID: -1}
	p.stream.onEvents = func(response []transaction, _ time.Duration) {
		for _, each := range response {
			p.event.record(1, each.sent)
		}
	}
	p.stream.watch(currentRevision(p.client) + 1)
	p.readTerm()
	firstTerm := p.term.Load()
	var result report
	if len(load.Crowds) > 0 {
		result = p.runUntilStopped()
	} else {
		fmt.Println("ready")
		result = measure(probeDrain, p.run, func(during window) { awaitEvents(p.stream.ledger, p.event, during) })
	}
	result.Elections, result.IsLeaseLost = p.term.Load()-firstTerm, p.isLeaseLost.Load()
	return result
}

func (p *prober) run(during window) {
	p.probe(during.from, func() bool { return now() >= during.to })
	p.finish(during)
}

func (p *prober) runUntilStopped() report {
	stop := notified(syscall.SIGTERM)
	countUntil.Store(math.MaxInt64)
	fmt.Println("ready")
	p.probe(now(), func() bool { return len(stop) > 0 })
	during := window{to: now()}
	var running sync.WaitGroup
	running.Go(func() { p.finish(during) })
	running.Go(func() { awaitEvents(p.stream.ledger, p.event, during) })
	waitFor(probeDrain, running.Wait)
	return report{Violations: finishLedgers(), Meters: readMeters()}
}

func (p *prober) probe(from time.Duration, isOver func() bool) {
	interval := cmp.Or(time.Duration(load.ProbeIntervalMs)*time.Millisecond, probeInterval)
	for n := 0; !isOver(); n++ {
		for _, m := range []*meter{p.get, p.put, p.renewal, p.progress} {
			m.offer(1)
			m.begin(n, now())
		}
		p.mutex.Lock()
		p.unnotified[n] = p.revision.Load()
		p.mutex.Unlock()
		p.stream.requestProgress()
		p.renew(n)
		go func() {
			p.get.end(n, p.client.unary(pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: keyOf(probePrefix, 0)}, p.readHeader))
		}()
		go func() { p.put.end(n, p.write()) }()
		sleepUntil(from + time.Duration(n+1)*interval)
	}
}

func (p *prober) finish(during window) {
	// A member ignores a progress request while a watcher of the stream is behind, so the last ones are repeated.
	for len(p.progress.waiting()) > 0 {
		p.stream.requestProgress()
		time.Sleep(probeInterval)
	}
	for _, m := range []*meter{p.get, p.put, p.renewal} {
		m.settle(during)
	}
	p.readTerm()
}

func (p *prober) write() error {
	sent := now()
	return p.client.unary(pb.KV_Put_FullMethodName, &pb.PutRequest{Key: keyOf(probePrefix, 0), Value: newValue(10)}, func(response []byte) {
		p.readHeader(response)
		p.stream.ledger.acknowledge(revisionOf(response), write{1, sent})
	})
}

func (p *prober) readHeader(response []byte) {
	p.revision.Store(max(p.revision.Load(), revisionOf(response)))
	p.term.Store(max(p.term.Load(), uint64(fieldOf(fieldOf(response, 1).bytes, 4).number)))
}

func (p *prober) readTerm() {
	status := &pb.StatusResponse{}
	if p.client.ask(pb.Maintenance_Status_FullMethodName, &pb.StatusRequest{}, status) == nil {
		p.term.Store(max(p.term.Load(), status.RaftTerm))
	}
}

// notified ends the progress requests that the notification satisfies, as Kubernetes' consistent lists wait for it.
func (p *prober) notified(revision int64) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for n, awaited := range p.unnotified {
		if awaited <= revision {
			p.progress.end(n, nil)
			delete(p.unnotified, n)
		}
	}
}

func (p *prober) renew(n int) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.renewals == nil {
		var err error
		if p.renewals, err = p.client.open(pb.Lease_LeaseKeepAlive_FullMethodName, p.renewed, p.renewalsEnded); err != nil {
			p.renewal.end(n, err)
			return
		}
	}
	p.unrenewed = append(p.unrenewed, n)
	p.renewals.send(&pb.LeaseKeepAliveRequest{ID: probeLease}, false)
}

func (p *prober) renewed(response []byte) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if ttl := fieldOf(response, 3).number; ttl <= 0 {
		p.isLeaseLost.Store(true)
	}
	if len(p.unrenewed) > 0 {
		p.renewal.end(p.unrenewed[0], nil)
		p.unrenewed = p.unrenewed[1:]
	}
}

func (p *prober) renewalsEnded(err error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, n := range p.unrenewed {
		p.renewal.end(n, cmp.Or(err, errors.New("the renewals ended")))
	}
	p.renewals, p.unrenewed = nil, nil
}
