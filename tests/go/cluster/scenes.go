package cluster

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"quorate.dev/tests/cluster/fleet"
	"quorate.dev/tests/cluster/load"
)

const (
	// SnapshotCount and CatchupEntries are small, so that a member soon falls behind the leader's log.
	SnapshotCount  = 100
	CatchupEntries = 50
	// behind is enough for a leader of either kind to have dropped the entries that the member lacks. Go checks every
	// hundred entries. Quorate keeps four times as many for a follower that was recently within reach.
	behind = SnapshotCount + 4*CatchupEntries + 400
	// releaseDelay is how long a leader keeps its log after it has sent a snapshot.
	releaseDelay = 31 * time.Second
	absencesMax  = 3
)

// MemberFlags returns flags that make elections rare and snapshots frequent.
func MemberFlags() []string {
	return []string{
		fmt.Sprintf("--election-timeout=%d", load.ElectionTimeout.Milliseconds()),
		fmt.Sprintf("--snapshot-count=%d", SnapshotCount),
		fmt.Sprintf("--snapshot-catchup-entries=%d", CatchupEntries),
	}
}

// NeedSnapshot stops the victim until the sender, which then leads, has dropped the entries that the victim lacks. When
// it returns, the victim must receive a snapshot. A sender keeps its log while it sends a snapshot to any member and
// for a while afterwards, so the victim may have to be stopped again.
func (c *Cluster) NeedSnapshot(victim, sender *Node, signal syscall.Signal) error {
	c.handover.Lock()
	defer c.handover.Unlock()
	for absence := 1; absence <= absencesMax; absence++ {
		received, err := c.beAway(victim, sender, signal)
		if received || err != nil {
			return err
		}
	}
	c.Story.Wrong("%s came back %d times without a snapshot from %s, whose log no longer had what it lacked", victim, absencesMax, sender)
	return nil
}

// MayNeedSnapshot tries once and accepts either result. It does nothing while the sender is known to keep its log.
func (c *Cluster) MayNeedSnapshot(victim, sender *Node, signal syscall.Signal) error {
	c.handover.Lock()
	defer c.handover.Unlock()
	if sender.keepsLogFor() > 0 {
		return nil
	}
	_, err := c.beAway(victim, sender, signal)
	return err
}

// beAway stops and restarts the victim, and reports whether it received a snapshot.
func (c *Cluster) beAway(victim, sender *Node, signal syscall.Signal) (bool, error) {
	if err := c.moveLeader(sender); err != nil {
		return false, err
	}
	if wait := sender.keepsLogFor(); wait > 0 {
		c.Story.Say("%s still keeps its log for %s", sender, wait.Round(time.Millisecond))
		time.Sleep(wait)
	}
	stopped, err := victim.Status(callPatience)
	if err != nil {
		return false, err
	}
	away := c.Stop(victim, signal)
	if err := c.awaitDropped(sender, stopped.RaftAppliedIndex); err != nil {
		return false, err
	}
	if err := c.Back(victim, away); err != nil {
		return false, err
	}
	received, err := victim.Metric("etcd_network_snapshot_receive_success")
	if err != nil {
		return false, err
	}
	sender.noteSent()
	if received == 0 {
		c.Story.Say("%s came back without a snapshot from %s, which had kept its log for another", victim, sender)
		return false, nil
	}
	c.Story.Count(fmt.Sprintf("snapshots from %s to %s", sender.Kind, victim.Kind), 1)
	c.Story.Say("%s is back, with a snapshot from %s", victim, sender)
	return true, nil
}

func (c *Cluster) awaitDropped(sender *Node, index uint64) error {
	for deadline := time.Now().Add(startPatience); ; time.Sleep(20 * time.Millisecond) {
		status, err := sender.Status(statusPatience)
		if err != nil {
			continue
		}
		// The sender may have just resumed truncating its log, so it needs another full round.
		if index+behind < status.RaftAppliedIndex {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s does not move on from %d", sender, status.RaftAppliedIndex)
		}
	}
}

func (n *Node) noteSent() {
	n.mu.Lock()
	n.sent = time.Now()
	n.mu.Unlock()
}

// keepsLogFor returns how long this member would still keep its log if it were the leader, as far as we know.
func (n *Node) keepsLogFor() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.sent.IsZero() {
		return 0
	}
	return time.Until(n.sent.Add(releaseDelay))
}

// Sender returns the member of a kind that can truncate its log soonest, excluding the victim.
func (c *Cluster) Sender(kind fleet.Kind, victim *Node) *Node {
	nodes := slices.DeleteFunc(c.Here(victim), func(node *Node) bool { return node.Kind != kind })
	if len(nodes) == 0 {
		return nil
	}
	return slices.MinFunc(nodes, func(a, b *Node) int { return int(a.keepsLogFor() - b.keepsLogFor()) })
}

// OfKind returns a random member of a kind.
func (c *Cluster) OfKind(kind fleet.Kind) *Node {
	nodes := slices.DeleteFunc(c.Here(nil), func(node *Node) bool { return node.Kind != kind })
	if len(nodes) == 0 {
		return nil
	}
	return nodes[c.Random.IntN(len(nodes))]
}

// Metric returns the sum of a metric over all its labels.
func (n *Node) Metric(name string) (float64, error) {
	answer, err := http.Get(n.ClientURL() + "/metrics")
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err
	}
	sum := 0.0
	for _, line := range strings.Split(string(body), "\n") {
		if strings.HasPrefix(line, name+"{") || strings.HasPrefix(line, name+" ") {
			value, err := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
			if err != nil {
				return 0, err
			}
			sum += value
		}
	}
	return sum, nil
}
