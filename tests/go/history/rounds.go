package main

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// avoidFor is how long a load under faults sends nothing to a member that has failed a call.
const avoidFor = 500 * time.Millisecond

// timeouts are those of a load under faults. They are short, so that the workers do not all wait for a member that hangs.
type timeouts struct {
	mu         sync.Mutex
	mean       time.Duration
	answeredAt time.Time
}

func (t *timeouts) answered(took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mean += (took - t.mean) / 64
	t.answeredAt = time.Now()
}

// next grows with the mean latency of a busy machine, and doubles for each 3 s without any response. It is random, so that
// calls that started together do not time out together.
func (t *timeouts) next() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	doublings := min(time.Since(t.answeredAt)/(3*time.Second), 5)
	least := min(max(200*time.Millisecond, 3*t.mean)<<doublings, 5*time.Second)
	return least + rand.N(least)
}

// ReadAll records a read of all keys: a linearizable one, or one of the member's own state at `revision`. It returns the
// revision of the response, or 0 if the read fails.
func (l *Load) ReadAll(t *Target, revision int64) int64 {
	w := &worker{load: l}
	w.keys(t, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision, Serializable: revision > 0})
	response, _ := l.calls[len(l.calls)-1].Answer.(*pb.RangeResponse)
	return response.GetHeader().GetRevision()
}

// EndRound writes the history up to `last`, and forgets it. The watchers of everything go on. One more watches the whole
// round again, so it gets the events that the member has stored.
func (l *Load) EndRound(path string, t *Target, last int64) {
	lasting := slices.Clone(l.watches)
	witness := l.WatchAll(t)
	witness.watch.Name = "late watch of all"
	deadline := time.Now().Add(time.Minute)
	var watches []*Watch
	for _, w := range l.watches {
		watches = append(watches, w.takeUpTo(last, deadline))
	}
	witness.cancel()
	l.Write(path, watches)
	l.Base, l.watches, l.calls, l.failures = last, lasting, nil, nil
}

// takeUpTo waits for the events up to `last`, and removes them from the watcher. If some are missing at the deadline, the
// checker says which.
func (w *watcher) takeUpTo(last int64, deadline time.Time) *Watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.seenUpTo() < last && time.Now().Before(deadline) {
		w.mu.Unlock()
		time.Sleep(5 * time.Millisecond)
		w.mu.Lock()
	}
	taken := w.watch
	count := slices.IndexFunc(taken.Events, func(e Seen) bool { return e.Kv.ModRevision > last })
	if count < 0 {
		count = len(taken.Events)
	}
	w.watch.From, w.watch.Events = last+1, slices.Clone(taken.Events[count:])
	taken.Till, taken.Events = last, taken.Events[:count]
	return &taken
}
