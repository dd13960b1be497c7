package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"quorate.dev/tests/cluster/report"
)

// electionTimeout is the same as in tests/harness/loaded-cluster.
const electionTimeout = 3 * time.Second

// serverTimeout is how long a member waits for a proposal or a read index.
const serverTimeout = 5*time.Second + 2*electionTimeout

// callTimeout lets the server report its own timeout first, even if a busy machine makes it seconds late.
const callTimeout = 2 * serverTimeout

// Target is one member as the load sees it.
type Target struct {
	Name   string
	Client *clientv3.Client

	mu           sync.Mutex
	away         bool
	avoidedUntil time.Time
	ctx          context.Context
	cancel       context.CancelFunc
}

// Dial connects a client. With `retries` it repeats reads, as in applications. Without, no error stays hidden.
func Dial(name string, retries bool, endpoints []string, token string) *Target {
	attempts := uint(1)
	if retries {
		attempts = 0
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, Token: token, MaxUnaryRetries: attempts, Logger: zap.NewNop(),
		// A restarted member must be found again quickly.
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.2, Jitter: 0.2, MaxDelay: 200 * time.Millisecond},
			MinConnectTimeout: time.Second,
		})},
	})
	must(err)
	ctx, cancel := context.WithCancel(context.Background())
	return &Target{Name: name, Client: client, ctx: ctx, cancel: cancel}
}

// Close also stops the target's watchers.
func (t *Target) Close() {
	t.cancel()
	_ = t.Client.Close()
}

func (t *Target) SetAway(away bool) {
	t.mu.Lock()
	t.away = away
	t.mu.Unlock()
}

func (t *Target) isAway() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.away || time.Now().Before(t.avoidedUntil)
}

func (t *Target) avoid() {
	t.mu.Lock()
	t.avoidedUntil = time.Now().Add(avoidFor)
	t.mu.Unlock()
}

// Plan describes a load.
type Plan struct {
	// The workers together make about Rate calls per second.
	Workers, Rate int
	// Keep is the minimum number of revisions that a compaction leaves.
	Keep int
	// UnderFaults is for members that fail without notice. Calls have short timeouts, and avoid a member that has failed
	// one. The load leaves out what would disturb such a test: leases, compactions, further watches, large values, and
	// RangeStream, which etcd 3.6 lacks.
	UnderFaults bool
}

// Load holds the workers, the watchers and their shared knowledge.
type Load struct {
	Report *report.Report
	Seed   uint64
	Plan
	// Base is the last revision before this round, which may be compacted.
	Base int64

	mu           sync.Mutex
	targets      []*Target
	calls        []*Call
	failures     []Failure
	known        int64
	acknowledged int64
	compacted    int64
	leases       map[int64]*Lease
	leaseIDs     []int64
	// maybe holds the leases whose grant got no response.
	maybe   map[int64]bool
	watches []*watcher

	stop     context.CancelFunc
	running  context.Context
	workers  sync.WaitGroup
	team     []*worker
	pause    time.Duration
	timeouts timeouts
	// hired counts the workers of all rounds, whose ids make values unique.
	hired int
	// endSession is set while a session's lease is kept alive.
	endSession func()
}

// New creates a load without starting it.
func New(seed uint64) *Load {
	return &Load{Report: report.New(false), Seed: seed, leases: map[int64]*Lease{}, maybe: map[int64]bool{}}
}

// Add gives the workers another member to use.
func (l *Load) Add(t *Target) {
	l.mu.Lock()
	l.targets = append(l.targets, t)
	l.mu.Unlock()
}

// Remove stops the workers from using a member that leaves the cluster.
func (l *Load) Remove(t *Target) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, other := range l.targets {
		if other == t {
			l.targets = append(l.targets[:i:i], l.targets[i+1:]...)
		}
	}
}

