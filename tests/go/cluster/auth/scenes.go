package main

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"quorate.dev/tests/cluster/fleet"
)

// begin starts the members, adds the first users, and enables auth.
func (c *cluster) begin() {
	initial := fleet.InitialCluster(c.here())
	for _, m := range c.here() {
		if err := m.Start(initial, "new"); err != nil {
			panic(err)
		}
	}
	for _, m := range c.here() {
		c.awaitServing(m)
	}
	r := c.rules
	first := []change{r.addUser(root), r.grantRole(root, root), r.addUser(steady), addRole(steady)}
	first = append(first, r.grantPermission(steady, steady+"/", authpb.Permission_READWRITE), r.grantRole(steady, steady))
	for _, role := range roles {
		first = append(first, addRole(role))
	}
	for _, each := range append(first, r.enable()) {
		c.apply(c.here()[0], each)
	}
}

func (c *cluster) awaitServing(m *fleet.Member) {
	if !fleet.Until(timeout, func() bool { return c.status(m).Leader != 0 }) {
		c.Wrong("%s does not serve:\n%s", m, m.LogTail(5))
	}
}

// apply makes a change of the rules through a member.
func (c *cluster) apply(m *fleet.Member, next change) {
	if err := c.call(m, root, next.method, next.request, next.response); err != nil {
		c.Wrong("%s {%v} at %s: %v", next.method, next.request, m, err)
		return
	}
	next.apply()
	c.work.changes.Add(1)
}

// changeRules makes random changes through all members while users go on with their requests.
func (c *cluster) changeRules(times int) {
	for range times {
		if c.Failures.Load() > 0 {
			return
		}
		c.rules.Lock()
		members := c.here()
		c.apply(members[c.rules.random.IntN(len(members))], c.rules.next())
		c.rules.Unlock()
		c.awaitJudged(betweenRules)
	}
	c.enable()
	c.compareAll()
}

// disabled checks that everybody may do everything for a while.
func (c *cluster) disabled() {
	c.rules.Lock()
	members := c.here()
	c.apply(members[0], c.rules.disable())
	c.rules.Unlock()
	c.awaitJudged(10 * betweenRules)
	c.enable()
	c.awaitJudged(10 * betweenRules)
	c.compareAll()
}

// awaitJudged waits until the users have got more answers.
func (c *cluster) awaitJudged(more int64) {
	goal := c.work.judged() + more
	if !fleet.Until(timeout, func() bool { return c.work.judged() >= goal || c.Failures.Load() > 0 }) {
		c.Wrong("the users have stopped")
	}
}

// enable ends with auth enabled, whatever the last random change was.
func (c *cluster) enable() {
	c.rules.Lock()
	defer c.rules.Unlock()
	if !c.rules.enabled {
		c.apply(c.here()[0], c.rules.enable())
	}
}

// tokens checks that a token is known to all members as soon as one of them has issued it.
func (c *cluster) tokens() {
	c.rules.Lock()
	defer c.rules.Unlock()
	for _, issuer := range c.here() {
		for _, user := range c.here() {
			answer := &pb.AuthenticateResponse{}
			login := &pb.AuthenticateRequest{Name: steady, Password: c.rules.passwordOf(steady)}
			if err := c.call(issuer, "", auth+"Authenticate", login, answer); err != nil {
				c.Wrong("%s does not let %s in: %v", issuer, steady, err)
				continue
			}
			if user.Kind == fleet.Go {
				// etcd waits for the entry before the login, and may not know the token yet. A read makes it catch up.
				_ = c.call(user, root, "/etcdserverpb.KV/Range", &pb.RangeRequest{Key: []byte("a")}, &pb.RangeResponse{})
			}
			put := &pb.PutRequest{Key: []byte(steady + "/token")}
			if err := c.callOnce(user, answer.Token, "/etcdserverpb.KV/Put", put, &pb.PutResponse{}); err != nil && !isTransient(err) {
				c.Wrong("%s refuses a token of %s: %v", user, issuer, err)
			}
		}
	}
}

// leases checks that the leader may end the leases of users.
func (c *cluster) leases() {
	var wait sync.WaitGroup
	for i, m := range c.here() {
		wait.Go(func() { c.lease(m, fmt.Appendf(nil, "%s/leased-%d", steady, i)) })
	}
	wait.Wait()
}

// leaseSeconds is the shortest TTL that members grant with their election timeout.
const leaseSeconds = 5

func (c *cluster) lease(m *fleet.Member, key []byte) {
	granted := &pb.LeaseGrantResponse{}
	alive := time.Now().Add(leaseSeconds * time.Second)
	err := c.call(m, steady, "/etcdserverpb.Lease/LeaseGrant", &pb.LeaseGrantRequest{TTL: leaseSeconds}, granted)
	if err == nil {
		err = c.call(m, steady, "/etcdserverpb.KV/Put", &pb.PutRequest{Key: key, Lease: granted.ID}, &pb.PutResponse{})
	}
	if says(err, "requested lease not found") && time.Now().After(alive) {
		c.lease(m, key) // The put came too late.
		return
	}
	if err != nil {
		c.Wrong("a lease granted by %s: %v", m, err)
		return
	}
	for _, other := range c.here() {
		found := &pb.RangeResponse{}
		ended := fleet.Until(timeout, func() bool {
			err := c.call(other, steady, "/etcdserverpb.KV/Range", &pb.RangeRequest{Key: key}, found)
			return err == nil && found.Count == 0
		})
		if !ended {
			c.Wrong("the lease that %s granted does not end at %s", m, other)
		}
	}
}

