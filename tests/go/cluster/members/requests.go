package main

import (
	"context"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"quorate.dev/tests/cluster/fleet"
)

func (s *side) list(ctx context.Context, at string) []*pb.Member {
	response, err := s.cluster(at).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	if err != nil {
		return nil
	}
	return response.Members
}

func (s *side) add(at, name string, urls []string, isLearner bool) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	s.catchUp(ctx)
	response, err := s.cluster(at).MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: urls, IsLearner: isLearner})
	if err != nil {
		return failed(err)
	}
	s.learn(name, response.Member.ID)
	return fmt.Sprintf("%s: %s, %s", s.header(response.Header, at), s.show([]*pb.Member{response.Member}), s.show(response.Members))
}

func (s *side) addSelf(at, name string, isLearner bool) string {
	return s.add(at, name, []string{s.member(name).PeerURL()}, isLearner)
}

func (s *side) remove(at string, id uint64) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	s.catchUp(ctx)
	response, err := s.cluster(at).MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
	if err != nil {
		return failed(err)
	}
	return s.header(response.Header, at) + ": " + s.show(response.Members)
}

func (s *side) update(at string, id uint64, urls ...string) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	s.catchUp(ctx)
	response, err := s.cluster(at).MemberUpdate(ctx, &pb.MemberUpdateRequest{ID: id, PeerURLs: urls})
	if err != nil {
		return failed(err)
	}
	return s.header(response.Header, at) + ": " + s.show(response.Members)
}

func (s *side) promote(at string, id uint64) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	s.catchUp(ctx)
	response, err := s.cluster(at).MemberPromote(ctx, &pb.MemberPromoteRequest{ID: id})
	if err != nil {
		return failed(err)
	}
	return s.header(response.Header, at) + ": " + s.show(response.Members)
}

// promoteReady promotes a member as soon as the leader knows that it has caught up.
func (s *side) promoteReady(at string, id uint64) (answer string) {
	_ = until("a member that has caught up", func() bool {
		answer = s.promote(at, id)
		return !strings.Contains(answer, "in sync with leader")
	})
	return answer
}

func (s *side) listing(at string, linearizable bool) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	response, err := s.cluster(at).MemberList(ctx, &pb.MemberListRequest{Linearizable: linearizable})
	if err != nil {
		return failed(err)
	}
	return s.header(response.Header, at) + ": " + s.show(response.Members)
}

func (s *side) status(at string) *pb.StatusResponse {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	response, err := s.maintenance(at).Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return &pb.StatusResponse{Version: failed(err)}
	}
	return response
}

func (s *side) standing(at string) string {
	status := s.status(at)
	return fmt.Sprintf("version %s storage %s leader %v learner %v downgrade %v errors %v quota %d",
		status.Version, status.StorageVersion, status.Leader != 0, status.IsLearner, status.DowngradeInfo, status.Errors, status.DbSizeQuota)
}

// leader waits until all members agree on one, and returns it.
func (s *side) leader() string {
	leader := "unknown"
	_ = until("a leader", func() bool {
		leaders := map[string]bool{}
		for _, at := range s.live() {
			leader = s.name(s.status(at).Leader)
			leaders[leader] = true
		}
		return len(leaders) == 1 && leader != "unknown"
	})
	return leader
}

// follower returns a voter that does not lead.
func (s *side) follower() string {
	leader := s.leader()
	for _, name := range []string{"m1", "m2", "m3", "m6"} {
		if name != leader && s.member(name).Running() {
			return name
		}
	}
	return ""
}

func (s *side) move(at string, to uint64) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	response, err := s.maintenance(at).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: to})
	if err != nil {
		return failed(err)
	}
	return s.header(response.Header, at)
}

func (s *side) downgrade(at string, action pb.DowngradeRequest_DowngradeAction, version string) string {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	response, err := s.maintenance(at).Downgrade(ctx, &pb.DowngradeRequest{Action: action, Version: version})
	if err != nil {
		return failed(err)
	}
	h := response.Header
	return fmt.Sprintf("version %s, header revision %v, from %v", response.Version, h.Revision > 0, s.name(h.MemberId) == at)
}
