package main

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"quorate.dev/tests/cluster/fleet"
)

const (
	judges       = 6
	bystanders   = 6
	betweenRules = 20 // answers to judge between two changes of the rules
	rulesToMake  = 80 // for each kind of leader
)

// work counts requests and their outcomes.
type work struct {
	permitted, refused, unjudged atomic.Int64
	changes                      atomic.Int64
}

func (w *work) String() string {
	return fmt.Sprintf("%d requests were permitted and %d refused, as they should be, through %d changes; %d more ran during the changes",
		w.permitted.Load(), w.refused.Load(), w.changes.Load(), w.unjudged.Load())
}

func (w *work) judged() int64 { return w.permitted.Load() + w.refused.Load() }

// startWork makes requests as all users on all members until the returned function is called.
func (c *cluster) startWork() (stop func()) {
	var over atomic.Bool
	var wait sync.WaitGroup
	for i := range judges + bystanders {
		random := rand.New(rand.NewPCG(*seed, uint64(i)))
		wait.Go(func() {
			for !over.Load() {
				if i < judges {
					c.judge(random)
				} else {
					// Changes must happen while requests are on their way. Then either outcome is right.
					_, _ = c.attempt(random, c.anyone(random), false)
					c.work.unjudged.Add(1)
				}
			}
		})
	}
	return func() {
		over.Store(true)
		wait.Wait()
	}
}

func (c *cluster) anyone(random *rand.Rand) string {
	everybody := append([]string{"", steady}, users...)
	return everybody[random.IntN(len(everybody))]
}

// judge makes a request while the rules do not change, and checks its outcome.
func (c *cluster) judge(random *rand.Rand) {
	c.rules.RLock()
	defer c.rules.RUnlock()
	what, err := c.attempt(random, c.anyone(random), true)
	switch {
	case what.allowed && err != nil:
		c.Wrong("%s was refused: %v", what, err)
		time.Sleep(time.Second)
	case !what.allowed && err == nil:
		c.Wrong("%s was permitted", what)
		time.Sleep(time.Second)
	case err == nil:
		c.work.permitted.Add(1)
	case !isRefusal(err):
		c.Wrong("%s should be refused, but failed: %v", what, err)
	default:
		c.work.refused.Add(1)
	}
}

type attempt struct {
	member  *fleet.Member
	user    string
	request proto.Message
	allowed bool
}

func (a attempt) String() string {
	return fmt.Sprintf("%T as %q at %s: {%v}", a.request, a.user, a.member, a.request)
}

// attempt makes a random request. Only a judge may ask the rules what should come of it.
func (c *cluster) attempt(random *rand.Rand, user string, judged bool) (attempt, error) {
	everywhere := append([]string{steady + "/"}, areas...)
	area := everywhere[random.IntN(len(everywhere))]
	key := fmt.Appendf(nil, "%s%d", area, random.IntN(50))
	read := &pb.RangeRequest{Key: key}
	put := &pb.PutRequest{Key: key, Value: key}
	members := c.here()
	a := attempt{member: members[random.IntN(len(members))], user: user}
	var method string
	var response proto.Message
	reads, writes := false, false
	switch random.IntN(5) {
	case 0:
		method, a.request, response, reads = "Range", read, &pb.RangeResponse{}, true
	case 1:
		method, a.request, response, reads = "Range", &pb.RangeRequest{Key: []byte(area), RangeEnd: endOf(area)}, &pb.RangeResponse{}, true
	case 2:
		method, a.request, response, writes = "Put", put, &pb.PutResponse{}, true
	case 3:
		method, a.request, response, writes = "DeleteRange", &pb.DeleteRangeRequest{Key: key}, &pb.DeleteRangeResponse{}, true
	case 4:
		txn := &pb.TxnRequest{
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}},
			Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: read}}},
		}
		method, a.request, response, reads, writes = "Txn", txn, &pb.TxnResponse{}, true, true
	}
	if judged {
		a.allowed = (!reads || c.rules.allow(user, area, false)) && (!writes || c.rules.allow(user, area, true))
	}
	return a, c.call(a.member, user, "/etcdserverpb.KV/"+method, a.request, response)
}
