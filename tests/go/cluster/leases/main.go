// Tests leases on every member of a real cluster, and the peer port's responses about leases and hashes.
package main

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/status"

	"quorate.dev/tests/cluster/fleet"
)

var (
	spoiler = flag.String("spoiler", "", "the script that corrupts a stopped Quorate member")
	kinds   = flag.String("kinds", "quorate,quorate,quorate", "the kind of each member")
)

// cluster holds the members, a client for each, and the number of faults found.
type cluster struct {
	fleet   *fleet.Fleet
	members []*fleet.Member
	clients map[*fleet.Member]*clientv3.Client
	initial string
	fleet.Steps
}

func main() {
	flag.Parse()
	parsed, err := fleet.Kinds(*kinds)
	if err != nil {
		panic(err)
	}
	// On a busy machine, a leader with the usual timeout may lose its followers in the middle of a step.
	f := fleet.New("leases", "", "--election-timeout=3000", "--corrupt-check-time=2s", "--compact-hash-check-time=2s",
		"--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true")
	c := &cluster{fleet: f, clients: map[*fleet.Member]*clientv3.Client{}}
	defer c.fleet.KillAll()
	for i, kind := range parsed {
		c.members = append(c.members, c.fleet.NewMember(fmt.Sprintf("m%d", i+1), kind))
	}
	c.initial = fleet.InitialCluster(c.members)
	c.boot()
	for _, kind := range leadingKinds(parsed) {
		c.Step("led by "+string(kind), func() { c.leadBy(kind) })
		c.Step("every member answers", c.everywhere)
		c.Step("kept alive at a follower, then left alone", c.kept)
		c.Step("responses of the peer port", c.peerPort)
	}
	c.Step("compacted, restarted, compared", c.compared)
	c.Step("the leader hangs", c.leaderHangs)
	c.Step("the leader is killed", c.leaderKilled)
	c.Step("no alarm", c.noAlarm)
	c.Step("a spoiled member", c.spoiled)
	c.Finish(c.fleet)
}

func leadingKinds(kinds []fleet.Kind) []fleet.Kind {
	var distinct []fleet.Kind
	for _, kind := range []fleet.Kind{fleet.Quorate, fleet.Go} {
		if slices.Contains(kinds, kind) {
			distinct = append(distinct, kind)
		}
	}
	return distinct
}

func (c *cluster) boot() {
	for _, m := range c.members {
		c.start(m, "new")
	}
	for _, m := range c.members {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: []string{m.ClientURL()}, DialTimeout: timeout, Logger: zap.NewNop(),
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

func (c *cluster) awaitServing(m *fleet.Member) {
	served := fleet.Until(timeout, func() bool {
		ctx, cancel := fleet.Within(callTimeout)
		defer cancel()
		_, err := c.clients[m].Get(ctx, "x")
		return err == nil
	})
	if !served {
		c.Wrong("%s does not serve:\n%s", m, m.LogTail(5))
	}
}

// leader waits until a member leads. It returns nil if none ever does.
func (c *cluster) leader() *fleet.Member {
	var leader *fleet.Member
	if !fleet.Until(timeout, func() bool { leader = c.leaderNow(); return leader != nil }) {
		c.Wrong("nobody leads")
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
		ctx, cancel := fleet.Within(callTimeout)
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
	ctx, cancel := fleet.Within(timeout)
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
	led := fleet.Until(timeout, func() bool {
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
			ctx, cancel := fleet.Within(callTimeout)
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
		c.Wrong("no member of %s leads", kind)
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
