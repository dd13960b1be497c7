package main

import (
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"quorate.dev/tests/cluster/fleet"
)

// logins holds the last token of each user. Whichever member has issued it, it is sent to all.
type logins struct {
	mu     sync.Mutex
	tokens map[string]string
}

func (l *logins) tokenOf(user string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tokens[user]
}

func (l *logins) set(user, token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tokens == nil {
		l.tokens = map[string]string{}
	}
	l.tokens[user] = token
}

// call sends a request as a user, or as nobody. It logs in when that is necessary, and retries while the cluster elects a
// leader. The error is the final word of the member.
func (c *cluster) call(m *fleet.Member, user, method string, request, response proto.Message) error {
	unanswered := false
	for end := time.Now().Add(timeout); ; time.Sleep(5 * time.Millisecond) {
		err := c.callOnce(m, c.logins.tokenOf(user), method, request, response)
		if err == nil || unanswered && says(err, made...) {
			return nil
		}
		if time.Now().After(end) {
			return err
		}
		unanswered = unanswered || isTransient(err)
		switch {
		case user != "" && needsLogin(err):
			if err := c.login(m, user); err != nil && !isTransient(err) {
				return err
			}
		case !isTransient(err):
			return err
		}
	}
}

func (c *cluster) callOnce(m *fleet.Member, token, method string, request, response proto.Message) error {
	ctx, cancel := fleet.Within(callTimeout)
	defer cancel()
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", token)
	}
	proto.Reset(response)
	return c.connTo(m).Invoke(ctx, method, request, response)
}

func (c *cluster) connTo(m *fleet.Member) *grpc.ClientConn {
	conn, _ := c.conns.Load(m)
	return conn.(*grpc.ClientConn)
}

func (c *cluster) login(m *fleet.Member, user string) error {
	answer := &pb.AuthenticateResponse{}
	request := &pb.AuthenticateRequest{Name: user, Password: c.rules.passwordOf(user)}
	err := c.callOnce(m, "", "/etcdserverpb.Auth/Authenticate", request, answer)
	if says(err, "authentication is not enabled") {
		err = nil // This member has already applied what the other one has not.
	}
	c.logins.set(user, answer.Token)
	return err
}

// needsLogin reports whether a new token may help: the old one has ended, or permissions have changed on the way.
func needsLogin(err error) bool {
	return says(err, "invalid auth token", "revision of auth store is old", "user name is empty")
}

// made holds the errors of changes that have already been made. They are right if the first answer was lost.
var made = []string{
	"user name already exists", "user name not found", "role name already exists", "role is not granted to the user",
	"permission is not granted to the role", "Peer URLs already exists", "member not found",
}

func isTransient(err error) bool {
	return status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded || says(err, "leader changed", "timed out", "raft proposal dropped")
}

// isRefusal reports whether the user lacks a permission, or is nobody that the cluster knows.
func isRefusal(err error) bool {
	return says(err, "permission denied", "user name is empty", "authentication failed, invalid user ID or password")
}

func says(err error, texts ...string) bool {
	message := status.Convert(err).Message()
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(message, text) })
}
