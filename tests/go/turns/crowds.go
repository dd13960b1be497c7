package main

// An overload: crowds of clients that all call at once. It lasts until every call has ended, or none makes progress.

import (
	"fmt"
	"io"
	"log"
	"maps"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	// If no call ends and no event arrives for this long, the remaining calls count as hung. It is longer than a
	// member's timeout for a write.
	hangTimeout = 12 * time.Second
	// The stalled clients get this long to take what they can, before the others begin.
	stallLead = time.Second
	stallMin  = 3 * time.Second
	// With the default of 128 operations, four levels of this many can be nested.
	txnFanOut = 30
)

type crowd struct {
	Kind                                    string
	Callers, Connections, ValueBytes, Width int
	IsJson                                  bool
	Stall                                   stall

	prefix   string
	clients  []*client
	rejected int
	meter    *meter
	// subscribers is empty unless the crowd watches.
	subscribers []subscriber
	// begin starts the calls, and unended counts those that are left. A watcher has ended when it has every event.
	begin   func()
	unended func() int
}

type tally struct {
	figures
	// Rejected counts the connections and watchers that the server did not take. They make no calls.
	Rejected int            `json:"rejected"`
	Reasons  map[string]int `json:"reasons"`
}

var (
	progressAt atomic.Int64
	// Each group of keys has its own watchers.
	groups []*ledger
)

func noteProgress() { progressAt.Store(int64(now())) }

func groupPrefix(n int) string { return fmt.Sprint(livePrefix, n%len(groups), "/") }

func runCrowds() report {
	debug.SetGCPercent(100)
	begin, stop := notified(syscall.SIGUSR1), notified(syscall.SIGTERM)
	countUntil.Store(math.MaxInt64)
	for range max(1, load.Groups) {
		groups = append(groups, newLedger())
	}
	filler := connect(1)[0]
	var stalled, others []*crowd
	for i, c := range load.Crowds {
		c.prefix, c.meter = fmt.Sprint(i, "/"), newMeter(fmt.Sprint(i))
		c.prepare(filler)
		if c.Stall != "" {
			stalled = append(stalled, c)
		} else {
			others = append(others, c)
		}
	}
	fmt.Println("ready")
	<-begin
	began := now()
	haveStallsBegun.Store(true)
	for _, c := range stalled {
		c.begin()
	}
	if len(stalled) > 0 {
		time.Sleep(stallLead)
	}
	for _, c := range others {
		c.begin()
	}
	// Calls that end only after the stalls were blocked by them, so they count as hung.
	if awaitCrowds(others, stop) && len(stalled) > 0 {
		sleepUntil(began + stallMin)
		close(stallsEnded)
		awaitCrowds(load.Crowds, stop)
	}
	result := report{Violations: finishLedgers()}
	for _, c := range load.Crowds {
		result.Crowds = append(result.Crowds, c.tally())
	}
	return result
}

// awaitCrowds reports whether all their calls have ended.
func awaitCrowds(crowds []*crowd, stop chan os.Signal) bool {
	for noteProgress(); len(stop) == 0 && now()-time.Duration(progressAt.Load()) < hangTimeout; time.Sleep(50 * time.Millisecond) {
		if !slices.ContainsFunc(crowds, func(c *crowd) bool { return c.unended() > 0 }) {
			return true
		}
	}
	return false
}

func (c *crowd) tally() tally {
	result := tally{figures: c.meter.read(), Rejected: c.rejected}
	result.Unended = c.unended()
	if c.Kind == "watchers" || c.Kind == "replays" {
		result.Done = result.Offered - int64(result.Unended)
	}
	for _, s := range c.subscribers {
		if s.stream.isRefused.Load() {
			result.Rejected++
			result.Done--
		}
	}
	if c.Stall != "" && isStalling() {
		result.Unended = 0
	}
	c.meter.mutex.Lock()
	defer c.meter.mutex.Unlock()
	result.Reasons = maps.Clone(c.meter.reasons)
	return result
}

