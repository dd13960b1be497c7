// Tests users, roles and permissions on real clusters of both kinds: every member must decide alike, whichever leads,
// while users use the cluster and root changes what they may do.
package main

import (
	"flag"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"quorate.dev/tests/cluster/fleet"
)

var (
	etcdutl    = flag.String("etcdutl", "", "Go's tool for snapshots")
	quorateutl = flag.String("quorateutl", "", "the script of Quorate's tool for snapshots")
	kinds      = flag.String("kinds", "go,go,quorate", "the kind of each member")
	tokens     = flag.String("tokens", "simple", "the value of --auth-token for all members")
	seed       = flag.Uint64("seed", 1, "seed of all random choices, though not of their timing")
)

// timeout is long because the machine may be busy. Nothing here is judged by its time.
const timeout = 4 * time.Minute

// callTimeout limits a single call, because a change of members that is lost is never answered.
const callTimeout = 30 * time.Second

type cluster struct {
	fleet  *fleet.Fleet
	conns  sync.Map // of *grpc.ClientConn by *fleet.Member
	rules  *rules
	logins logins
	work   work
	fleet.Steps

	mu      sync.Mutex
	members []*fleet.Member // without those that are away
}

func main() {
	flag.Parse()
	parsed, err := fleet.Kinds(*kinds)
	if err != nil {
		panic(err)
	}
	// A new member soon needs a snapshot, because the log no longer has the first entries.
	flags := append(fleet.MemberFlags(), "--strict-reconfig-check=false", "--bcrypt-cost=4", "--auth-token="+*tokens)
	c := &cluster{fleet: fleet.New("auth", "", flags...), rules: newRules(*seed)}
	defer c.fleet.KillAll()
	var all []*fleet.Member
	for i, kind := range parsed {
		all = append(all, c.newMember(fmt.Sprintf("m%d", i+1), kind))
	}
	c.setHere(all)
	c.play()
	c.Finish(c.fleet)
}

func (c *cluster) play() {
	c.Step("users are added, and auth is enabled", c.begin)
	if c.Failures.Load() > 0 {
		return
	}
	stop := c.startWork()
	for _, kind := range []fleet.Kind{fleet.Quorate, fleet.Go} {
		c.Step("led by "+string(kind), func() { c.leadBy(kind) })
		c.Step("permissions change under load", func() { c.changeRules(rulesToMake) })
		c.Step("auth is disabled and enabled", c.disabled)
		c.Step("a token of any member is valid on all", c.tokens)
		c.Step("leases end", c.leases)
	}
	for _, kind := range []fleet.Kind{fleet.Quorate, fleet.Go} {
		c.Step("a new member of "+string(kind)+" gets a snapshot", func() { c.rejoin(kind) })
		c.Step("a backup of "+string(kind)+" is restored", func() { c.restore(kind) })
	}
	stop()
	c.Step("all members hold the same", c.compareAll)
	fmt.Printf("  %s\n", &c.work)
}

func (c *cluster) here() []*fleet.Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members
}

func (c *cluster) setHere(members []*fleet.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = members
}

func (c *cluster) newMember(name string, kind fleet.Kind) *fleet.Member {
	m := c.fleet.NewMember(name, kind)
	conn, err := grpc.NewClient(m.Client, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	if err != nil {
		panic(err)
	}
	c.conns.Store(m, conn)
	return m
}

func (c *cluster) status(m *fleet.Member) *pb.StatusResponse {
	status := &pb.StatusResponse{}
	if err := c.call(m, root, "/etcdserverpb.Maintenance/Status", &pb.StatusRequest{}, status); err != nil {
		return &pb.StatusResponse{Header: &pb.ResponseHeader{}}
	}
	return status
}

func (c *cluster) leader() *fleet.Member {
	for _, m := range c.here() {
		if status := c.status(m); status.Leader != 0 && status.Leader == status.Header.MemberId {
			return m
		}
	}
	return nil
}

func (c *cluster) leadBy(kind fleet.Kind) {
	led := fleet.Until(timeout, func() bool {
		leader := c.leader()
		if leader == nil || leader.Kind == kind {
			return leader != nil
		}
		next := c.ofKind(kind)
		_ = c.call(leader, root, "/etcdserverpb.Maintenance/MoveLeader", &pb.MoveLeaderRequest{TargetID: c.status(next).Header.MemberId}, &pb.MoveLeaderResponse{})
		return c.leader() == next
	})
	if !led {
		c.Wrong("no member of %s leads", kind)
	}
}

func (c *cluster) ofKind(kind fleet.Kind) *fleet.Member {
	for _, m := range c.here() {
		if m.Kind == kind {
			return m
		}
	}
	panic("every cluster here has members of both kinds")
}