// Start starts the workers. It may be called again after Stop.
func (l *Load) Start(plan Plan) {
	l.Plan, l.team = plan, nil
	l.running, l.stop = context.WithCancel(context.Background())
	l.pause = time.Duration(plan.Workers) * time.Second / time.Duration(plan.Rate)
	l.timeouts.answeredAt = time.Now()
	for range plan.Workers {
		l.workers.Add(1)
		w := &worker{load: l, id: l.hired, random: rand.New(rand.NewPCG(l.Seed, uint64(l.hired)))}
		l.hired++
		l.team = append(l.team, w)
		go func() {
			defer l.workers.Done()
			w.run()
		}()
	}
	if plan.UnderFaults {
		return
	}
	l.workers.Add(2)
	go func() {
		defer l.workers.Done()
		l.compactNowAndThen(rand.New(rand.NewPCG(l.Seed, 1<<32)))
	}()
	go func() {
		defer l.workers.Done()
		l.watchNowAndThen(rand.New(rand.NewPCG(l.Seed, 1<<33)))
	}()
}

// Stop stops the load and waits until every call has ended.
func (l *Load) Stop() {
	if l.endSession != nil {
		l.endSession()
	}
	l.stop()
	l.workers.Wait()
}

// Drain waits until every call that is in flight now has ended.
func (l *Load) Drain() {
	now := time.Now().UnixNano()
	for _, w := range l.team {
		for since := w.busySince.Load(); since != 0 && since <= now; since = w.busySince.Load() {
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// Known returns the newest revision in any response so far.
func (l *Load) Known() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known
}

// Acknowledged returns the newest revision in the response to a write.
func (l *Load) Acknowledged() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acknowledged
}

// Compacted returns the newest revision for which a compaction was requested.
func (l *Load) Compacted() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.compacted
}

func (l *Load) failed(f Failure) {
	l.mu.Lock()
	l.failures = append(l.failures, f)
	l.mu.Unlock()
}

func (l *Load) tell(revision int64) {
	l.mu.Lock()
	l.known = max(l.known, revision)
	l.mu.Unlock()
}

func (l *Load) pick(random *rand.Rand) *Target {
	l.mu.Lock()
	defer l.mu.Unlock()
	for range 10 {
		if t := l.targets[random.IntN(len(l.targets))]; !t.isAway() {
			return t
		}
	}
	return nil
}

// worker makes one call after the other, each to a random member.
type worker struct {
	load   *Load
	id     int
	random *rand.Rand
	count  int
	leases []*Lease
	// busySince is the start of the current call in unix nanoseconds, or 0 between calls.
	busySince atomic.Int64
}

func (w *worker) run() {
	if w.load.UnderFaults {
		// A fault should meet calls in flight, so the workers do not start together.
		w.load.sleep(rand.N(w.load.pause))
	}
	next := time.Now()
	for w.load.running.Err() == nil {
		if t := w.load.pick(w.random); t != nil {
			w.busySince.Store(time.Now().UnixNano())
			w.step(t)
			w.busySince.Store(0)
		}
		next = next.Add(w.load.pause)
		if wait := time.Until(next); wait > 0 {
			w.load.sleep(wait)
		} else {
			next = time.Now()
		}
	}
}

func (w *worker) step(t *Target) {
	kinds := 100
	if w.load.UnderFaults {
		kinds = 86
	}
	switch n := w.random.IntN(kinds); {
	case n < 40:
		w.keys(t, w.put())
	case n < 55:
		w.keys(t, w.txn(2, map[string]bool{}))
	case n < 62:
		w.keys(t, w.deletion())
	case n < 74:
		w.keys(t, w.read(false, 0))
	case n < 82:
		w.keys(t, w.read(true, 0))
	case n < 86:
		w.keys(t, w.oldRead())
	case n < 87:
		w.readStream(t)
	default:
		w.lease(t)
	}
}

