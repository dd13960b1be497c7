package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"quorate.dev/tests/cluster/history"
	"quorate.dev/tests/cluster/load"
	"quorate.dev/tests/cluster/story"
)

const verdictPatience = 5 * time.Minute

// Verdict waits for the cluster to settle and checks everything that the load has seen, through the members and through
// `others`.
func (c *Cluster) Verdict(others ...*load.Target) {
	c.Load.Stop()
	if err := c.awaitLeaseEnds(); err != nil {
		c.Story.Wrong("%v", err)
	}
	end := c.Load.Finish(c.Nodes()[0].Target)
	whole, parts := c.Load.EndWatches(append(c.Targets(), others...), end, verdictPatience)
	for _, node := range c.Nodes() {
		if err := c.AwaitCaughtUp(node); err != nil {
			c.Story.Wrong("%v", err)
		}
	}
	calls, leases := c.Load.Results()
	log, wrongs := history.Gather(whole)
	for _, w := range parts {
		wrongs = append(wrongs, log.Check(w, c.Load.Compacted())...)
	}
	judgement := history.Verify(calls, log, leases)
	for _, wrong := range append(wrongs, judgement.Wrongs...) {
		c.Story.Wrong("%s", wrong)
	}
	c.Story.Count("ms was the longest time without a write acknowledged", int(history.LongestGap(calls).Milliseconds()))
	c.Story.Count("revisions", judgement.Revisions)
	c.Story.Count("writes checked", judgement.Writes)
	c.Story.Count("reads checked", judgement.Reads)
	c.Story.Count("writes whose answer was lost", judgement.Ambiguous)
	c.Story.Count("leases expired", judgement.Expired)
	c.Story.Count("leases revoked", judgement.Revoked)
	c.CompareMembers()
	c.awaitLook()
}

// CompareMembers sends the same requests to every member and expects the same responses.
func (c *Cluster) CompareMembers() {
	c.same("the members", func(ctx context.Context, n *Node) (proto.Message, error) {
		return pb.NewClusterClient(n.Target.Client.ActiveConnection()).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	})
	c.same("the members according to each member", func(ctx context.Context, n *Node) (proto.Message, error) {
		return pb.NewClusterClient(n.Target.Client.ActiveConnection()).MemberList(ctx, &pb.MemberListRequest{})
	})
	c.same("all keys", func(ctx context.Context, n *Node) (proto.Message, error) {
		request := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Serializable: true}
		return pb.NewKVClient(n.Target.Client.ActiveConnection()).Range(ctx, request)
	})
	alarms := c.same("the alarms", func(ctx context.Context, n *Node) (proto.Message, error) {
		return pb.NewMaintenanceClient(n.Target.Client.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{})
	})
	if list, is := alarms.(*pb.AlarmResponse); is && len(list.Alarms) > 0 {
		c.Story.Wrong("alarms: %v", list.Alarms)
	}
	leases := c.same("the leases", func(ctx context.Context, n *Node) (proto.Message, error) {
		list, err := pb.NewLeaseClient(n.Target.Client.ActiveConnection()).LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
		if err == nil {
			sort.Slice(list.Leases, func(a, b int) bool { return list.Leases[a].ID < list.Leases[b].ID })
		}
		return list, err
	})
	if list, is := leases.(*pb.LeaseLeasesResponse); is {
		for _, lease := range list.Leases {
			c.sameLease(lease.ID)
		}
	}
	c.compareHashes()
	c.compareStatus()
}