func (c *crowd) noteProgress() {
	if c.Stall == "" || !isStalling() {
		noteProgress()
	}
}

func (c *crowd) prepare(filler *client) {
	data := activity{prefix: c.prefix, ValueBytes: c.ValueBytes, Keys: c.Width, Events: c.Width, Width: txnOpsMax}
	switch c.Kind {
	case "puts":
		c.prepareCalls(c.put)
	case "gets":
		fillKeys(filler, data)
		c.prepareCalls(c.get)
	case "transactions":
		key := []byte(c.prefix)
		must(filler.unary(pb.KV_Put_FullMethodName, &pb.PutRequest{Key: key, Value: newValue(c.ValueBytes)}, nil))
		request := nestedGets(key, c.Width)
		c.prepareCalls(func(from *client, _ int) error { return from.unary(pb.KV_Txn_FullMethodName, request, nil) })
	case "watchers":
		c.prepareWatchers(currentRevision(filler) + 1)
	case "replays":
		data.filled = newLedger()
		c.prepareReplays(data.filled, fillHistory(filler, data)[0])
	default:
		log.Fatalf("no such crowd: %s", c.Kind)
	}
}

// connect keeps the clients that the server admits. JSON clients connect when they call.
func (c *crowd) connect() {
	var mutex sync.Mutex
	inParallel(c.Connections, 32, func(i int) {
		each := newClient(i, c.Connections)
		each.stall = c.Stall
		isAdmitted := c.IsJson || each.greet() == nil
		mutex.Lock()
		defer mutex.Unlock()
		if isAdmitted {
			c.clients = append(c.clients, each)
		}
	})
	c.rejected = c.Connections - len(c.clients)
	c.Callers = c.Callers * len(c.clients) / c.Connections
}

func (c *crowd) prepareCalls(call func(from *client, n int) error) {
	c.connect()
	c.meter.offer(c.Callers)
	c.unended = func() int { return len(c.meter.waiting()) }
	c.begin = func() {
		for n := range c.Callers {
			c.meter.begin(n, now())
			go func() {
				c.meter.end(n, call(c.clients[n%len(c.clients)], n))
				c.noteProgress()
			}()
		}
	}
}

func (c *crowd) put(from *client, n int) (err error) {
	key, value, sent := keyOf(groupPrefix(n), n), newValue(c.ValueBytes), now()
	var revision int64
	if c.IsJson {
		err = from.post("kv/put", map[string][]byte{"key": key, "value": value}, func(body io.Reader) error {
			text, err := io.ReadAll(body)
			revision = jsonNumber(text, "revision")
			return err
		})
	} else {
		revision, err = from.write(pb.KV_Put_FullMethodName, &pb.PutRequest{Key: key, Value: value})
	}
	if err == nil {
		groups[n%len(groups)].acknowledge(revision, write{1, sent})
	}
	return err
}

// get reads all of the crowd's keys.
func (c *crowd) get(from *client, _ int) error {
	request := &pb.RangeRequest{Key: keyOf(c.prefix, 0)}
	if c.Width > 1 {
		request.RangeEnd = endOf(c.prefix)
	}
	if c.IsJson {
		return from.post("kv/range", map[string][]byte{"key": request.Key, "range_end": request.RangeEnd}, discard)
	}
	keys := 0
	err := from.unary(pb.KV_Range_FullMethodName, request, func(response []byte) {
		for id := range fieldsOf(response) {
			if id == 2 {
				keys++
			}
		}
	})
	if err == nil && keys != c.Width {
		groups[0].mutex.Lock()
		defer groups[0].mutex.Unlock()
		groups[0].violate("a get returned %d keys instead of %d", keys, c.Width)
	}
	return err
}

func nestedGets(key []byte, count int) *pb.TxnRequest {
	each := 1
	for each*txnFanOut < count {
		each *= txnFanOut
	}
	request := &pb.TxnRequest{}
	for ; count > 0; count -= each {
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}
		if each > 1 {
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: nestedGets(key, min(each, count))}
		}
		request.Success = append(request.Success, op)
	}
	return request
}
