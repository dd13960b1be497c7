package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

const auth = "/etcdserverpb.Auth/"

// authSequence sends the requests of an ordinary sequence as many users, while users, roles and permissions change. It
// begins and ends without any, so a sequence can be repeated alone.
type authSequence struct {
	*sequence
	enabled bool
	granted []*authpb.Permission
}

const (
	root     = "root"
	stranger = "stranger" // sends a token that no server has issued
)

var (
	users     = []string{root, "ann", "bob", "cid", "dörte", ""}
	roles     = []string{root, "reader", "writer", "rôle", "r", ""}
	passwords = []string{"one", "two", ""}
	// bcryptOfOne is a hash of the first password, as a client may send it.
	bcryptOfOne = base64.StdEncoding.EncodeToString([]byte("$2a$04$ehc7.FjBy5iu8LQb36/wOOC3aWm5bweHWBC9kCHzmRgaqKJwH3ky6"))
)

func (a *authSequence) run() {
	a.pair.sequences++
	for _, side := range a.pair.sides {
		side.tokens = map[string]string{stranger: "wrong"}
	}
	a.populate()
	for i := 6 + a.random.Intn(16); i > 0; i-- {
		a.step()
	}
	a.caller = root
	a.login(root, root)
	users, roles := a.compareBooks()
	a.unary(maintenance+"HashKV", &pb.HashKVRequest{}, &pb.HashKVResponse{}, nil)
	a.clear(users, roles)
}

// populate adds root and some users with roles, and enables auth.
func (a *authSequence) populate() {
	a.unary(auth+"UserAdd", &pb.AuthUserAddRequest{Name: root, Password: root}, &pb.AuthUserAddResponse{}, nil)
	a.unary(auth+"UserGrantRole", &pb.AuthUserGrantRoleRequest{User: root, Role: root}, &pb.AuthUserGrantRoleResponse{}, nil)
	permissions := 1
	if a.random.Intn(20) == 0 {
		// From the thirteenth on, Go's sort may change the order of permissions with the same key.
		permissions = 13 + a.random.Intn(20)
	}
	for i := a.random.Intn(4); i > 0; i-- {
		role := a.role()
		a.unary(auth+"RoleAdd", &pb.AuthRoleAddRequest{Name: role}, &pb.AuthRoleAddResponse{}, nil)
		for range permissions {
			a.grantPermission(role)
		}
	}
	for i := a.random.Intn(4); i > 0; i-- {
		user := a.user()
		a.addUser(user)
		a.grantRole(user)
	}
	a.enable()
	a.login(root, root)
}

func (a *authSequence) clear(users, roles []string) {
	if a.enabled {
		a.disable()
	}
	a.caller = ""
	for _, name := range users {
		a.unary(auth+"UserDelete", &pb.AuthUserDeleteRequest{Name: name}, &pb.AuthUserDeleteResponse{}, nil)
	}
	for _, name := range roles {
		a.unary(auth+"RoleDelete", &pb.AuthRoleDeleteRequest{Role: name}, &pb.AuthRoleDeleteResponse{}, nil)
	}
	left := a.unary(lease+"LeaseLeases", &pb.LeaseLeasesRequest{}, &pb.LeaseLeasesResponse{}, maskLeases)
	for _, answer := range left[0].messages {
		for _, each := range answer.(*pb.LeaseLeasesResponse).Leases {
			a.unary(lease+"LeaseRevoke", &pb.LeaseRevokeRequest{ID: each.ID}, &pb.LeaseRevokeResponse{}, nil)
		}
	}
	a.unary(kv+"DeleteRange", &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}, &pb.DeleteRangeResponse{}, nil)
}

func (a *authSequence) step() {
	a.chooseCaller()
	switch n := a.random.Intn(100); {
	case !a.enabled && n < 25:
		a.enable()
	case n < 30:
		a.manage()
	case n < 38:
		a.login(a.user(), a.password())
	case n < 46:
		a.ask()
	case n < 50:
		a.first("/etcdserverpb.Watch/Watch", a.createRequest(), &pb.WatchResponse{}, nil)
	case n < 54:
		a.first(lease+"LeaseKeepAlive", &pb.LeaseKeepAliveRequest{ID: a.lease()}, &pb.LeaseKeepAliveResponse{}, nil)
	default:
		a.sequence.step()
	}
}

// chooseCaller takes root in almost half of all cases, because everybody else is refused so often.
func (a *authSequence) chooseCaller() {
	switch n := a.random.Intn(100); {
	case n < 45:
		a.caller = root
	case n < 50:
		a.caller = ""
	case n < 53:
		a.caller = stranger
	default:
		a.caller = a.user()
	}
	if a.caller == "" || a.caller == stranger || a.random.Intn(6) > 0 && a.isLoggedIn() {
		return
	}
	password := a.password()
	if a.caller == root {
		password = root
	}
	a.login(a.caller, password)
}

// isLoggedIn reports whether the caller has a token that may still be good. A signed one seldom is.
func (a *authSequence) isLoggedIn() bool {
	token := a.pair.sides[0].tokens[a.caller]
	return token != "" && (strings.Count(token, ".") == 1 || a.random.Intn(2) == 0)
}

