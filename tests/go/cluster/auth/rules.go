package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

const (
	root = "root"
	// steady may always read and write the keys below its name, and no others. Its rules never change.
	steady = "steady"
	auth   = "/etcdserverpb.Auth/"
)

var (
	users = []string{"ann", "bob", "cid", "dan"}
	roles = []string{"r1", "r2", "r3"}
	areas = []string{"a/", "b/", "c/"}
)

// rules is what the members should know: who has which role, and what it permits. Whoever judges an answer holds the
// lock for reading, and whoever changes the rules holds it for writing. So every answer has exactly one right outcome.
type rules struct {
	sync.RWMutex
	random    *rand.Rand
	enabled   bool
	roles     map[string][]string
	permits   map[string]map[string]authpb.Permission_Type
	passwords sync.Map
}

func newRules(seed uint64) *rules {
	r := &rules{
		random:  rand.New(rand.NewPCG(seed, 7)),
		roles:   map[string][]string{},
		permits: map[string]map[string]authpb.Permission_Type{steady: {steady + "/": authpb.Permission_READWRITE}},
	}
	for _, role := range roles {
		r.permits[role] = map[string]authpb.Permission_Type{}
	}
	return r
}

func (r *rules) passwordOf(user string) string {
	password, _ := r.passwords.Load(user)
	text, _ := password.(string)
	return text
}

func (r *rules) allow(user, area string, writes bool) bool {
	if !r.enabled || user == root {
		return true
	}
	for _, role := range r.roles[user] {
		kind, ok := r.permits[role][area]
		if ok && (kind == authpb.Permission_READWRITE || writes == (kind == authpb.Permission_WRITE)) {
			return true
		}
	}
	return false
}

// change is a request that root sends, and what it does to the rules.
type change struct {
	method            string
	request, response proto.Message
	apply             func()
}

func (r *rules) addUser(user string) change {
	password := fmt.Sprintf("%s-%d", user, r.random.IntN(1000))
	return change{auth + "UserAdd", &pb.AuthUserAddRequest{Name: user, Password: password}, &pb.AuthUserAddResponse{}, func() {
		r.passwords.Store(user, password)
		r.roles[user] = []string{}
	}}
}

func (r *rules) grantRole(user, role string) change {
	return change{auth + "UserGrantRole", &pb.AuthUserGrantRoleRequest{User: user, Role: role}, &pb.AuthUserGrantRoleResponse{}, func() {
		r.roles[user] = append(r.roles[user], role)
	}}
}

func (r *rules) grantPermission(role, area string, kind authpb.Permission_Type) change {
	permission := &authpb.Permission{Key: []byte(area), RangeEnd: endOf(area), PermType: kind}
	request := &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: permission}
	return change{auth + "RoleGrantPermission", request, &pb.AuthRoleGrantPermissionResponse{}, func() { r.permits[role][area] = kind }}
}

func addRole(role string) change {
	return change{auth + "RoleAdd", &pb.AuthRoleAddRequest{Name: role}, &pb.AuthRoleAddResponse{}, func() {}}
}

func (r *rules) enable() change {
	return change{auth + "AuthEnable", &pb.AuthEnableRequest{}, &pb.AuthEnableResponse{}, func() { r.enabled = true }}
}

func (r *rules) disable() change {
	return change{auth + "AuthDisable", &pb.AuthDisableRequest{}, &pb.AuthDisableResponse{}, func() { r.enabled = false }}
}

func endOf(area string) []byte {
	end := []byte(area)
	end[len(end)-1]++
	return end
}

// next returns a random change that should succeed.
func (r *rules) next() change {
	if !r.enabled {
		return r.enable()
	}
	user, role, area := users[r.random.IntN(len(users))], roles[r.random.IntN(len(roles))], areas[r.random.IntN(len(areas))]
	_, exists := r.roles[user]
	switch n := r.random.IntN(20); {
	case !exists:
		return r.addUser(user)
	case n == 0:
		return r.disable()
	case n == 1:
		return change{auth + "UserDelete", &pb.AuthUserDeleteRequest{Name: user}, &pb.AuthUserDeleteResponse{}, func() { delete(r.roles, user) }}
	case n == 2:
		password := fmt.Sprintf("%s-%d", user, r.random.IntN(1000))
		request := &pb.AuthUserChangePasswordRequest{Name: user, Password: password}
		return change{auth + "UserChangePassword", request, &pb.AuthUserChangePasswordResponse{}, func() { r.passwords.Store(user, password) }}
	case n < 11 && slices.Contains(r.roles[user], role):
		request := &pb.AuthUserRevokeRoleRequest{Name: user, Role: role}
		return change{auth + "UserRevokeRole", request, &pb.AuthUserRevokeRoleResponse{}, func() {
			r.roles[user] = slices.DeleteFunc(r.roles[user], func(held string) bool { return held == role })
		}}
	case n < 11:
		return r.grantRole(user, role)
	case n < 15:
		if _, ok := r.permits[role][area]; ok {
			request := &pb.AuthRoleRevokePermissionRequest{Role: role, Key: []byte(area), RangeEnd: endOf(area)}
			return change{auth + "RoleRevokePermission", request, &pb.AuthRoleRevokePermissionResponse{}, func() { delete(r.permits[role], area) }}
		}
	}
	return r.grantPermission(role, area, authpb.Permission_Type(r.random.IntN(3)))
}
