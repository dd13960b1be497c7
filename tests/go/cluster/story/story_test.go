package story

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Proves: a call that gets no response because its member was stopped is explained, in both forms in which clients
// report a deadline.
func TestNoAnswerFromAStoppedMember(t *testing.T) {
	s := New(false)
	from := time.Now()
	s.Begin(Away, "m3").End(0)
	for _, c := range []struct {
		member  string
		err     error
		unknown bool
	}{
		{"m3", context.DeadlineExceeded, false},
		{"m3", status.Error(codes.DeadlineExceeded, "context deadline exceeded"), false},
		{"m1", context.DeadlineExceeded, true},
		{"m1", status.Error(codes.DeadlineExceeded, "context deadline exceeded"), true},
	} {
		reason := s.explain(Failure{Member: c.member, What: "LeaseKeepAlive", From: from, Till: time.Now().Add(time.Second), Err: c.err})
		if (reason == "") != c.unknown {
			t.Errorf("%T on %s is explained by %q", c.err, c.member, reason)
		}
	}
}
