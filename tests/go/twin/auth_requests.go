package main

import (
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/proto"
)

// The keys that the users of the matrix may or may not use. `prepare` puts them, and attaches a lease to each.
const (
	oneKey   = "a"     // the reader may read it
	inPrefix = "dir/x" // the writer may write it, and its owner may also read it
	prefix   = "dir/"
	pastAll  = "dir0"
)

// scene is the state that the requests of one row of the matrix refer to.
type scene struct {
	number   int64
	revision int64                   // to compact
	ruler    *v3electionpb.LeaderKey // of an election in the prefix
}

// The ids of leases: one for each key, and one without keys.
func (s scene) onOneKey() int64   { return s.number*10 + 1 }
func (s scene) onInPrefix() int64 { return s.number*10 + 2 }
func (s scene) onNothing() int64  { return s.number*10 + 3 }
func (s scene) onRuled() int64    { return s.number*10 + 4 }
func (s scene) fresh() int64      { return s.number*10 + 5 }

// row is a method with the requests that are sent to it, in this order.
type row struct {
	method   string
	requests []proto.Message
}

func messages(list ...proto.Message) []proto.Message { return list }

// rows has every method of every service. Later requests may need what earlier ones did.
func rows(s scene) []row {
	key := func(name string) []byte { return []byte(name) }
	rangeOf := func(name string) *pb.RangeRequest { return &pb.RangeRequest{Key: key(name)} }
	under := &pb.RangeRequest{Key: key(prefix), RangeEnd: key(pastAll)}
	put := func(name string) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key(name)}}}
	}
	read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: rangeOf(oneKey)}}
	watch := func(name, end string) *pb.WatchRequest {
		create := &pb.WatchCreateRequest{Key: key(name), RangeEnd: key(end)}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
	}
	newcomer := fmt.Sprintf("newcomer-%d", s.number)
	alarm := func(action pb.AlarmRequest_AlarmAction) *pb.AlarmRequest {
		return &pb.AlarmRequest{Action: action, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}
	}
	grant := &authpb.Permission{Key: key("z"), PermType: authpb.Permission_READWRITE}
	return []row{
		{kv + "Range", messages(rangeOf(oneKey), rangeOf(inPrefix), under, &pb.RangeRequest{Key: key(oneKey), Serializable: true})},
		{kv + "RangeStream", messages(rangeOf(oneKey), under)},
		{kv + "Put", messages(
			&pb.PutRequest{Key: key(oneKey), Value: key("new")},
			&pb.PutRequest{Key: key(inPrefix), Value: key("new")},
			&pb.PutRequest{Key: key(inPrefix), Value: key("newer"), PrevKv: true},
			&pb.PutRequest{Key: key(prefix + "leased"), Lease: s.onInPrefix()},
			&pb.PutRequest{Key: key(prefix + "leased"), Lease: s.onOneKey()},
		)},
		{kv + "DeleteRange", messages(
			&pb.DeleteRangeRequest{Key: key(prefix + "leased")},
			&pb.DeleteRangeRequest{Key: key(prefix + "l"), RangeEnd: key(prefix + "m"), PrevKv: true},
			&pb.DeleteRangeRequest{Key: key(oneKey), RangeEnd: key("b")},
		)},
		{kv + "Txn", messages(
			&pb.TxnRequest{Success: []*pb.RequestOp{read}},
			&pb.TxnRequest{},
			&pb.TxnRequest{Success: []*pb.RequestOp{put(inPrefix)}},
			&pb.TxnRequest{Success: []*pb.RequestOp{put(inPrefix)}, Failure: []*pb.RequestOp{put(oneKey)}},
			&pb.TxnRequest{Compare: []*pb.Compare{{Key: key(oneKey)}}, Success: []*pb.RequestOp{put(inPrefix)}},
		)},
		{kv + "Compact", messages(&pb.CompactionRequest{Revision: s.revision, Physical: true})},
		{"/etcdserverpb.Watch/Watch", messages(watch(oneKey, ""), watch(prefix, pastAll), watch("", "\x00"))},

		{lock + "Lock", messages(&v3lockpb.LockRequest{Name: key(prefix + "lock"), Lease: s.onNothing()})},
		{lock + "Unlock", messages(&v3lockpb.UnlockRequest{Key: fmt.Appendf(nil, "%slock/%x", prefix, s.onNothing())}, &v3lockpb.UnlockRequest{})},
		{election + "Campaign", messages(&v3electionpb.CampaignRequest{Name: fmt.Appendf(nil, "%sfree-%d", prefix, s.number), Lease: s.onNothing(), Value: key("v")})},
		{election + "Leader", messages(&v3electionpb.LeaderRequest{Name: s.ruler.Name}, &v3electionpb.LeaderRequest{Name: key("nobody")})},
		{election + "Observe", messages(&v3electionpb.LeaderRequest{Name: s.ruler.Name})},
		{election + "Proclaim", messages(&v3electionpb.ProclaimRequest{Leader: s.ruler, Value: key("w")}, &v3electionpb.ProclaimRequest{})},
		{election + "Resign", messages(&v3electionpb.ResignRequest{Leader: s.ruler}, &v3electionpb.ResignRequest{})},

		{lease + "LeaseGrant", messages(&pb.LeaseGrantRequest{ID: s.fresh(), TTL: 5000})},
		{lease + "LeaseKeepAlive", messages(
			&pb.LeaseKeepAliveRequest{ID: s.onOneKey()}, &pb.LeaseKeepAliveRequest{ID: s.onInPrefix()},
			&pb.LeaseKeepAliveRequest{ID: s.onNothing()}, &pb.LeaseKeepAliveRequest{ID: 7},
		)},
		{lease + "LeaseTimeToLive", messages(
			&pb.LeaseTimeToLiveRequest{ID: s.onOneKey()}, &pb.LeaseTimeToLiveRequest{ID: s.onOneKey(), Keys: true},
			&pb.LeaseTimeToLiveRequest{ID: s.onInPrefix(), Keys: true}, &pb.LeaseTimeToLiveRequest{ID: 7, Keys: true},
		)},
		{lease + "LeaseLeases", messages(&pb.LeaseLeasesRequest{})},
		{lease + "LeaseRevoke", messages(
			&pb.LeaseRevokeRequest{ID: s.onOneKey()}, &pb.LeaseRevokeRequest{ID: s.onInPrefix()},
			&pb.LeaseRevokeRequest{ID: s.fresh()}, &pb.LeaseRevokeRequest{ID: 7},
		)},

		{cluster + "MemberList", messages(&pb.MemberListRequest{}, &pb.MemberListRequest{Linearizable: true})},
		{cluster + "MemberAdd", messages(&pb.MemberAddRequest{PeerURLs: []string{"http://127.0.0.1:1"}, IsLearner: true}, &pb.MemberAddRequest{PeerURLs: []string{"nowhere"}})},
		{cluster + "MemberUpdate", messages(&pb.MemberUpdateRequest{ID: 7, PeerURLs: []string{"http://127.0.0.1:1"}})},
		{cluster + "MemberPromote", messages(&pb.MemberPromoteRequest{ID: 7})},
		{cluster + "MemberRemove", messages(&pb.MemberRemoveRequest{ID: 7})},

		{maintenance + "Alarm", messages(
			alarm(pb.AlarmRequest_GET), alarm(pb.AlarmRequest_ACTIVATE), alarm(pb.AlarmRequest_GET), alarm(pb.AlarmRequest_DEACTIVATE),
		)},
		{maintenance + "Status", messages(&pb.StatusRequest{})},
		{maintenance + "Defragment", messages(&pb.DefragmentRequest{})},
		{maintenance + "Hash", messages(&pb.HashRequest{})},
		{maintenance + "HashKV", messages(&pb.HashKVRequest{})},
		{maintenance + "Snapshot", messages(&pb.SnapshotRequest{})},
		{maintenance + "MoveLeader", messages(&pb.MoveLeaderRequest{TargetID: 7})},
		{maintenance + "Downgrade", messages(
			&pb.DowngradeRequest{Version: "3.6"}, &pb.DowngradeRequest{Version: "3.5"},
			&pb.DowngradeRequest{Action: pb.DowngradeRequest_ENABLE, Version: "3.5"},
			&pb.DowngradeRequest{Action: pb.DowngradeRequest_CANCEL},
		)},

		{auth + "AuthStatus", messages(&pb.AuthStatusRequest{})},
		{auth + "Authenticate", messages(
			&pb.AuthenticateRequest{Name: reader, Password: reader}, &pb.AuthenticateRequest{Name: reader, Password: "wrong"},
			&pb.AuthenticateRequest{Name: "nobody", Password: "wrong"}, &pb.AuthenticateRequest{},
		)},
		{auth + "UserAdd", messages(&pb.AuthUserAddRequest{Name: newcomer, Password: "p"}, &pb.AuthUserAddRequest{Name: guest, Password: "p"})},
		{auth + "UserGet", messages(
			&pb.AuthUserGetRequest{Name: reader}, &pb.AuthUserGetRequest{Name: writer}, &pb.AuthUserGetRequest{Name: "nobody"}, &pb.AuthUserGetRequest{},
		)},
		{auth + "UserList", messages(&pb.AuthUserListRequest{})},
		{auth + "UserChangePassword", messages(&pb.AuthUserChangePasswordRequest{Name: guest, Password: "q"})},
		{auth + "RoleAdd", messages(&pb.AuthRoleAddRequest{Name: newcomer}, &pb.AuthRoleAddRequest{Name: guest})},
		{auth + "RoleGrantPermission", messages(&pb.AuthRoleGrantPermissionRequest{Name: guest, Perm: grant})},
		{auth + "RoleRevokePermission", messages(&pb.AuthRoleRevokePermissionRequest{Role: guest, Key: grant.Key})},
		{auth + "RoleGet", messages(&pb.AuthRoleGetRequest{Role: reader}, &pb.AuthRoleGetRequest{Role: writer}, &pb.AuthRoleGetRequest{Role: "nobody"})},
		{auth + "RoleList", messages(&pb.AuthRoleListRequest{})},
		{auth + "UserGrantRole", messages(&pb.AuthUserGrantRoleRequest{User: guest, Role: reader}, &pb.AuthUserGrantRoleRequest{User: guest, Role: root})},
		{auth + "UserRevokeRole", messages(&pb.AuthUserRevokeRoleRequest{Name: guest, Role: reader})},
		{auth + "RoleDelete", messages(&pb.AuthRoleDeleteRequest{Role: guest}, &pb.AuthRoleDeleteRequest{Role: newcomer})},
		{auth + "UserDelete", messages(&pb.AuthUserDeleteRequest{Name: guest}, &pb.AuthUserDeleteRequest{Name: newcomer})},
		{auth + "AuthEnable", messages(&pb.AuthEnableRequest{})},
		{auth + "AuthDisable", messages(&pb.AuthDisableRequest{})},

		{health + "Check", messages(&grpc_health_v1.HealthCheckRequest{})},
		{health + "List", messages(&grpc_health_v1.HealthListRequest{})},
		{health + "Watch", messages(&grpc_health_v1.HealthCheckRequest{})},
	}
}