func (a *authSequence) user() string { return users[a.random.Intn(len(users))] }
func (a *authSequence) role() string { return roles[a.random.Intn(len(roles))] }

// password is usually the first one, so that logins succeed.
func (a *authSequence) password() string {
	if a.random.Intn(60) == 0 {
		return strings.Repeat("p", 72+a.random.Intn(2))
	}
	return passwords[max(0, a.random.Intn(len(passwords)+4)-4)]
}

// login keeps the token of each side. It may send tokens to the side that did not issue them if they are signed.
func (s *sequence) login(name, password string) {
	var tokens []string
	s.unary(auth+"Authenticate", &pb.AuthenticateRequest{Name: name, Password: password}, &pb.AuthenticateResponse{}, func(m proto.Message) {
		got := m.(*pb.AuthenticateResponse)
		tokens = append(tokens, got.Token)
		got.Token = shapeOf(got.Token)
	})
	if len(tokens) != 2 {
		return
	}
	if strings.Count(tokens[0], ".") == 2 && s.random.Intn(2) == 0 {
		tokens[0], tokens[1] = tokens[1], tokens[0]
	}
	for i, side := range s.pair.sides {
		side.tokens[name] = tokens[i]
	}
}

func maskToken(m proto.Message) {
	if got, ok := m.(*pb.AuthenticateResponse); ok {
		got.Token = shapeOf(got.Token)
	}
}

var simpleToken = regexp.MustCompile(`^[a-zA-Z]{16}\.[0-9]+$`)

// shapeOf returns what must be equal in the tokens of both sides.
func shapeOf(token string) string {
	if simpleToken.MatchString(token) {
		return "simple"
	}
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return token
	}
	var header, claims map[string]any
	for i, to := range []*map[string]any{&header, &claims} {
		bytes, _ := base64.RawURLEncoding.DecodeString(parts[i])
		_ = json.Unmarshal(bytes, to)
	}
	delete(claims, "exp")
	return fmt.Sprint(header, claims)
}

func (a *authSequence) enable() {
	got := a.unary(auth+"AuthEnable", &pb.AuthEnableRequest{}, &pb.AuthEnableResponse{}, nil)
	a.enabled = a.enabled || got[0].status == "OK"
}

func (a *authSequence) disable() {
	got := a.unary(auth+"AuthDisable", &pb.AuthDisableRequest{}, &pb.AuthDisableResponse{}, nil)
	a.enabled = a.enabled && got[0].status != "OK"
}

