package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

const (
	cluster = "/etcdserverpb.Cluster/"
	health  = "/grpc.health.v1.Health/"
)

// Users of the matrix. Each password is the user's name.
const (
	idle   = "idle"   // has no role
	reader = "reader" // may read one key
	writer = "writer" // may write a prefix
	owner  = "owner"  // may read and write it
	guest  = "guest"  // is changed and deleted by others
)

var lasting = []string{root, idle, reader, writer, owner}

// matrix sends every request as every kind of caller to the leader and to a follower of two clusters, one of each kind.
// Besides the responses, it compares what all members hold after each request.
type matrix struct {
	*sequence
	members [2][]*side // the leader comes first
	scene   scene
	enabled bool
	held    string // what all members held after the last request
	refused int
}

func newMatrix(pair *twins, addresses [2]string) *matrix {
	m := &matrix{sequence: newSequence(pair, 0)}
	pair.mask = maskMembers
	for i, list := range addresses {
		tokens := map[string]string{stranger: "wrong"}
		for _, address := range strings.Split(list, ",") {
			member := dial(address)
			member.tokens = tokens // every member knows them
			m.members[i] = append(m.members[i], member)
		}
		leaderFirst(m.members[i])
	}
	return m
}

func leaderFirst(members []*side) {
	for deadline := time.Now().Add(3 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		for i, member := range members {
			status := &pb.StatusResponse{}
			err := member.conn.Invoke(context.Background(), maintenance+"Status", &pb.StatusRequest{}, status)
			if err == nil && status.Leader == status.Header.MemberId {
				members[0], members[i] = members[i], members[0]
				return
			}
		}
	}
	log.Fatal("the members found no leader")
}

func (m *matrix) run() {
	checkRows()
	m.addUsers()
	for _, caller := range []string{"", stranger, idle, reader, writer, owner, root} {
		m.askAll(caller, true)
	}
	m.askAll("", false)
}

// askAll sends all requests to the leaders, and then all again to a follower of each cluster.
func (m *matrix) askAll(caller string, withAuth bool) {
	for place, name := range []string{"leader", "follower"} {
		m.prepare()
		m.setAuth(withAuth)
		m.held = m.compareMembers("before")
		m.refused = 0
		before := m.pair.requests
		for _, row := range rows(m.scene) {
			for _, request := range row.requests {
				m.at(place)
				m.caller = caller
				m.ask(row.method, request)
				m.setAuth(withAuth)
			}
		}
		fmt.Printf("  auth %-5v %-10q asks the %-8s: %d requests, %d refused\n", withAuth, caller, name, m.pair.requests-before, m.refused)
	}
}

func (m *matrix) at(place int) {
	m.pair.sides = [2]*side{m.members[0][place], m.members[1][place]}
}

func (m *matrix) ask(method string, request proto.Message) {
	called, response := describeMethod(method)
	send := m.unary
	if called.IsStreamingServer() {
		send = m.first
	}
	ok := send(method, request, response, maskToken)[0].status == "OK"
	if ok {
		m.undo(method)
	}
	before := m.held
	m.held = m.compareMembers(method)
	if ok {
		return
	}
	m.refused++
	if m.held != before {
		m.pair.differ(m.sequence, "a refused request changed something: "+method+" "+show(request), before, m.held)
	}
}

// undo takes back what would get in the way of the next requests.
func (m *matrix) undo(method string) {
	switch method {
	case auth + "AuthEnable":
		m.enabled = true
		m.loginAll()
	case auth + "AuthDisable":
		m.enabled = false
	case cluster + "MemberAdd":
		m.removeLearner()
	}
}

func (m *matrix) setAuth(enabled bool) {
	if m.enabled == enabled {
		return
	}
	m.at(0)
	m.caller = root
	m.enabled = enabled
	if enabled {
		m.unary(auth+"AuthEnable", &pb.AuthEnableRequest{}, &pb.AuthEnableResponse{}, nil)
		m.loginAll()
	} else {
		m.unary(auth+"AuthDisable", &pb.AuthDisableRequest{}, &pb.AuthDisableResponse{}, nil)
	}
	m.held = m.compareMembers("enable or disable auth")
}

func (m *matrix) loginAll() {
	m.at(0)
	for _, name := range lasting {
		m.login(name, name)
	}
}

