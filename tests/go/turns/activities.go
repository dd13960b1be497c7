package main

import (
	"fmt"
	"log"
	"math/rand"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// The live watchers watch this prefix, below which the activities write.
const livePrefix = "live/"

// An activity uses only the fields that its kind needs.
type activity struct {
	Kind string
	pace
	Connections, Watchers, ValueBytes, Keys, Width, Events, Leases int
	PrevKv, Serializable, IsReadOnly                               bool

	prefix  string
	clients []*client
	meter   *meter
	// live gets the writes of the measurement, and filled those before it. Each is nil unless those are watched.
	live, filled *ledger
}

// Each kind fills what it needs, and returns the work that is measured.
var kinds = map[string]func(activity) func(window){
	"writers":      writers,
	"gets":         gets,
	"lists":        lists,
	"replays":      replays,
	"deletions":    deletions,
	"transactions": transactions,
	"compaction":   compaction,
	"snapshots":    snapshots,
}

// prepare leaves the leases until late, because they must be renewed, and the watchers until nothing more is filled.
func prepare(activities []activity) (work []func(window)) {
	var live *ledger
	if slices.ContainsFunc(activities, func(a activity) bool { return a.Kind == "watchers" }) {
		live = newLedger()
	}
	var expiring, watching *activity
	for _, a := range activities {
		a.prefix, a.clients, a.meter, a.live = livePrefix+a.Kind[:3]+"/", connect(max(1, a.Connections)), newMeter(a.Kind), live
		switch {
		case a.Kind == "expiry":
			expiring = &a
		case a.Kind == "watchers":
			watching = &a
		case kinds[a.Kind] != nil:
			work = append(work, kinds[a.Kind](a))
		default:
			log.Fatalf("no such activity: %s", a.Kind)
		}
	}
	abandonLeases := func() {}
	if expiring != nil {
		abandonLeases = grantLeases(*expiring)
		work = append(work, expiring.meter.settle)
	}
	if watching != nil {
		work = append(work, watchers(*watching))
	}
	abandonLeases()
	return work
}

func (a activity) clientOf(caller int) *client { return a.clients[caller%len(a.clients)] }

func writers(a activity) func(window) {
	return a.drive(a.meter, func(caller, n int) error {
		sent := now()
		revision, err := a.clientOf(caller).write(pb.KV_Put_FullMethodName, &pb.PutRequest{Key: keyOf(a.prefix, n%a.Keys), Value: newValue(a.ValueBytes)})
		if err == nil {
			a.live.acknowledge(revision, write{1, sent})
		}
		return err
	})
}

func gets(a activity) func(window) {
	fillKeys(a.clients[0], a)
	return a.drive(a.meter, func(caller, _ int) error {
		request := &pb.RangeRequest{Key: keyOf(a.prefix, rand.Intn(a.Keys)), Serializable: a.Serializable}
		return a.clientOf(caller).unary(pb.KV_Range_FullMethodName, request, nil)
	})
}

// lists reads one page in each request. Each caller goes through the keys again and again.
func lists(a activity) func(window) {
	fillKeys(a.clients[0], a)
	cursors := make([]int, a.Callers)
	return a.drive(a.meter, func(caller, _ int) error {
		request := &pb.RangeRequest{Key: keyOf(a.prefix, cursors[caller]), RangeEnd: endOf(a.prefix), Limit: int64(a.Width), Serializable: a.Serializable}
		if cursors[caller] += a.Width; cursors[caller]+a.Width > a.Keys {
			cursors[caller] = 0
		}
		return a.clientOf(caller).unary(pb.KV_Range_FullMethodName, request, nil)
	})
}

func transactions(a activity) func(window) {
	if a.IsReadOnly {
		fillKeys(a.clients[0], a)
	}
	return a.drive(a.meter, func(caller, n int) error {
		request, sent := &pb.TxnRequest{}, now()
		for i := range a.Width {
			key := keyOf(a.prefix, (n*a.Width+i)%a.Keys)
			request.Compare = append(request.Compare, &pb.Compare{Key: key, Target: pb.Compare_MOD, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_ModRevision{ModRevision: -1}})
			if a.IsReadOnly {
				request.Success = append(request.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}})
			} else {
				request.Success = append(request.Success, putOp(key, a.ValueBytes, 0))
			}
		}
		revision, err := a.clientOf(caller).write(pb.KV_Txn_FullMethodName, request)
		if err == nil && !a.IsReadOnly {
			a.live.acknowledge(revision, write{a.Width, sent})
		}
		return err
	})
}

// deletions deletes `Width` keys in each request.
func deletions(a activity) func(window) {
	fillKeys(a.clients[0], a)
	return a.drive(a.meter, func(caller, n int) error {
		request := &pb.DeleteRangeRequest{Key: keyOf(a.prefix, n*a.Width), RangeEnd: keyOf(a.prefix, (n+1)*a.Width), PrevKv: a.PrevKv}
		sent := now()
		return a.clientOf(caller).unary(pb.KV_DeleteRange_FullMethodName, request, func(response []byte) {
			a.live.acknowledge(revisionOf(response), write{int(fieldOf(response, 2).number), sent})
		})
	})
}

