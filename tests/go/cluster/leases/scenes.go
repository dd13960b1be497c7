package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"quorate.dev/tests/cluster/fleet"
)

// timeout is long because the machine may be busy. The test checks that a lease ends and that it does not end early,
// but not how soon after its time.
const timeout = 3 * time.Minute

// callTimeout is for a single request, which is repeated.
const callTimeout = 20 * time.Second

// grant returns a lease to which a key is attached, and the time until which the lease lives at least.
func (c *cluster) grant(m *fleet.Member, seconds int64, key string) (clientv3.LeaseID, time.Time) {
	for {
		ctx, cancel := fleet.Within(timeout)
		alive := time.Now().Add(time.Duration(seconds) * time.Second)
		granted, err := c.clients[m].Grant(ctx, seconds)
		cancel()
		if err != nil {
			c.Wrong("grant at %s: %v", m, err)
			return 0, alive
		}
		_, err = c.put(m, key, "leased", clientv3.WithLease(granted.ID))
		if errors.Is(err, rpctypes.ErrLeaseNotFound) && time.Now().After(alive) {
			continue // The put came too late.
		}
		if err != nil {
			c.Wrong("put at %s: %v", m, err)
		}
		return granted.ID, alive
	}
}

// everywhere checks that a lease granted by one member can be renewed and queried at every member immediately.
func (c *cluster) everywhere() {
	for i, at := range c.members {
		key := fmt.Sprintf("everywhere/%d", i)
		id, _ := c.grant(at, 600, key)
		for _, m := range c.members {
			ctx, cancel := fleet.Within(timeout)
			renewed, err := c.clients[m].KeepAliveOnce(ctx, id)
			if err != nil || renewed.TTL != 600 || renewed.ID != id {
				c.Wrong("renewed at %s: %v %v", m, renewed, err)
			}
			left, err := c.clients[m].TimeToLive(ctx, id, clientv3.WithAttachedKeys())
			if err != nil || left.TTL < 300 || left.GrantedTTL != 600 || len(left.Keys) != 1 || string(left.Keys[0]) != key {
				c.Wrong("time to live at %s: %+v %v", m, left, err)
			}
			if _, err := c.clients[m].KeepAliveOnce(ctx, id+1); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				c.Wrong("unknown lease renewed at %s: %v", m, err)
			}
			if left, err := c.clients[m].TimeToLive(ctx, id+1); err != nil || left.TTL != -1 {
				c.Wrong("unknown lease's time at %s: %+v %v", m, left, err)
			}
			cancel()
		}
		ctx, cancel := fleet.Within(timeout)
		if _, err := c.clients[c.members[(i+1)%len(c.members)]].Revoke(ctx, id); err != nil {
			c.Wrong("revoke: %v", err)
		}
		// Members that did not handle the revocation apply it a moment later.
		for _, m := range c.members {
			if _, err := c.clients[m].KeepAliveOnce(ctx, id); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				c.Wrong("revoked lease renewed at %s: %v", m, err)
			}
		}
		cancel()
	}
}

// ends waits until a key is deleted, and returns the time at which that was seen.
func (c *cluster) ends(m *fleet.Member, key string) (time.Time, bool) {
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	found, err := c.clients[m].Get(ctx, key)
	if err != nil {
		return time.Time{}, false
	}
	if found.Count == 0 {
		return time.Now(), true
	}
	next := clientv3.WithRev(found.Header.Revision + 1)
	for response := range c.clients[m].Watch(ctx, key, next, clientv3.WithFilterPut(), clientv3.WithPrevKV()) {
		for _, event := range response.Events {
			if event.Type == clientv3.EventTypeDelete {
				return time.Now(), true
			}
		}
	}
	return time.Time{}, false
}

// kept checks that a keep-alive stream at a follower keeps a lease alive well beyond its TTL, and that the lease then
// ends, but not early.
func (c *cluster) kept() {
	var all sync.WaitGroup
	for _, m := range c.without(c.leader()) {
		all.Go(func() {
			key := "kept/" + m.Name
			renewed, err := c.keep(m, key)
			if err != nil {
				c.Wrong("keep alive at %s: %v", m, err)
				return
			}
			ended, found := c.ends(m, key)
			if !found {
				c.Wrong("the lease kept at %s did not end", m)
			} else if ended.Sub(renewed) < keptSeconds*time.Second {
				c.Wrong("the lease kept at %s ended %v after its last renewal", m, ended.Sub(renewed))
			}
		})
	}
	all.Wait()
}

// keptSeconds is the shortest TTL that members grant with their election timeout.
const keptSeconds = 5

// keep renews a lease for longer than its TTL, and returns the time of the last renewal. On a busy machine, a renewal may
// come too late, or the leader may change. Then it begins again with another lease.
func (c *cluster) keep(m *fleet.Member, key string) (time.Time, error) {
	for {
		id, alive := c.grant(m, keptSeconds, key)
		renewed, err := c.renew(m, id, &alive)
		if err == nil || time.Now().Before(alive) && !isLeaderless(err) {
			return renewed, err
		}
	}
}

// renew keeps `alive` up to date, which is the time until which the lease lives at least.
func (c *cluster) renew(m *fleet.Member, id clientv3.LeaseID, alive *time.Time) (asked time.Time, err error) {
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	stream, err := pb.NewLeaseClient(c.clients[m].ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return asked, err
	}
	for end := time.Now().Add(2 * keptSeconds * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		asked = time.Now()
		if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}); err != nil {
			return asked, err
		}
		answer, err := stream.Recv()
		if err != nil {
			return asked, err
		}
		if answer.TTL != keptSeconds {
			return asked, fmt.Errorf("renewed for %d s", answer.TTL)
		}
		*alive = asked.Add(keptSeconds * time.Second)
	}
	return asked, nil
}