// same reports differences. Only the member id in the header may differ.
func (c *Cluster) same(what string, ask func(context.Context, *Node) (proto.Message, error)) proto.Message {
	var first proto.Message
	var of *Node
	for _, node := range c.Nodes() {
		ctx, cancel := context.WithTimeout(context.Background(), callPatience)
		answer, err := ask(ctx, node)
		for story.IsLeaderless(err) && ctx.Err() == nil {
			time.Sleep(20 * time.Millisecond)
			answer, err = ask(ctx, node)
		}
		cancel()
		if err != nil {
			c.Story.Wrong("%s does not tell %s: %v", node, what, err)
			continue
		}
		header := answer.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader()
		if header.GetMemberId() != node.ID {
			c.Story.Wrong("%s reports the member id %x", node, header.GetMemberId())
		}
		header.MemberId = 0
		c.Story.Count("answers of members compared", 1)
		if first == nil {
			first, of = answer, node
		} else if !proto.Equal(first, answer) {
			c.Story.Wrong("%s differ:\n  %s: %.3000s\n  %s: %.3000s", what, of, prototext.Format(first), node, prototext.Format(answer))
		}
	}
	return first
}

const callPatience = time.Minute

func (c *Cluster) sameLease(id int64) {
	c.same(fmt.Sprintf("lease %x", id), func(ctx context.Context, n *Node) (proto.Message, error) {
		answer, err := pb.NewLeaseClient(n.Target.Client.ActiveConnection()).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
		if err != nil {
			return nil, err
		}
		if answer.TTL <= 0 || answer.TTL > load.LongestTTL(answer.GrantedTTL) {
			c.Story.Wrong("%s says lease %x has %d s of %d left", n, id, answer.TTL, answer.GrantedTTL)
		}
		answer.TTL = 0
		slices.SortFunc(answer.Keys, slices.Compare)
		return answer, nil
	})
}

// compareHashes compares the hashes at the newest revision, at the oldest one left, and at some in between.
func (c *Cluster) compareHashes() {
	known, compacted := c.Load.Known(), c.Load.Compacted()
	revisions := []int64{0, known, compacted, compacted + 1}
	for range 6 {
		revisions = append(revisions, compacted+c.Random.Int64N(max(1, known-compacted)))
	}
	for _, revision := range revisions {
		byCompaction := map[int64]*pb.HashKVResponse{}
		for _, node := range c.Nodes() {
			ctx, cancel := context.WithTimeout(context.Background(), callPatience)
			answer, err := pb.NewMaintenanceClient(node.Target.Client.ActiveConnection()).HashKV(ctx, &pb.HashKVRequest{Revision: revision})
			cancel()
			if err != nil {
				c.Story.Wrong("%s does not tell the hash of revision %d: %v", node, revision, err)
				continue
			}
			c.Story.Count("hashes compared", 1)
			// A member that performed the compaction returns the hash from that time for its revision. A member that
			// has received a snapshot since computes a new one.
			if len(byCompaction) > 0 && byCompaction[answer.CompactRevision] == nil && revision != compacted {
				c.Story.Wrong("%s hashes revision %d after compaction %d, others %v", node, revision, answer.CompactRevision, byCompaction)
			}
			if first := byCompaction[answer.CompactRevision]; first == nil {
				byCompaction[answer.CompactRevision] = answer
			} else if first.Hash != answer.Hash || first.HashRevision != answer.HashRevision {
				c.Story.Wrong("the hashes of revision %d differ: %v and, of %s, %v", revision, first, node, answer)
			}
		}
	}
}

// HashesUnderLoad compares hashes during the load, at a revision that all members have.
func (c *Cluster) HashesUnderLoad() {
	type hash struct {
		node           *Node
		value          uint32
		compacted, rev int64
	}
	revision := c.Load.Known() - 20
	var hashes []hash
	for _, node := range c.Here(nil) {
		from := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), callPatience)
		answer, err := pb.NewMaintenanceClient(node.Target.Client.ActiveConnection()).HashKV(ctx, &pb.HashKVRequest{Revision: revision})
		cancel()
		if err != nil {
			excuse := ""
			switch {
			case errors.Is(rpctypes.Error(err), rpctypes.ErrFutureRev), errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) && revision < c.Load.Compacted():
				excuse = story.Describe(err)
			}
			c.Story.Failed(story.Failure{Member: node.Target.Name, What: "HashKV", From: from, Till: time.Now(), Err: err, Excuse: excuse})
			continue
		}
		hashes = append(hashes, hash{node, answer.Hash, answer.CompactRevision, answer.HashRevision})
	}
	for _, h := range hashes[min(1, len(hashes)):] {
		first := hashes[0]
		// A compaction between two requests changes the hashed range.
		if h.compacted != first.compacted {
			continue
		}
		c.Story.Count("hashes compared", 1)
		if h.value != first.value || h.rev != first.rev {
			c.Story.Wrong("under load, revision %d after compaction %d: %s has hash %d, %s has %d", h.rev, h.compacted, first.node, first.value, h.node, h.value)
		}
	}
}