func (a *authSequence) manage() {
	switch n := a.random.Intn(100); {
	case n < 14:
		a.addUser(a.user())
	case n < 20:
		name := a.user()
		a.forgetSigned(name, a.unary(auth+"UserDelete", &pb.AuthUserDeleteRequest{Name: name}, &pb.AuthUserDeleteResponse{}, nil))
	case n < 28:
		a.changePassword()
	case n < 42:
		a.grantRole(a.user())
	case n < 48:
		a.unary(auth+"UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: a.user(), Role: a.role()}, &pb.AuthUserRevokeRoleResponse{}, nil)
	case n < 58:
		a.unary(auth+"RoleAdd", &pb.AuthRoleAddRequest{Name: a.role()}, &pb.AuthRoleAddResponse{}, nil)
	case n < 62:
		a.unary(auth+"RoleDelete", &pb.AuthRoleDeleteRequest{Role: a.role()}, &pb.AuthRoleDeleteResponse{}, nil)
	case n < 84:
		a.grantPermission(a.role())
	case n < 94:
		a.revokePermission()
	case n < 97:
		a.enable()
	default:
		a.disable()
	}
}

// addUser gives root always the same password. Otherwise nobody could manage the servers any more.
func (a *authSequence) addUser(name string) {
	request := &pb.AuthUserAddRequest{Name: name, Password: a.password()}
	if name == root {
		request.Password = root
	} else if a.random.Intn(4) == 0 {
		request.Options = &authpb.UserAddOptions{NoPassword: a.random.Intn(2) == 0}
	}
	if a.random.Intn(10) == 0 {
		request.HashedPassword = bcryptOfOne
	}
	a.unary(auth+"UserAdd", request, &pb.AuthUserAddResponse{}, nil)
}

func (a *authSequence) changePassword() {
	request := &pb.AuthUserChangePasswordRequest{Name: a.user(), Password: a.password()}
	if request.Name == root {
		request.Password = root
	}
	if a.random.Intn(4) == 0 {
		request.HashedPassword = []string{bcryptOfOne, "not base64", "aGFzaA=="}[a.random.Intn(3)]
	}
	if request.Name != root && a.random.Intn(4) == 0 {
		request.Password, request.HashedPassword = "", a.hashOfTool()
	}
	a.forgetSigned(request.Name, a.unary(auth+"UserChangePassword", request, &pb.AuthUserChangePasswordResponse{}, nil))
}

// hashOfTool returns a hash as people's tools produce it: wrapped, padded, or with a final line break.
func (a *authSequence) hashOfTool() string {
	pick := func(texts ...string) string { return texts[a.random.Intn(len(texts))] }
	hash, _ := base64.StdEncoding.DecodeString(bcryptOfOne)
	made := pick("$2a", "$2b", "$2y") + string(hash[3:]) + pick("", "", "\n", "\r\n", " ")
	encoded := base64.StdEncoding.EncodeToString([]byte(made))
	return pick(
		encoded,
		encoded+"\n",
		encoded[:76]+"\n"+encoded[76:]+"\n",
		encoded[:64]+"\r\n"+encoded[64:]+"\r\n",
		encoded[:76]+" "+encoded[76:],
		encoded+"=",
		strings.TrimRight(encoded, "="),
		encoded[:40]+"_"+encoded[41:],
	)
}

// forgetSigned is called after a user was deleted or got a new password. In etcd, signed tokens from before can still
// manage the cluster. Quorate refuses them.
func (a *authSequence) forgetSigned(name string, changed [2]answer) {
	for _, side := range a.pair.sides {
		if changed[0].status == "OK" && strings.Count(side.tokens[name], ".") == 2 {
			delete(side.tokens, name)
		}
	}
}

func (a *authSequence) grantRole(user string) {
	a.unary(auth+"UserGrantRole", &pb.AuthUserGrantRoleRequest{User: user, Role: a.role()}, &pb.AuthUserGrantRoleResponse{}, nil)
}

func (a *authSequence) grantPermission(role string) {
	request := &pb.AuthRoleGrantPermissionRequest{Name: role}
	if a.random.Intn(30) > 0 {
		request.Perm = a.permission()
		a.granted = append(a.granted, request.Perm)
	}
	a.unary(auth+"RoleGrantPermission", request, &pb.AuthRoleGrantPermissionResponse{}, nil)
}

func (a *authSequence) permission() *authpb.Permission {
	if len(a.granted) > 0 && a.random.Intn(4) == 0 {
		again := proto.Clone(a.granted[a.random.Intn(len(a.granted))]).(*authpb.Permission)
		again.PermType = authpb.Permission_Type(a.random.Intn(3))
		return again
	}
	granted := &authpb.Permission{PermType: authpb.Permission_Type(a.random.Intn(3)), Key: a.key()}
	granted.RangeEnd = a.end(granted.Key)
	switch a.random.Intn(12) {
	case 0:
		granted.PermType = 7
	case 1:
		granted.Key, granted.RangeEnd = []byte("lock/"), []byte("lock0")
	case 2:
		granted.Key, granted.RangeEnd = []byte("election/"), []byte("election0")
	case 3:
		granted.Key, granted.RangeEnd = []byte{0}, []byte{0}
	}
	return granted
}

func (a *authSequence) revokePermission() {
	revoked := a.permission()
	if len(a.granted) > 0 && a.random.Intn(5) > 0 {
		revoked = a.granted[a.random.Intn(len(a.granted))]
	}
	request := &pb.AuthRoleRevokePermissionRequest{Role: a.role(), Key: revoked.Key, RangeEnd: revoked.RangeEnd}
	a.unary(auth+"RoleRevokePermission", request, &pb.AuthRoleRevokePermissionResponse{}, nil)
}

func (a *authSequence) ask() {
	switch a.random.Intn(5) {
	case 0:
		a.unary(auth+"AuthStatus", &pb.AuthStatusRequest{}, &pb.AuthStatusResponse{}, nil)
	case 1:
		a.unary(auth+"UserList", &pb.AuthUserListRequest{}, &pb.AuthUserListResponse{}, nil)
	case 2:
		a.unary(auth+"RoleList", &pb.AuthRoleListRequest{}, &pb.AuthRoleListResponse{}, nil)
	case 3:
		a.unary(auth+"UserGet", &pb.AuthUserGetRequest{Name: a.user()}, &pb.AuthUserGetResponse{}, nil)
	case 4:
		a.unary(auth+"RoleGet", &pb.AuthRoleGetRequest{Role: a.role()}, &pb.AuthRoleGetResponse{}, nil)
	}
}

// compareBooks compares all users, roles and permissions, and returns the names.
func (a *authSequence) compareBooks() (users, roles []string) {
	a.unary(auth+"AuthStatus", &pb.AuthStatusRequest{}, &pb.AuthStatusResponse{}, nil)
	a.unary(auth+"UserList", &pb.AuthUserListRequest{}, &pb.AuthUserListResponse{}, func(m proto.Message) {
		users = m.(*pb.AuthUserListResponse).Users
	})
	a.unary(auth+"RoleList", &pb.AuthRoleListRequest{}, &pb.AuthRoleListResponse{}, func(m proto.Message) {
		roles = m.(*pb.AuthRoleListResponse).Roles
	})
	for _, name := range users {
		a.unary(auth+"UserGet", &pb.AuthUserGetRequest{Name: name}, &pb.AuthUserGetResponse{}, nil)
	}
	for _, name := range roles {
		a.unary(auth+"RoleGet", &pb.AuthRoleGetRequest{Role: name}, &pb.AuthRoleGetResponse{}, nil)
	}
	return users, roles
}
