package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// watcher is one watch on one member. It starts again if a compaction overtakes it.
type watcher struct {
	load   *Load
	target *Target
	cancel context.CancelFunc
	over   chan struct{}

	mu    sync.Mutex
	watch Watch
	next  int64
}

// WatchAll watches the whole key space from the first revision of the round.
func (l *Load) WatchAll(t *Target) *watcher {
	return l.begun(&watcher{load: l, target: t, watch: Watch{
		Member: t.Name, Name: "watch of all", Key: []byte{0}, End: []byte{0}, PrevKv: true, Whole: true, From: l.Base + 1,
	}})
}

// watchNowAndThen starts watches of random ranges from past revisions, with random options.
func (l *Load) watchNowAndThen(random *rand.Rand) {
	for n := 0; l.sleep(time.Duration(150+random.IntN(500)) * time.Millisecond); n++ {
		t := l.pick(random)
		if t == nil || n >= 80 {
			continue
		}
		watch := Watch{Member: t.Name, PrevKv: random.IntN(2) == 0, From: max(l.Base+1, l.Known()+10-int64(random.IntN(900)))}
		switch random.IntN(4) {
		case 0:
			watch.Key = fmt.Appendf(nil, "p%d/k%02d", random.IntN(prefixes), random.IntN(keysPerPart))
		case 1:
			watch.Key, watch.End = []byte{0}, []byte{0}
		default:
			watch.Key, watch.End = prefix(random.IntN(prefixes))
		}
		switch random.IntN(8) {
		case 0:
			watch.NoPut = true
		case 1:
			watch.NoDel = true
		}
		watch.Name = fmt.Sprintf("watch %d of %q..%q from %d", n, watch.Key, watch.End, watch.From)
		l.begun(&watcher{load: l, target: t, watch: watch})
	}
}

func (l *Load) begun(w *watcher) *watcher {
	ctx, cancel := context.WithCancel(w.target.ctx)
	w.cancel, w.over, w.next = cancel, make(chan struct{}), w.watch.From
	l.mu.Lock()
	l.watches = append(l.watches, w)
	l.mu.Unlock()
	go func() {
		defer close(w.over)
		w.run(ctx)
	}()
	return w
}

func (w *watcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		options := []clientv3.OpOption{clientv3.WithRev(w.next), clientv3.WithFragment()}
		if len(w.watch.End) > 0 {
			options = append(options, clientv3.WithRange(string(w.watch.End)))
		}
		if w.watch.PrevKv {
			options = append(options, clientv3.WithPrevKV())
		}
		if w.watch.NoPut {
			options = append(options, clientv3.WithFilterPut())
		}
		if w.watch.NoDel {
			options = append(options, clientv3.WithFilterDelete())
		}
		for answer := range w.target.Client.Watch(ctx, string(w.watch.Key), options...) {
			w.took(ctx, answer)
		}
	}
}

func (w *watcher) took(ctx context.Context, answer clientv3.WatchResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range answer.Events {
		// A revision may arrive in several fragments, so only the previous revision is known to be complete.
		w.next = max(w.next, e.Kv.ModRevision)
		w.watch.Events = append(w.watch.Events, Seen{Event: (*mvccpb.Event)(e), At: time.Now()})
		w.load.tell(e.Kv.ModRevision)
	}
	err := answer.Err()
	if err == nil || ctx.Err() != nil {
		return
	}
	// A member that replaces itself is a learner for a moment.
	if w.load.UnderFaults && status.Convert(err).Message() == "etcdserver: rpc not supported for learner" {
		w.next = max(w.watch.From, w.seenUpTo()+1)
		time.Sleep(20 * time.Millisecond)
		return
	}
	if errors.Is(err, rpctypes.ErrCompacted) && answer.CompactRevision > w.next && answer.CompactRevision <= w.load.Compacted() {
		w.watch.Gaps = append(w.watch.Gaps, Gap{From: w.seenUpTo() + 1, To: answer.CompactRevision})
		w.next = answer.CompactRevision
		w.load.Report.Count("watches overtaken by a compaction", 1)
		return
	}
	w.load.Report.Wrong("%s on %s ended: %v (compact revision %d)", w.watch.Name, w.target.Name, err, answer.CompactRevision)
	w.cancel()
}

func (w *watcher) seenUpTo() int64 {
	if len(w.watch.Events) == 0 {
		return 0
	}
	return w.watch.Events[len(w.watch.Events)-1].Kv.ModRevision
}

// EndWatches waits until every watcher has received the last writes in its range. It then ends all watches and returns
// what they received. Watchers of members that have left the cluster are only checked up to their last event.
func (l *Load) EndWatches(end *Ending) (watches []*Watch) {
	deadline := time.Now().Add(finishTimeout)
	for _, w := range l.watches {
		remains := w.target.ctx.Err() == nil
		for remains && !w.complete(end) && time.Now().Before(deadline) {
			time.Sleep(20 * time.Millisecond)
		}
		w.cancel()
		<-w.over
		w.watch.Till = w.seenUpTo()
		if remains {
			w.watch.Till = end.Last
		}
		watches = append(watches, &w.watch)
		l.Report.Count("watch events", len(w.watch.Events))
	}
	l.Report.Count("watches", len(watches))
	return watches
}

func (w *watcher) complete(end *Ending) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := len(end.deleted) - 1
	part := last
	for n := range end.deleted {
		from, _ := prefix(n)
		if bytes.HasPrefix(w.watch.Key, from) {
			part = n
		}
	}
	if w.watch.NoPut {
		return w.seenUpTo() >= end.deleted[part]
	}
	return w.seenUpTo() >= end.put[part]
}

// Ending holds the revisions of the last writes. Every watcher, whatever it filters out, must receive one of them.
type Ending struct {
	deleted, put []int64
	Last         int64
}

const finishTimeout = 5 * time.Minute

// Finish makes the last writes, through one member.
func (l *Load) Finish(t *Target) *Ending {
	w := &worker{load: l, id: 1 << 20, random: rand.New(rand.NewPCG(l.Seed, 1<<34))}
	end := &Ending{}
	// A write that fails is judged like all others, and another one takes its place.
	write := func(request func() proto.Message) int64 {
		for deadline := time.Now().Add(finishTimeout); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
			w.keys(t, request())
			if l.calls[len(l.calls)-1].Err == nil {
				return l.Known()
			}
		}
		l.Report.Wrong("the last writes fail")
		return 0
	}
	for n := range prefixes {
		fill := func() proto.Message {
			r := &pb.TxnRequest{}
			for k := range keysPerPart {
				put := &pb.PutRequest{Key: fmt.Appendf(nil, "p%d/k%02d", n, k), Value: w.value()}
				r.Success = append(r.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
			}
			return r
		}
		write(fill)
		from, to := prefix(n)
		end.deleted = append(end.deleted, write(func() proto.Message { return &pb.DeleteRangeRequest{Key: from, RangeEnd: to} }))
		end.put = append(end.put, write(fill))
		end.Last = end.put[n]
	}
	return end
}
