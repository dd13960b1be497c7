// Tests users, roles and permissions on real clusters of both kinds: every member must decide alike, whichever leads,
// while users use the cluster and root changes what they may do.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"quorate.dev/tests/cluster/fleet"
)

var (
	etcd       = flag.String("etcd", "", "the Go program")
	script     = flag.String("quorate", "", "Quorate's script")
	etcdutl    = flag.String("etcdutl", "", "Go's tool for snapshots")
	quorateutl = flag.String("quorateutl", "", "the script of Quorate's tool for snapshots")
	dir        = flag.String("dir", "", "directory for data and logs")
	kinds      = flag.String("kinds", "go,go,quorate", "the kind of each member")
	tokens     = flag.String("tokens", "simple", "the value of --auth-token for all members")
	seed       = flag.Uint64("seed", 1, "seed of all random choices, though not of their timing")
)

// patience is long because the machine may be busy. Nothing here is judged by its time.
const patience = 4 * time.Minute

// callPatience limits a single call, because a change of members that is lost is never answered.
const callPatience = 30 * time.Second

type cluster struct {
	fleet  *fleet.Fleet
	conns  sync.Map // of *grpc.ClientConn by *fleet.Member
	rules  *rules
	logins logins
	work   work
	faults atomic.Int64

	mu      sync.Mutex
	members []*fleet.Member // without those that are away
}

func main() {
	flag.Parse()
	parsed, err := fleet.Kinds(*kinds)
	if err != nil {
		panic(err)
	}
	if err := os.MkdirAll(*dir, 0o755); err != nil {
		panic(err)
	}
	c := &cluster{
		fleet: &fleet.Fleet{Etcd: *etcd, Script: *script, Dir: *dir, Token: "auth"},
		rules: newRules(*seed),
	}
	// A new member soon needs a snapshot, because the log no longer has the first entries.
	c.fleet.Flags = append(fleet.MemberFlags(), "--strict-reconfig-check=false", "--bcrypt-cost=4", "--auth-token="+*tokens)
	c.fleet.Guard()
	defer c.fleet.KillAll()
	var all []*fleet.Member
	for i, kind := range parsed {
		all = append(all, c.newMember(fmt.Sprintf("m%d", i+1), kind))
	}
	c.setHere(all)
	c.play()
	c.fleet.KillAll()
	if c.faults.Load() > 0 {
		for _, m := range c.here() {
			fmt.Printf("  last lines of %s's log:\n%s\n", m, m.LogTail(8))
		}
		os.Exit(1)
	}
}

func (c *cluster) play() {
	c.scene("users are added, and auth is enabled", c.begin)
	if c.faults.Load() > 0 {
		return
	}
	stop := c.startWork()
	for _, kind := range []fleet.Kind{fleet.Quorate, fleet.Go} {
		c.scene("led by "+string(kind), func() { c.leadBy(kind) })
		c.scene("permissions change under load", func() { c.changeRules(rulesToMake) })
		c.scene("auth is disabled and enabled", c.disabled)
		c.scene("a token of any member is valid on all", c.tokens)
		c.scene("leases end", c.leases)
	}
	for _, kind := range []fleet.Kind{fleet.Quorate, fleet.Go} {
		c.scene("a new member of "+string(kind)+" gets a snapshot", func() { c.rejoin(kind) })
		c.scene("a backup of "+string(kind)+" is restored", func() { c.restore(kind) })
	}
	stop()
	c.scene("all members hold the same", c.compareAll)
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

func (c *cluster) scene(name string, play func()) {
	before, began := c.faults.Load(), time.Now()
	play()
	verdict := "ok"
	if c.faults.Load() > before {
		verdict = "WRONG"
	}
	fmt.Printf("  %-44s %-5s %.1f s\n", name, verdict, time.Since(began).Seconds())
}

func (c *cluster) wrong(format string, values ...any) {
	c.faults.Add(1)
	fmt.Printf("    WRONG: "+format+"\n", values...)
}

func until(holds func() bool) bool {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if holds() {
			return true
		}
	}
	return false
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
	led := until(func() bool {
		leader := c.leader()
		if leader == nil || leader.Kind == kind {
			return leader != nil
		}
		next := c.ofKind(kind)
		_ = c.call(leader, root, "/etcdserverpb.Maintenance/MoveLeader", &pb.MoveLeaderRequest{TargetID: c.status(next).Header.MemberId}, &pb.MoveLeaderResponse{})
		return c.leader() == next
	})
	if !led {
		c.wrong("no member of %s leads", kind)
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

func within(patience time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), patience)
}
