// Package cluster is shared by the suites with real clusters. It runs members of both kinds under load, provides the
// steps of a run, and checks the result.
package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"quorate.dev/tests/cluster/fleet"
	"quorate.dev/tests/cluster/load"
	"quorate.dev/tests/cluster/story"
)

// startPatience is long because the machine may be busy, and the load goes on. A member usually takes a second or two.
const startPatience = 10 * time.Minute

// statusPatience is for a single request, which is repeated.
const statusPatience = 10 * time.Second

// Node is a member, the client that the load uses for it, and what this program knows about it.
type Node struct {
	*fleet.Member
	Target *load.Target
	ID     uint64

	mu       sync.Mutex
	expected *atomic.Bool // true if the current process was asked to end
	away     bool         // true while no request should be sent to it
	sent     time.Time    // when it last sent a snapshot, as far as we know
}

// Cluster holds the current members.
type Cluster struct {
	Fleet  *fleet.Fleet
	Story  *story.Story
	Load   *load.Load
	Random *rand.Rand
	// Before is called with each new member before it starts, and may put a proxy in front of it.
	Before func(*Node) error

	mu       sync.Mutex
	nodes    []*Node
	count    int
	ending   chan struct{}
	watching sync.WaitGroup
	// looked is when watchLeaders began its last complete look at the members, in unix nanoseconds.
	looked   atomic.Int64
	handover sync.Mutex
}

func New(f *fleet.Fleet, s *story.Story, l *load.Load, seed uint64) *Cluster {
	return &Cluster{Fleet: f, Story: s, Load: l, Random: rand.New(rand.NewPCG(seed, 1<<35)), ending: make(chan struct{})}
}

// Nodes returns the members in the order in which they were added.
func (c *Cluster) Nodes() []*Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes)
}

// Boot starts a new cluster with members of these kinds, and waits until all of them serve.
func (c *Cluster) Boot(kinds []fleet.Kind) error {
	var members []*fleet.Member
	for _, kind := range kinds {
		node, err := c.newNode(kind)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, node)
		members = append(members, node.Member)
	}
	list := fleet.InitialCluster(members)
	for _, node := range c.nodes {
		if err := c.start(node, list, "new"); err != nil {
			return err
		}
	}
	for _, node := range c.nodes {
		if err := c.AwaitServing(node); err != nil {
			return err
		}
	}
	c.watching.Add(1)
	go func() {
		defer c.watching.Done()
		c.watchLeaders()
	}()
	return nil
}

func (c *Cluster) newNode(kind fleet.Kind) (*Node, error) {
	c.count++
	member := c.Fleet.NewMember(fmt.Sprintf("m%d", c.count), kind)
	target, err := load.Dial(member.String(), member.Client)
	if err != nil {
		return nil, err
	}
	node := &Node{Member: member, Target: target}
	if c.Before != nil {
		return node, c.Before(node)
	}
	return node, nil
}

// start also watches the process, because none may end unless it was asked to.
func (c *Cluster) start(node *Node, list, state string) error {
	expected := &atomic.Bool{}
	node.mu.Lock()
	node.expected = expected
	node.mu.Unlock()
	if err := node.Start(list, state); err != nil {
		return err
	}
	gone := node.Gone()
	go func() {
		<-gone
		if !expected.Load() {
			c.Story.Fatal("%s ended by itself with %s:\n%s", node, node.WaitEnd(time.Second), node.LogTail(12))
		}
	}()
	return nil
}

// expectEnd applies to the current process only. The next one is watched again.
func (n *Node) expectEnd() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expected.Store(true)
}

func (n *Node) setAway(away bool) {
	n.mu.Lock()
	n.away = away
	n.mu.Unlock()
	n.Target.SetAway(away)
}

func (n *Node) IsAway() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.away
}

// Status asks the member for its status.
func (n *Node) Status(patience time.Duration) (*pb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return pb.NewMaintenanceClient(n.Target.Client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
}

// AwaitServing waits until the member responds and knows a leader.
func (c *Cluster) AwaitServing(node *Node) error {
	for deadline := time.Now().Add(startPatience); ; time.Sleep(20 * time.Millisecond) {
		status, err := node.Status(statusPatience)
		if err == nil && status.Leader != 0 {
			node.ID = status.Header.MemberId
			return nil
		}
		if !node.Running() || time.Now().After(deadline) {
			return fmt.Errorf("%s does not serve (%v):\n%s", node, err, node.LogTail(15))
		}
	}
}

// Leader returns the leader once all available members agree on it.
func (c *Cluster) Leader() (*Node, error) {
	for deadline := time.Now().Add(startPatience); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		leaders := map[uint64]bool{}
		var leader *Node
		asked, answered := 0, 0
		for _, node := range c.Nodes() {
			if node.IsAway() {
				continue
			}
			asked++
			status, err := node.Status(statusPatience)
			if err != nil {
				continue
			}
			answered++
			leaders[status.Leader] = true
			if status.Leader == status.Header.MemberId {
				leader = node
			}
		}
		if len(leaders) == 1 && leader != nil && answered == asked {
			return leader, nil
		}
	}
	return nil, fmt.Errorf("the members found no leader within %s", startPatience)
}

