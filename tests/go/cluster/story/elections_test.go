package story

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Proves: a few elections without a cause are counted, and one more fails the run.
func TestSpontaneousElectionsAreBounded(t *testing.T) {
	s := New(false)
	for count := 1; count <= spontaneousMax+1; count++ {
		s.Elected(time.Now(), "m1", "a new term").End(0)
		if got := s.Figure(spontaneousElections); got != count {
			t.Errorf("%d elections are reported as %d", count, got)
		}
		if failed := s.Wrongs() > 0; failed != (count > spontaneousMax) {
			t.Errorf("after %d elections, failed is %v", count, failed)
		}
	}
}

// Proves: only a recent step that concerns the leader counts as the cause of an election.
func TestCausesOfAnElection(t *testing.T) {
	hourAgo := time.Now().Add(-time.Hour)
	for _, c := range []struct {
		name        string
		before      func(s *Story)
		spontaneous int
	}{
		{"a handover", func(s *Story) { s.Begin(Handover, "") }, 0},
		{"the leader is away", func(s *Story) { s.Begin(Away, "m1") }, 0},
		{"a follower is away", func(s *Story) { s.Begin(Away, "m2") }, 1},
		{"an earlier election", func(s *Story) { s.Elected(hourAgo, "m1", "term 2") }, 2},
		{"a handover long ago", func(s *Story) {
			w := s.Begin(Handover, "")
			w.from, w.till = hourAgo, hourAgo.Add(time.Second)
		}, 1},
	} {
		s := New(false)
		c.before(s)
		s.Elected(hourAgo, "m1", "term 3")
		if got := s.Figure(spontaneousElections); got != c.spontaneous {
			t.Errorf("%s: %d spontaneous elections, want %d", c.name, got, c.spontaneous)
		}
	}
}

// Proves: a member that is stopped before any leader was seen counts as the cause of an election.
func TestAnUnknownLeaderMayBeAway(t *testing.T) {
	s := New(false)
	s.Begin(Away, "m2")
	s.Elected(time.Now(), "", "term 3")
	if got := s.Figure(spontaneousElections); got != 0 {
		t.Errorf("%d spontaneous elections", got)
	}
}

// Proves: an election excuses the errors of a leader change close to it, however long the members stay unsettled.
func TestAnElectionExcusesOnlyErrorsCloseToIt(t *testing.T) {
	noLeader := status.Error(codes.Unavailable, "etcdserver: no leader")
	for _, c := range []struct {
		name    string
		end     func(w *Window)
		offset  time.Duration
		err     error
		excused bool
	}{
		{"during it", nil, 0, noLeader, true},
		{"another error during it", nil, 0, status.Error(codes.Internal, "broken"), false},
		{"long before it was noticed", nil, -30 * time.Minute, noLeader, false},
		{"long after, and it never ends", nil, 30 * time.Minute, noLeader, false},
		{"long after, and it ends late", func(w *Window) { w.End(time.Hour) }, 30 * time.Minute, noLeader, false},
		{"soon after its end", func(w *Window) { w.End(-time.Minute) }, 0, noLeader, false},
	} {
		s := New(false)
		before := time.Now()
		window := s.Elected(before.Add(-time.Hour), "m1", "term 3")
		if c.end != nil {
			c.end(window)
		}
		s.Failed(Failure{Member: "m2", What: c.name, From: before.Add(c.offset), Till: time.Now().Add(c.offset), Err: c.err})
		s.Judge()
		if excused := s.Wrongs() == 0; excused != c.excused {
			t.Errorf("%s: excused is %v", c.name, excused)
		}
	}
}