// keys sends a request to the KV service and records it.
func (w *worker) keys(t *Target, request proto.Message) {
	kv := pb.NewKVClient(t.Client.ActiveConnection())
	c := w.load.begin(t, request)
	timeout := callTimeout
	if w.load.UnderFaults {
		timeout = w.load.timeouts.next()
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	switch r := request.(type) {
	case *pb.PutRequest:
		answer, err := kv.Put(ctx, r)
		w.done(c, answer, err)
	case *pb.DeleteRangeRequest:
		answer, err := kv.DeleteRange(ctx, r)
		w.done(c, answer, err)
	case *pb.TxnRequest:
		answer, err := kv.Txn(ctx, r)
		w.done(c, answer, err)
	case *pb.RangeRequest:
		answer, err := kv.Range(ctx, r)
		w.done(c, answer, err)
	}
}

// readStream merges the parts of a RangeStream, which must add up to the response of Range.
func (w *worker) readStream(t *Target) {
	request := w.read(false, 0)
	c := w.load.begin(t, request)
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	whole := &pb.RangeResponse{}
	stream, err := pb.NewKVClient(t.Client.ActiveConnection()).RangeStream(ctx, request)
	for err == nil {
		var part *pb.RangeStreamResponse
		if part, err = stream.Recv(); err == nil {
			proto.Merge(whole, part.RangeResponse)
		}
	}
	if err == io.EOF {
		err = nil
	}
	w.done(c, whole, err)
}

func (l *Load) begin(t *Target, request proto.Message) *Call {
	return &Call{Target: t, From: time.Now(), Request: request}
}

func (w *worker) done(c *Call, answer interface {
	proto.Message
	GetHeader() *pb.ResponseHeader
}, err error) {
	c.Till = time.Now()
	l := w.load
	l.Report.Count("requests", 1)
	if err == nil {
		c.Answer = answer
		l.timeouts.answered(c.Till.Sub(c.From))
		l.tell(answer.GetHeader().GetRevision())
	} else {
		c.Err = err
		excuse := w.excuse(c, err)
		l.failed(Failure{Member: c.Target.Name, What: fmt.Sprintf("%T", c.Request), From: c.From, Till: c.Till, Err: err, Excuse: excuse})
		if l.UnderFaults && excuse == "" {
			c.Target.avoid()
		}
	}
	l.mu.Lock()
	l.calls = append(l.calls, c)
	if _, isRead := c.Request.(*pb.RangeRequest); err == nil && !isRead {
		l.acknowledged = max(l.acknowledged, answer.GetHeader().GetRevision())
	}
	l.mu.Unlock()
}

// excuse returns the error text if the request itself explains the error.
func (w *worker) excuse(c *Call, err error) string {
	text := status.Convert(err).Message()
	switch text {
	case "etcdserver: mvcc: required revision has been compacted":
		if r, is := c.Request.(*pb.RangeRequest); is && r.Revision > 0 && r.Revision < w.load.Compacted() {
			return text
		}
	case "etcdserver: mvcc: required revision is a future revision":
		// A serializable read may reach a member that is behind.
		if r, is := c.Request.(*pb.RangeRequest); is && r.Serializable && r.Revision > 0 {
			return text
		}
	case "etcdserver: key not found":
		if ignores(c.Request) {
			return text
		}
	case "etcdserver: requested lease not found":
		for _, id := range leasesOf(c.Request) {
			if w.load.mayBeGone(id, c.Till) {
				return text
			}
		}
	}
	return ""
}

func ignores(request proto.Message) bool {
	r, is := request.(*pb.PutRequest)
	return is && (r.IgnoreValue || r.IgnoreLease)
}

func leasesOf(request proto.Message) []int64 {
	var ids []int64
	switch r := request.(type) {
	case *pb.PutRequest:
		ids = append(ids, r.Lease)
	case *pb.TxnRequest:
		for _, op := range append(append([]*pb.RequestOp(nil), r.Success...), r.Failure...) {
			if put := op.GetRequestPut(); put != nil {
				ids = append(ids, put.Lease)
			}
			if inner := op.GetRequestTxn(); inner != nil {
				ids = append(ids, leasesOf(inner)...)
			}
		}
	}
	return ids
}

// compactNowAndThen keeps a few hundred revisions, so that some old watchers and stopped members find their revision
// compacted.
func (l *Load) compactNowAndThen(random *rand.Rand) {
	for l.sleep(time.Duration(1000+random.IntN(2000)) * time.Millisecond) {
		t := l.pick(random)
		revision := l.Known() - int64(l.Keep+random.IntN(600))
		if t == nil || revision <= l.Compacted() || revision <= l.Base {
			continue
		}
		l.mu.Lock()
		l.compacted = revision
		l.mu.Unlock()
		from := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		_, err := t.Client.Compact(ctx, revision)
		cancel()
		l.Report.Count("requests", 1)
		l.Report.Count("compactions", 1)
		if err != nil {
			l.failed(Failure{Member: t.Name, What: "Compact", From: from, Till: time.Now(), Err: err})
		}
	}
}

func (l *Load) sleep(d time.Duration) bool {
	select {
	case <-l.running.Done():
		return false
	case <-time.After(d):
		return true
	}
}