// MoveLeader hands leadership to this member, unless a scene needs the leader elsewhere.
func (c *Cluster) MoveLeader(to *Node) error {
	c.handover.Lock()
	defer c.handover.Unlock()
	if to.IsAway() {
		return nil
	}
	return c.moveLeader(to)
}

func (c *Cluster) moveLeader(to *Node) error {
	for deadline := time.Now().Add(startPatience); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		leader, err := c.Leader()
		if err != nil {
			return err
		}
		if leader == to {
			return nil
		}
		window := c.Story.Begin(story.Handover, "")
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		_, err = leader.Target.Client.MoveLeader(ctx, to.ID)
		cancel()
		if err == nil {
			_, err = c.Leader()
		}
		window.End(500 * time.Millisecond)
		if err == nil {
			c.Story.Count(fmt.Sprintf("leader moves from %s to %s", leader.Kind, to.Kind), 1)
			c.Story.Say("leader moved from %s to %s", leader, to)
			return nil
		}
		c.Story.Say("MoveLeader from %s to %s: %v", leader, to, err)
		c.Story.Count("leader moves refused", 1)
	}
	return fmt.Errorf("leadership does not go to %s", to)
}

// Stop stops a member until Back starts it again. Leadership must not move at the same time.
func (c *Cluster) Stop(node *Node, signal syscall.Signal) *story.Window {
	window := c.Story.Begin(story.Away, node.Target.Name)
	node.setAway(true)
	node.expectEnd()
	end := node.Stop(signal)
	c.Story.Say("%s stopped with %s: %s", node, signal, end)
	if end != "signal: "+signal.String() {
		c.Story.Wrong("%s, stopped with %s, ended with %s", node, signal, end)
	}
	return window
}

// Back starts the member and waits until it has caught up.
func (c *Cluster) Back(node *Node, window *story.Window) error {
	if err := c.start(node, c.list(), "existing"); err != nil {
		return err
	}
	if err := c.AwaitServing(node); err != nil {
		return err
	}
	if err := c.AwaitCaughtUp(node); err != nil {
		return err
	}
	node.setAway(false)
	window.End(2 * time.Second)
	return nil
}

// AwaitCaughtUp waits until the member has applied everything that the leader has now.
func (c *Cluster) AwaitCaughtUp(node *Node) error {
	goal := c.Load.Known()
	for deadline := time.Now().Add(startPatience); ; time.Sleep(20 * time.Millisecond) {
		status, err := node.Status(statusPatience)
		if err == nil && status.Header.Revision >= goal {
			return nil
		}
		if !node.Running() || time.Now().After(deadline) {
			return fmt.Errorf("%s does not catch up with revision %d: %v %v\n%s", node, goal, status, err, node.LogTail(15))
		}
	}
}

func (c *Cluster) list() string {
	var members []*fleet.Member
	for _, node := range c.Nodes() {
		members = append(members, node.Member)
	}
	return fleet.InitialCluster(members)
}

// Here returns the available members, except `other`.
func (c *Cluster) Here(other *Node) []*Node {
	return slices.DeleteFunc(c.Nodes(), func(node *Node) bool { return node.IsAway() || node == other })
}

// Targets returns the load targets of the current members.
func (c *Cluster) Targets() []*load.Target {
	var targets []*load.Target
	for _, node := range c.Nodes() {
		targets = append(targets, node.Target)
	}
	return targets
}

// StopAll stops all processes and checks how each of them ends.
func (c *Cluster) StopAll() {
	select {
	case <-c.ending:
	default:
		close(c.ending)
	}
	c.watching.Wait()
	var stopping sync.WaitGroup
	for _, node := range c.Nodes() {
		node.expectEnd()
		stopping.Go(func() {
			if end := node.Stop(syscall.SIGTERM); end != "signal: terminated" {
				c.Story.Wrong("%s, stopped at the end, ended with %s", node, end)
			}
		})
	}
	stopping.Wait()
}

// RestartAll starts the processes that StopAll has stopped.
func (c *Cluster) RestartAll() error {
	for _, node := range c.Nodes() {
		if err := c.start(node, c.list(), "existing"); err != nil {
			return err
		}
	}
	for _, node := range c.Nodes() {
		if err := c.AwaitServing(node); err != nil {
			return err
		}
	}
	return nil
}