const killedSeconds = 10

// leaderKilled checks that a lease gets its whole TTL again, plus an election timeout, because the remaining time died
// with the leader.
func (c *cluster) leaderKilled() {
	victim, other, killed := c.killWithLease("killed")
	if victim == nil {
		return
	}
	if !fleet.Until(timeout, func() bool { return c.leaderOf(c.without(victim)) != nil }) {
		c.Wrong("nobody leads after %s was killed", victim)
		return
	}
	ended, found := c.ends(other, "killed")
	switch {
	case !found:
		c.Wrong("a lease did not end under its second leader")
	case ended.Sub(killed) < killedSeconds*time.Second:
		c.Wrong("a lease of %d s ended %v after its leader was killed", killedSeconds, ended.Sub(killed))
	}
	c.start(victim, "existing")
	c.awaitServing(victim)
}

// killWithLease kills the leader when half of the time of a lease is over. If the lease or the leadership may have ended
// before, because the machine was busy, it begins again.
func (c *cluster) killWithLease(key string) (victim, other *fleet.Member, killed time.Time) {
	for {
		victim = c.leader()
		if victim == nil {
			return nil, nil, killed
		}
		other = c.without(victim)[0]
		_, alive := c.grant(other, killedSeconds, key)
		time.Sleep(killedSeconds * time.Second / 2)
		if c.leaderNow() != victim {
			continue
		}
		killed = time.Now()
		victim.Stop(syscall.SIGKILL)
		if time.Now().Before(alive) {
			return victim, other, killed
		}
		c.start(victim, "existing")
		c.awaitServing(victim)
	}
}

const hangsSeconds = 15

// leaderHangs checks a leader that hung. By its own clock, a lease is due that the next leader has renewed. It must
// neither end nor renew any lease.
// A Go leader may end one: it forwards the leases that it finds due when it wakes to the next leader, which revokes
// them.
func (c *cluster) leaderHangs() {
	c.leadBy(fleet.Quorate)
	victim := c.leader()
	if victim == nil {
		return
	}
	follower := c.without(victim)[0]
	id, _ := c.grant(follower, hangsSeconds, "hangs")
	dead, _ := c.grant(follower, 600, "hangs/dead")
	due := time.Now().Add(hangsSeconds * time.Second)
	victim.Signal(syscall.SIGSTOP)
	fleet.Until(timeout, func() bool { return c.leaderOf(c.without(victim)) != nil })
	beat := func() error {
		ctx, cancel := fleet.Within(timeout)
		defer cancel()
		_, err := c.clients[follower].KeepAliveOnce(ctx, id)
		return err
	}
	ctx, cancel := fleet.Within(timeout)
	if _, err := c.clients[follower].Revoke(ctx, dead); err != nil {
		c.Wrong("revoke while the old leader hangs: %v", err)
	}
	cancel()
	for ; time.Now().Before(due); time.Sleep(700 * time.Millisecond) {
		if err := beat(); err != nil {
			c.Wrong("renewal at %s while the old leader hangs: %v", follower, err)
		}
	}
	// This request waits in the old leader's socket until it wakes.
	early := make(chan error, 1)
	go func() {
		ctx, cancel := fleet.Within(timeout)
		defer cancel()
		_, err := c.clients[victim].KeepAliveOnce(ctx, dead)
		early <- err
	}()
	time.Sleep(200 * time.Millisecond)
	victim.Signal(syscall.SIGCONT)
	if err := <-early; err == nil {
		c.Wrong("%s renewed a lease that was revoked while it hung", victim)
	}
	for range 4 {
		if err := beat(); err != nil {
			c.Wrong("renewal at %s after %s woke: %v", follower, victim, err)
		}
		time.Sleep(500 * time.Millisecond)
	}
	c.awaitServing(victim)
}

// compared checks that restarted members compare their data with the others, including members of the other kind.
func (c *cluster) compared() {
	var revision int64
	for i := range 40 {
		put, err := c.put(c.members[0], fmt.Sprintf("compared/%d", i%7), fmt.Sprint(i))
		if err != nil {
			c.Wrong("put: %v", err)
			return
		}
		revision = put
	}
	err := write(func(ctx context.Context) error {
		_, err := c.clients[c.members[0]].Compact(ctx, revision-10, clientv3.WithCompactPhysical())
		return err
	})
	if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		c.Wrong("compact: %v", err)
	}
	for _, m := range c.members {
		m.Stop(syscall.SIGTERM)
		c.start(m, "existing")
		c.awaitServing(m)
		if !fleet.Until(timeout, func() bool { return contains(m, "initial corruption checking passed; no corruption") }) {
			c.Wrong("%s did not compare itself", m)
		}
	}
	leader := c.leader()
	if leader == nil {
		return
	}
	if !fleet.Until(timeout, func() bool { return contains(leader, "finished peer corruption check") }) {
		c.Wrong("%s leads but does not compare the members", leader)
	}
}

func (c *cluster) noAlarm() {
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	alarms, err := c.clients[c.members[0]].AlarmList(ctx)
	if err != nil || len(alarms.Alarms) > 0 {
		c.Wrong("alarms: %v %v", alarms, err)
	}
}
