package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"quorate.dev/tests/cluster/fleet"
	"quorate.dev/tests/cluster/story"
)

// Add adds a member of the given kind, either directly as a voter or first as a learner that is then promoted, and
// waits until it has caught up.
func (c *Cluster) Add(kind fleet.Kind, asLearner bool) (*Node, error) {
	node, err := c.newNode(kind)
	if err != nil {
		return nil, err
	}
	if err := c.retry("MemberAdd", "etcdserver: Peer URLs already exists", func(ctx context.Context, client *clientv3.Client) error {
		urls := []string{node.AdvertisedURL()}
		if asLearner {
			_, err := client.MemberAddAsLearner(ctx, urls)
			return err
		}
		_, err := client.MemberAdd(ctx, urls)
		return err
	}); err != nil {
		return nil, err
	}
	if err := c.awaitKnown(node); err != nil {
		return nil, err
	}
	node.setAway(true)
	window := c.Story.Begin(story.Away, node.Target.Name)
	c.mu.Lock()
	c.nodes = append(c.nodes, node)
	c.mu.Unlock()
	if err := c.start(node, c.list(), "existing"); err != nil {
		return nil, err
	}
	if err := c.AwaitServing(node); err != nil {
		return nil, err
	}
	if err := c.AwaitCaughtUp(node); err != nil {
		return nil, err
	}
	if asLearner {
		if err := c.promote(node); err != nil {
			return nil, err
		}
	}
	node.setAway(false)
	window.End(2 * time.Second)
	c.Story.Count(fmt.Sprintf("members of %s added", kind), 1)
	c.Story.Say("%s added (learner first: %v)", node, asLearner)
	return node, nil
}

// awaitKnown waits until every member has applied the addition. The new member may ask any of them, and must find
// itself in the list.
func (c *Cluster) awaitKnown(node *Node) error {
	for deadline := time.Now().Add(startPatience); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		known := true
		for _, other := range c.Here(nil) {
			ctx, cancel := context.WithTimeout(context.Background(), statusPatience)
			list, err := pb.NewClusterClient(other.Target.Client.ActiveConnection()).MemberList(ctx, &pb.MemberListRequest{})
			cancel()
			known = known && err == nil && slices.ContainsFunc(list.Members, func(m *pb.Member) bool { return slices.Contains(m.PeerURLs, node.AdvertisedURL()) })
		}
		if known {
			return nil
		}
	}
	return fmt.Errorf("not all members know %s", node)
}

// promote makes a voter of a learner that has caught up.
func (c *Cluster) promote(node *Node) error {
	const made = "etcdserver: can only promote a learner member"
	if status, err := node.Status(statusPatience); err == nil && !status.IsLearner {
		return fmt.Errorf("%s votes before it is promoted", node)
	}
	err := c.retry("MemberPromote", made, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberPromote(ctx, node.ID)
		return err
	})
	// A follower of either kind asks the leader again if it gets no answer. So even a single call can find that it has
	// already promoted the member.
	if err != nil && !strings.HasSuffix(err.Error(), made) {
		return err
	}
	return c.awaitVoter(node)
}

func (c *Cluster) awaitVoter(node *Node) error {
	for deadline := time.Now().Add(startPatience); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if status, err := node.Status(statusPatience); err == nil && !status.IsLearner {
			return nil
		}
	}
	return fmt.Errorf("%s stays a learner", node)
}

// endedByStatus reports whether a Go member panicked because it was asked for its status after its removal and before
// its exit. etcd 3.7.5 does that, and on a busy machine the time between the two is long.
func endedByStatus(node *Node) bool {
	return node.Kind == fleet.Go && strings.Contains(node.Log(), "panic: failed to find local ID in cluster members")
}

// Remove removes a member. Its process must then exit by itself with 0.
func (c *Cluster) Remove(node *Node) error {
	c.handover.Lock()
	defer c.handover.Unlock()
	window := c.Story.Begin(story.Away, node.Target.Name)
	node.setAway(true)
	node.expectEnd()
	c.Load.Remove(node.Target)
	if err := c.Expel(node); err != nil {
		return err
	}
	c.mu.Lock()
	c.nodes = slices.DeleteFunc(c.nodes, func(other *Node) bool { return other == node })
	c.mu.Unlock()
	if end := node.WaitEnd(startPatience); end != "0" && !endedByStatus(node) {
		c.Story.Wrong("%s, removed, ended with %s:\n%s", node, end, node.LogTail(10))
		node.Stop(syscall.SIGKILL)
	}
	node.Target.Close()
	if _, err := c.Leader(); err != nil {
		return err
	}
	window.End(2 * time.Second)
	c.Story.Count(fmt.Sprintf("members of %s removed", node.Kind), 1)
	c.Story.Say("%s removed", node)
	return nil
}

// Expel only tells the cluster that the member no longer belongs to it.
func (c *Cluster) Expel(node *Node) error {
	return c.retry("MemberRemove", "etcdserver: member not found", func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberRemove(ctx, node.ID)
		return err
	})
}

// Errors that etcd returns until all members have been connected for five seconds, or until a learner has caught up.
var notYet = []string{
	"etcdserver: unhealthy cluster",
	"etcdserver: can only promote a learner member which is in sync with leader",
	"etcdserver: re-configuration failed due to not enough started members",
}

// retry repeats a membership change until it succeeds. A change on its way to a leader that is replaced gets lost, and
// an etcd member then waits for it until the client gives up. `made` is the error that shows that the change had
// already been made.
func (c *Cluster) retry(what, made string, call func(context.Context, *clientv3.Client) error) error {
	unanswered := false
	for deadline := time.Now().Add(startPatience); ; time.Sleep(100 * time.Millisecond) {
		here := c.Here(nil)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		at := here[c.Random.IntN(len(here))]
		err := call(ctx, at.Target.Client)
		// The member may notice the deadline before this program does.
		lost := ctx.Err() != nil || status.Code(err) == codes.DeadlineExceeded || story.IsLeaderless(err)
		cancel()
		if err == nil || unanswered && strings.HasSuffix(err.Error(), made) {
			return nil
		}
		known := slices.ContainsFunc(notYet, func(text string) bool { return strings.HasSuffix(err.Error(), text) })
		if !known && !lost || time.Now().After(deadline) {
			return fmt.Errorf("%s through %s: %w", what, at, err)
		}
		if lost {
			unanswered = true
			c.Story.Count(what+" never answered", 1)
		} else {
			c.Story.Count(what+" refused for now", 1)
		}
	}
}

// Forget drops a member that was removed outside of this package.
func (c *Cluster) Forget(node *Node) {
	c.Load.Remove(node.Target)
	c.mu.Lock()
	c.nodes = slices.DeleteFunc(c.nodes, func(other *Node) bool { return other == node })
	c.mu.Unlock()
	node.Target.Close()
}