// compaction compacts a history in equal parts. Each request waits until its part is really gone.
func compaction(a activity) func(window) {
	revisions := fillHistory(a.clients[0], a)
	return a.drive(a.meter, func(_, n int) error {
		part := min(1, float64(n+1)/(a.Rate*load.Seconds))
		request := &pb.CompactionRequest{Revision: revisions[int(part*float64(len(revisions)-1))], Physical: true}
		return a.clients[0].unary(pb.KV_Compact_FullMethodName, request, nil)
	})
}

func snapshots(a activity) func(window) {
	fillKeys(a.clients[0], a)
	return a.drive(a.meter, func(caller, _ int) error {
		return a.clientOf(caller).unary(pb.Maintenance_Snapshot_FullMethodName, &pb.SnapshotRequest{}, nil)
	})
}

// replays watches a whole history in each request. Its progress is counted in events too, because a replay can be long.
func replays(a activity) func(window) {
	a.filled = newLedger()
	revisions := fillHistory(a.clients[0], a)
	events := newMeter("replayed events")
	streams, ended := make([]*watchStream, a.Callers), make([]chan bool, a.Callers)
	for i := range streams {
		ended[i] = make(chan bool, 1)
		streams[i] = &watchStream{client: a.clientOf(i), prefix: a.prefix, prevKv: a.PrevKv, ledger: a.filled, meter: a.meter}
		streams[i].onEvents = func(response []transaction, _ time.Duration) {
			events.record(eventsIn(response), now())
			if response[len(response)-1].revision == revisions[len(revisions)-1] && len(ended[i]) == 0 {
				ended[i] <- true
			}
		}
	}
	work := a.drive(a.meter, func(caller, _ int) error {
		id := streams[caller].watch(revisions[0])
		<-ended[caller]
		streams[caller].cancel(id)
		return nil
	})
	events.offer(int(a.meter.figures.Offered) * a.Events)
	return work
}

// watchers has one stream on each connection. A few of the streams keep requesting progress.
func watchers(a activity) func(window) {
	from := currentRevision(a.clients[0]) + 1
	streams := make([]*watchStream, len(a.clients))
	for i, c := range a.clients {
		streams[i] = &watchStream{client: c, prefix: livePrefix, prevKv: a.PrevKv, ledger: a.live, meter: a.meter}
		streams[i].onEvents = func(response []transaction, sent time.Duration) { a.meter.record(eventsIn(response), sent) }
	}
	inParallel(a.Watchers, 64, func(i int) { streams[i%len(streams)].watch(from) })
	return func(during window) {
		go func() {
			for range time.Tick(100 * time.Millisecond) {
				for _, s := range streams[:min(len(streams), 10)] {
					s.requestProgress()
				}
			}
		}()
		awaitEvents(a.live, a.meter, during)
	}
}

const (
	expiryTTL = 3 * time.Second
	// The leases expire this long after the activities are ready.
	expiryDelay = 500 * time.Millisecond
)

// grantLeases keeps its leases alive until its result is called. The meter counts the keys that then expire.
func grantLeases(a activity) (abandon func()) {
	c := a.clients[0]
	renewed := make(chan bool, 1<<20)
	renewals, err := c.open(pb.Lease_LeaseKeepAlive_FullMethodName, func([]byte) { renewed <- true }, func(error) {})
	must(err)
	renew := func() {
		for id := range a.Leases {
			renewals.send(&pb.LeaseKeepAliveRequest{ID: int64(id + 1)}, false)
		}
		for range a.Leases {
			<-renewed
		}
	}
	inParallel(a.Leases, 256, func(i int) {
		must(c.unary(pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{ID: int64(i + 1), TTL: int64(expiryTTL.Seconds())}, nil))
	})
	stop := make(chan bool)
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(expiryTTL / 4):
				renew()
			}
		}
	}()
	fill(c, a, a.Keys, txnOpsMax, func(n int) *pb.RequestOp { return putOp(keyOf(a.prefix, n), a.ValueBytes, int64(1+n%a.Leases)) })
	observeExpiry(a)
	return func() {
		stop <- true
		deadline := now() + expiryTTL
		renew()
		a.meter.offer(a.Keys)
		a.meter.await(slices.Repeat([]time.Duration{deadline}, a.Keys))
		sleepUntil(deadline - expiryDelay)
	}
}

// observeExpiry acknowledges each expiry for the live watchers, because no response does.
func observeExpiry(a activity) {
	observer := &watchStream{client: a.clients[0], prefix: a.prefix, ledger: newLedger(), meter: a.meter}
	observer.onEvent = func(key []byte) {
		if countUntil.Load() == 0 {
			must(fmt.Errorf("%s expired before the measurement", key))
		}
		a.meter.end(numberOf(a.prefix, key), nil)
	}
	observer.onEvents = func(response []transaction, _ time.Duration) {
		for _, each := range response {
			a.live.acknowledge(each.revision, write{each.events, now()})
		}
	}
	observer.watch(currentRevision(a.clients[0]) + 1)
}
