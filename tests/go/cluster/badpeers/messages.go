package main

import (
	"bytes"
	"fmt"
	"net/http"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// messages sends forged messages with absurdly large numbers to Quorate members, in the name of another member. Go
// members are spared, because several of these messages crash them.
func messages(r *run) error {
	if err := r.boot(quorate, etcd, quorate); err != nil {
		return err
	}
	id, err := r.clusterID()
	if err != nil {
		return err
	}
	// Forged messages may make members follow the wrong leader for a moment.
	if err := r.c.Unsettled(2*time.Second, func() error {
		for _, leads := range []bool{true, false} {
			for _, huge := range []uint64{1 << 31, 1<<53 - 1, 1 << 53, 1<<63 - 1, 1<<64 - 1} {
				if err := r.forge(id, leads, huge); err != nil {
					return err
				}
			}
		}
		return nil
	}); err != nil {
		return err
	}
	return r.c.Verify()
}

// forge sends one message of each type with one huge number, to a Quorate member that leads or follows.
func (r *run) forge(clusterID string, leads bool, huge uint64) error {
	leader := r.goNode
	if leads {
		leader = r.ourNode
	}
	if err := r.c.MoveLeader(leader); err != nil {
		return err
	}
	status, err := r.ourNode.Status()
	if err != nil {
		return err
	}
	// The message's own term is always valid, because a member that accepted a huge term would keep it forever. Huge terms
	// only appear in parts that the member must reject.
	numbers := []func(*raftpb.Message){
		func(m *raftpb.Message) { m.Index = proto.Uint64(huge) },
		func(m *raftpb.Message) { m.Commit = proto.Uint64(huge) },
		func(m *raftpb.Message) { m.LogTerm = proto.Uint64(huge) },
		func(m *raftpb.Message) { m.RejectHint, m.Reject = proto.Uint64(huge), proto.Bool(true) },
		func(m *raftpb.Message) {
			m.Index, m.RejectHint, m.Reject = proto.Uint64(huge), proto.Uint64(huge), proto.Bool(true)
		},
		func(m *raftpb.Message) { m.Vote = proto.Uint64(huge) },
		func(m *raftpb.Message) {
			m.Index, m.Entries = proto.Uint64(huge), []*raftpb.Entry{{Index: proto.Uint64(huge), Term: proto.Uint64(huge)}}
		},
		func(m *raftpb.Message) {
			m.Snapshot = &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: proto.Uint64(huge), Term: m.Term}}
		},
		func(m *raftpb.Message) { m.Context = bytes.Repeat([]byte{0xff}, 9) },
	}
	types := []raftpb.MessageType{
		raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgVoteResp, raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgReadIndex,
		raftpb.MsgReadIndexResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgTransferLeader, raftpb.MsgSnap,
	}
	for _, kind := range types {
		for n, change := range numbers {
			m := &raftpb.Message{
				Type: kind.Enum(), To: proto.Uint64(r.ourNode.ID), From: proto.Uint64(r.goNode.ID), Term: proto.Uint64(status.RaftTerm),
			}
			change(m)
			if err := r.post(clusterID, r.ourNode, m); err != nil {
				return fmt.Errorf("%s with number %d of %d: %w", kind, n, huge, err)
			}
		}
	}
	return r.c.AwaitLeader()
}

// post sends a message. The member may accept or reject it.
func (r *run) post(clusterID string, to *Node, m *raftpb.Message) error {
	asked, err := http.NewRequest("POST", to.PeerURL()+"/raft", bytes.NewReader(marshal(m)))
	if err != nil {
		return err
	}
	for name, value := range r.from(clusterID, m.GetFrom()) {
		asked.Header.Set(name, value)
	}
	got, err := client.Do(asked)
	if err != nil {
		return err
	}
	r.s.Count(fmt.Sprintf("forged messages answered %d", got.StatusCode), 1)
	return got.Body.Close()
}
