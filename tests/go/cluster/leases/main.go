// Tests leases on every member of a real cluster, and the peer port's responses about leases and hashes.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/status"

	"quorate.dev/tests/cluster/fleet"
)

var (
	etcd    = flag.String("etcd", "", "the Go program")
	script  = flag.String("quorate", "", "Quorate's script")
	dir     = flag.String("dir", "", "directory for data and logs")
	spoiler = flag.String("spoiler", "", "the script that corrupts a stopped Quorate member")
	kinds   = flag.String("kinds", "quorate,quorate,quorate", "the kind of each member")
)

// cluster holds the members, a client for each, and the number of faults found.
type cluster struct {
	fleet   *fleet.Fleet
	members []*fleet.Member
	clients map[*fleet.Member]*clientv3.Client
	initial string
	faults  atomic.Int32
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
		fleet:   &fleet.Fleet{Etcd: *etcd, Script: *script, Dir: *dir, Token: "leases"},
		clients: map[*fleet.Member]*clientv3.Client{},
	}
	// On a busy machine, a leader with the usual timeout may lose its followers in the middle of a scene.
	c.fleet.Flags = []string{"--election-timeout=3000", "--corrupt-check-time=2s", "--compact-hash-check-time=2s"}
	c.fleet.Flags = append(c.fleet.Flags, "--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true")
	c.fleet.Guard()
	defer c.fleet.KillAll()
	for i, kind := range parsed {
		c.members = append(c.members, c.fleet.NewMember(fmt.Sprintf("m%d", i+1), kind))
	}
	c.initial = fleet.InitialCluster(c.members)
	c.boot()
	for _, kind := range leadingKinds(parsed) {
		c.scene("led by "+string(kind), func() { c.leadBy(kind) })
		c.scene("every member answers", c.everywhere)
		c.scene("kept alive at a follower, then left alone", c.kept)
		c.scene("responses of the peer port", c.peerPort)
	}
	c.scene("compacted, restarted, compared", c.compared)
	c.scene("the leader hangs", c.leaderHangs)
	c.scene("the leader is killed", c.leaderKilled)
	c.scene("no alarm", c.noAlarm)
	c.scene("a spoiled member", c.spoiled)
	c.fleet.KillAll()
	if c.faults.Load() > 0 {
		for _, m := range c.members {
			fmt.Printf("  last lines of %s's log:\n%s\n", m, m.LogTail(8))
		}
		os.Exit(1)
	}
}

func leadingKinds(kinds []fleet.Kind) []fleet.Kind {
	var distinct []fleet.Kind
	for _, kind := range []fleet.Kind{fleet.Quorate, fleet.Go} {
		for _, each := range kinds {
			if each == kind {
				distinct = append(distinct, kind)
				break
			}
		}
	}
	return distinct
}

func (c *cluster) scene(name string, play func()) {
	before, began := c.faults.Load(), time.Now()
	play()
	verdict := "ok"
	if c.faults.Load() > before {
		verdict = "WRONG"
	}
	fmt.Printf("  %-36s %-5s %.1f s\n", name, verdict, time.Since(began).Seconds())
}

func (c *cluster) wrong(format string, values ...any) {
	c.faults.Add(1)
	fmt.Printf("    WRONG: "+format+"\n", values...)
}

func (c *cluster) boot() {
	for _, m := range c.members {
		c.start(m, "new")
	}
	for _, m := range c.members {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: []string{m.ClientURL()}, DialTimeout: patience, Logger: zap.NewNop(),
		})
		if err != nil {
			panic(err)
		}
		c.clients[m] = client
	}
	for _, m := range c.members {
		c.awaitServing(m)
	}
}

func (c *cluster) start(m *fleet.Member, state string) {
	if err := m.Start(c.initial, state); err != nil {
		panic(err)
	}
}

func within(patience time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), patience)
}

func until(patience time.Duration, holds func() bool) bool {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if holds() {
			return true
		}
	}
	return false
}

func (c *cluster) awaitServing(m *fleet.Member) {
	served := until(patience, func() bool {
		ctx, cancel := within(callPatience)
		defer cancel()
		_, err := c.clients[m].Get(ctx, "x")
		return err == nil
	})
	if !served {
		c.wrong("%s does not serve:\n%s", m, m.LogTail(5))
	}
}

// leader waits until a member leads. It returns nil if none ever does.
func (c *cluster) leader() *fleet.Member {
	var leader *fleet.Member
	if !until(patience, func() bool { leader = c.leaderNow(); return leader != nil }) {
		c.wrong("nobody leads")
	}
	return leader
}

// leaderNow returns nil while there is no leader.
func (c *cluster) leaderNow() *fleet.Member { return c.leaderOf(c.members) }

// leaderOf returns nil while none of these members leads.
func (c *cluster) leaderOf(members []*fleet.Member) *fleet.Member {
	for _, m := range members {
		if !m.Running() {
			continue
		}
		ctx, cancel := within(callPatience)
		status, err := c.clients[m].Status(ctx, m.ClientURL())
		cancel()
		if err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId {
			return m
		}
	}
	return nil
}

func (c *cluster) without(leader *fleet.Member) []*fleet.Member {
	var others []*fleet.Member
	for _, m := range c.members {
		if m != leader {
			others = append(others, m)
		}
	}
	return others
}

// write repeats a request that is lost because the leader changes.
func write(request func(context.Context) error) error {
	ctx, cancel := within(patience)
	defer cancel()
	for {
		err := request(ctx)
		if !isLeaderless(err) || ctx.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (c *cluster) put(m *fleet.Member, key, value string, options ...clientv3.OpOption) (revision int64, err error) {
	err = write(func(ctx context.Context) error {
		answer, err := c.clients[m].Put(ctx, key, value, options...)
		if err == nil {
			revision = answer.Header.Revision
		}
		return err
	})
	return revision, err
}

func (c *cluster) leadBy(kind fleet.Kind) {
	led := until(patience, func() bool {
		leader := c.leaderNow()
		if leader == nil {
			return false
		}
		if leader.Kind == kind {
			return true
		}
		for _, m := range c.members {
			if m.Kind != kind {
				continue
			}
			ctx, cancel := within(callPatience)
			status, err := c.clients[m].Status(ctx, m.ClientURL())
			if err == nil {
				_, err = c.clients[leader].MoveLeader(ctx, status.Header.MemberId)
			}
			cancel()
			if err == nil {
				return c.leaderNow() == m
			}
		}
		return false
	})
	if !led {
		c.wrong("no member of %s leads", kind)
	}
}

// isLeaderless reports whether a call failed because the leader changed. The request may have succeeded all the same.
func isLeaderless(err error) bool {
	switch status.Convert(err).Message() {
	case "etcdserver: leader changed", "etcdserver: no leader", "etcdserver: request timed out", "raft proposal dropped",
		"etcdserver: request timed out, possibly due to previous leader failure",
		"etcdserver: request timed out, possibly due to connection lost":
		return true
	}
	return false
}