// compareStatus waits until the members agree about each other. Elections may still happen on a busy machine.
func (c *Cluster) compareStatus() {
	wrongs := c.statusWrongs()
	for deadline := time.Now().Add(verdictPatience); len(wrongs) > 0 && time.Now().Before(deadline); wrongs = c.statusWrongs() {
		time.Sleep(100 * time.Millisecond)
	}
	for _, wrong := range wrongs {
		c.Story.Wrong("%s", wrong)
	}
}

func (c *Cluster) statusWrongs() (wrongs []string) {
	wrong := func(format string, args ...any) { wrongs = append(wrongs, fmt.Sprintf(format, args...)) }
	var first *pb.StatusResponse
	for _, node := range c.Nodes() {
		status, err := node.Status(callPatience)
		if err != nil {
			wrong("%s returns no status: %v", node, err)
			continue
		}
		if len(status.Errors) > 0 {
			wrong("%s has errors in its status: %v", node, status.Errors)
		}
		if first == nil {
			first = status
		}
		if status.Leader != first.Leader || status.RaftTerm != first.RaftTerm || status.Version != first.Version || status.StorageVersion != first.StorageVersion || status.IsLearner {
			wrong("the statuses differ: %v and %v", first, status)
		}
		for _, path := range []string{"/version", "/health"} {
			body, err := get(node, path)
			if err != nil {
				wrong("%s%s: %v", node, path, err)
			}
			if path == "/version" && (body["etcdcluster"] != "3.7.0" || body["etcdserver"] != "3.7.5") {
				wrong("%s%s: %v", node, path, body)
			}
			if path == "/health" && body["health"] != "true" {
				wrong("%s%s: %v", node, path, body)
			}
		}
	}
	return wrongs
}

func get(node *Node, path string) (map[string]string, error) {
	answer, err := http.Get(node.ClientURL() + path)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return nil, err
	}
	body := map[string]string{}
	return body, json.Unmarshal(text, &body)
}

// awaitLeaseEnds waits until every member holds exactly the leases that must remain, which are the long ones.
func (c *Cluster) awaitLeaseEnds() error {
	_, leases := c.Load.Results()
	wanted := map[int64]bool{}
	for id, lease := range leases {
		if lease.RevokedFrom.IsZero() && time.Until(lease.AliveUntil) > time.Minute {
			wanted[id] = true
		}
	}
	deadline := time.Now().Add(verdictPatience)
	for _, node := range c.Nodes() {
		for {
			extra, missing, err := compareLeases(node, wanted)
			extra = slices.DeleteFunc(extra, c.Load.MaybeLease)
			if err == nil && len(extra)+len(missing) == 0 {
				break
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("%s still has the leases %x and lacks %x (%v)", node, extra, missing, err)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	return nil
}

func compareLeases(node *Node, wanted map[int64]bool) (extra, missing []int64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callPatience)
	defer cancel()
	list, err := node.Target.Client.Leases(ctx)
	if err != nil {
		return nil, nil, err
	}
	found := map[int64]bool{}
	for _, lease := range list.Leases {
		found[int64(lease.ID)] = true
		if !wanted[int64(lease.ID)] {
			extra = append(extra, int64(lease.ID))
		}
	}
	for id := range wanted {
		if !found[id] {
			missing = append(missing, id)
		}
	}
	return extra, missing, nil
}