// rejoin replaces a member by an empty one of the same kind. Rules change while it is away.
func (c *cluster) rejoin(kind fleet.Kind) {
	c.rules.Lock()
	all := c.here()
	victim := c.ofKind(kind)
	id := c.status(victim).Header.MemberId
	c.setHere(without(all, victim))
	victim.Stop(syscall.SIGTERM)
	c.rules.Unlock()
	at := c.here()[0]
	if err := c.call(at, root, "/etcdserverpb.Cluster/MemberRemove", &pb.MemberRemoveRequest{ID: id}, &pb.MemberRemoveResponse{}); err != nil {
		c.Wrong("remove %s: %v", victim, err)
	}
	os.RemoveAll(victim.DataDir)
	c.changeRules(rulesToMake / 4)
	add := &pb.MemberAddRequest{PeerURLs: []string{victim.PeerURL()}}
	if err := c.call(at, root, "/etcdserverpb.Cluster/MemberAdd", add, &pb.MemberAddResponse{}); err != nil {
		c.Wrong("add %s: %v", victim, err)
	}
	if err := victim.Start(fleet.InitialCluster(all), "existing"); err != nil {
		panic(err)
	}
	c.awaitServing(victim)
	received, err := victim.Metric("etcd_network_snapshot_receive_success")
	if err != nil || received == 0 {
		c.Wrong("%s has received no snapshot (%v)", victim, err)
	}
	c.rules.Lock()
	c.setHere(all)
	c.rules.Unlock()
	c.compareAll()
}

func without(members []*fleet.Member, one *fleet.Member) []*fleet.Member {
	var others []*fleet.Member
	for _, m := range members {
		if m != one {
			others = append(others, m)
		}
	}
	return others
}

// compareAll compares users, roles and data of all members. The users may go on with their requests.
func (c *cluster) compareAll() {
	c.rules.Lock()
	defer c.rules.Unlock()
	newest := &pb.RangeResponse{}
	if err := c.call(c.here()[0], root, "/etcdserverpb.KV/Range", &pb.RangeRequest{Key: []byte("a")}, newest); err != nil {
		c.Wrong("%v", err)
	}
	var held []string
	for _, m := range c.here() {
		books, err := c.booksOf(m)
		hash := &pb.HashKVResponse{}
		if err == nil {
			err = c.call(m, root, "/etcdserverpb.Maintenance/HashKV", &pb.HashKVRequest{Revision: newest.Header.Revision}, hash)
		}
		if err != nil {
			c.Wrong("ask %s what it holds: %v", m, err)
		}
		held = append(held, fmt.Sprintf("%s\n      hash %x of revision %d", books, hash.Hash, hash.HashRevision))
	}
	for i, m := range c.here() {
		if held[i] != held[0] {
			c.Wrong("%s holds\n      %s\n    and %s holds\n      %s", c.here()[0], held[0], m, held[i])
		}
	}
}

// booksOf describes the users and roles of a member, both as it tells them and as it stores them.
func (c *cluster) booksOf(m *fleet.Member) (string, error) {
	var lines []string
	status, users, roles := &pb.AuthStatusResponse{}, &pb.AuthUserListResponse{}, &pb.AuthRoleListResponse{}
	// The first request makes the member apply everything that was committed.
	err := c.call(m, root, auth+"AuthStatus", &pb.AuthStatusRequest{}, status)
	lines = append(lines, fmt.Sprintf("auth enabled %v at revision %d", status.Enabled, status.AuthRevision))
	if err == nil {
		err = c.call(m, root, auth+"UserList", &pb.AuthUserListRequest{}, users)
	}
	if err == nil {
		err = c.call(m, root, auth+"RoleList", &pb.AuthRoleListRequest{}, roles)
	}
	for _, name := range users.Users {
		user := &pb.AuthUserGetResponse{}
		if err == nil {
			err = c.call(m, root, auth+"UserGet", &pb.AuthUserGetRequest{Name: name}, user)
		}
		lines = append(lines, fmt.Sprintf("user %s: %v", name, user.Roles))
	}
	for _, name := range roles.Roles {
		role := &pb.AuthRoleGetResponse{}
		if err == nil {
			err = c.call(m, root, auth+"RoleGet", &pb.AuthRoleGetRequest{Role: name}, role)
		}
		for _, held := range role.Perm {
			lines = append(lines, fmt.Sprintf("role %s: %s %q to %q", name, held.PermType, held.Key, held.RangeEnd))
		}
	}
	if err != nil {
		return "", err
	}
	file, err := c.save(m)
	if err != nil {
		return "", err
	}
	defer os.Remove(file)
	stored, err := storedBooks(file)
	return strings.Join(append(lines, stored), "\n      "), err
}