// removeLearner removes the member that was just added on each side. Their ids differ.
func (m *matrix) removeLearner() {
	for _, members := range m.members {
		leader := members[0]
		list := &pb.MemberListResponse{}
		err := leader.conn.Invoke(asRoot(leader), cluster+"MemberList", &pb.MemberListRequest{Linearizable: true}, list)
		for _, member := range list.Members {
			if err == nil && member.IsLearner {
				err = leader.conn.Invoke(asRoot(leader), cluster+"MemberRemove", &pb.MemberRemoveRequest{ID: member.ID}, &pb.MemberRemoveResponse{})
			}
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

// addUsers adds the users that last, with their roles.
func (m *matrix) addUsers() {
	m.at(0)
	in := func(key, end string, kind authpb.Permission_Type) *authpb.Permission {
		return &authpb.Permission{Key: []byte(key), RangeEnd: []byte(end), PermType: kind}
	}
	permissions := map[string]*authpb.Permission{
		reader: in(oneKey, "", authpb.Permission_READ),
		writer: in(prefix, pastAll, authpb.Permission_WRITE),
		owner:  in(prefix, pastAll, authpb.Permission_READWRITE),
	}
	for _, name := range lasting {
		m.unary(auth+"UserAdd", &pb.AuthUserAddRequest{Name: name, Password: name}, &pb.AuthUserAddResponse{}, nil)
		if permission := permissions[name]; permission != nil {
			m.unary(auth+"RoleAdd", &pb.AuthRoleAddRequest{Name: name}, &pb.AuthRoleAddResponse{}, nil)
			m.unary(auth+"RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: name, Perm: permission}, &pb.AuthRoleGrantPermissionResponse{}, nil)
		}
		if name != idle {
			m.unary(auth+"UserGrantRole", &pb.AuthUserGrantRoleRequest{User: name, Role: name}, &pb.AuthUserGrantRoleResponse{}, nil)
		}
	}
}

// prepare creates as root what the requests of the next scene refer to. Some of it may still be there.
func (m *matrix) prepare() {
	m.at(0)
	m.caller = root
	m.scene = scene{number: m.scene.number + 1}
	for _, id := range []int64{m.scene.onOneKey(), m.scene.onInPrefix(), m.scene.onNothing(), m.scene.onRuled()} {
		m.unary(lease+"LeaseGrant", &pb.LeaseGrantRequest{ID: id, TTL: 5000}, &pb.LeaseGrantResponse{}, nil)
	}
	m.unary(kv+"Put", &pb.PutRequest{Key: []byte(oneKey), Lease: m.scene.onOneKey()}, &pb.PutResponse{}, nil)
	m.unary(kv+"Put", &pb.PutRequest{Key: []byte(inPrefix), Lease: m.scene.onInPrefix()}, &pb.PutResponse{}, nil)
	m.unary(auth+"UserAdd", &pb.AuthUserAddRequest{Name: guest, Password: guest}, &pb.AuthUserAddResponse{}, nil)
	m.unary(auth+"RoleAdd", &pb.AuthRoleAddRequest{Name: guest}, &pb.AuthRoleAddResponse{}, nil)
	m.unary(auth+"UserGrantRole", &pb.AuthUserGrantRoleRequest{User: guest, Role: guest}, &pb.AuthUserGrantRoleResponse{}, nil)
	name := fmt.Appendf(nil, "%sruled-%d", prefix, m.scene.number)
	elected := m.unary(election+"Campaign", &v3electionpb.CampaignRequest{Name: name, Lease: m.scene.onRuled()}, &v3electionpb.CampaignResponse{}, nil)
	if elected[0].status != "OK" {
		log.Fatalf("nobody leads the election: %s", elected[0])
	}
	answer := elected[0].messages[0].(*v3electionpb.CampaignResponse)
	m.scene.ruler, m.scene.revision = answer.Leader, answer.Header.Revision
}

func asRoot(member *side) context.Context {
	return metadata.AppendToOutgoingContext(context.Background(), "token", member.tokens[root])
}

// compareMembers returns what all members of both clusters hold. They may need a moment until they hold the same.
func (m *matrix) compareMembers(what string) string {
	everybody := slices.Concat(m.members[0], m.members[1])
	held := make([]string, len(everybody))
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		var wait sync.WaitGroup
		for i, member := range everybody {
			wait.Go(func() { held[i] = heldBy(member) })
		}
		wait.Wait()
		if len(slices.Compact(slices.Clone(held))) == 1 {
			return held[0]
		}
		if time.Now().After(deadline) {
			m.pair.differ(m.sequence, "what the members hold after "+what, strings.Join(held[:len(m.members[0])], "\n           "), strings.Join(held[len(m.members[0]):], "\n           "))
			return held[0]
		}
	}
}

// heldBy describes the users and data of a member. The first request makes it apply everything that was committed.
func heldBy(member *side) string {
	ctx, cancel := context.WithTimeout(asRoot(member), time.Minute)
	defer cancel()
	status, users, hash := &pb.AuthStatusResponse{}, &pb.AuthUserListResponse{}, &pb.HashKVResponse{}
	for _, call := range []struct {
		method            string
		request, response proto.Message
	}{
		{auth + "AuthStatus", &pb.AuthStatusRequest{}, status},
		{auth + "UserList", &pb.AuthUserListRequest{}, users},
		{maintenance + "HashKV", &pb.HashKVRequest{}, hash},
	} {
		if err := member.conn.Invoke(ctx, call.method, call.request, call.response); err != nil {
			return call.method + ": " + describe(err)
		}
	}
	return fmt.Sprintf("auth enabled %v at revision %d, users %v, hash %x of revision %d compacted at %d",
		status.Enabled, status.AuthRevision, users.Users, hash.Hash, hash.HashRevision, hash.CompactRevision)
}

// maskMembers removes what depends on the members' ids, URLs, files and clocks.
func maskMembers(m proto.Message) {
	if holder, ok := m.(interface{ GetHeader() *pb.ResponseHeader }); ok && holder.GetHeader() != nil {
		maskHeader(holder.GetHeader())
	}
	switch got := m.(type) {
	case *pb.RangeStreamResponse:
		maskHeader(got.RangeResponse.GetHeader())
	case *pb.MemberListResponse:
		maskList(got.Members)
	case *pb.MemberAddResponse:
		maskList(got.Members)
		maskList([]*pb.Member{got.Member})
	case *pb.LeaseTimeToLiveResponse:
		got.TTL = min(got.TTL, got.GrantedTTL-600)
	case *pb.LeaseLeasesResponse:
		maskLeases(got)
	case *pb.StatusResponse:
		got.DbSize, got.DbSizeInUse, got.Leader = 0, 0, 0
		got.RaftIndex, got.RaftAppliedIndex, got.RaftTerm = 0, 0, 0
	case *pb.HashResponse:
		got.Hash = 0
	case *pb.SnapshotResponse:
		proto.Reset(got)
	}
}

func maskHeader(h *pb.ResponseHeader) {
	if h != nil {
		h.ClusterId, h.MemberId, h.RaftTerm = 0, 0, 0
	}
}

func maskList(members []*pb.Member) {
	for _, member := range members {
		member.ID, member.PeerURLs, member.ClientURLs = 0, nil, nil
	}
	slices.SortFunc(members, func(a, b *pb.Member) int { return strings.Compare(a.Name, b.Name) })
}

// describeMethod returns the descriptor of a method and an empty response.
func describeMethod(method string) (protoreflect.MethodDescriptor, proto.Message) {
	name := protoreflect.FullName(strings.ReplaceAll(method[1:], "/", "."))
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		log.Fatal(err)
	}
	called := found.(protoreflect.MethodDescriptor)
	response, err := protoregistry.GlobalTypes.FindMessageByName(called.Output().FullName())
	if err != nil {
		log.Fatal(err)
	}
	return called, response.New().Interface()
}

// checkRows makes sure that no method is left out.
func checkRows() {
	known := map[string]bool{}
	for _, row := range rows(scene{ruler: &v3electionpb.LeaderKey{}}) {
		known[row.method] = true
	}
	protoregistry.GlobalFiles.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				method := fmt.Sprintf("/%s/%s", service.FullName(), service.Methods().Get(j).Name())
				if !known[method] {
					log.Fatalf("the matrix has no request for %s", method)
				}
			}
		}
		return true
	})
}
