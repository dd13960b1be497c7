package story

import (
	"fmt"
	"slices"
	"time"
)

const (
	// spontaneousMax is the number of elections in a run that may happen without a cause in the story. A stall of the
	// machine can cause one. More than a few mean that the cluster cannot keep a leader.
	spontaneousMax = 2
	// electionReach limits how long before and after it was noticed an election explains errors. A round of voting takes
	// at most two election timeouts, which is 6 s in these suites.
	electionReach = 10 * time.Second

	spontaneousElections = "spontaneous elections"
)

// Elected opens a window for one round of voting that has begun since `from`, while the member `leader` was the last known
// leader. The election is spontaneous unless a step of the story explains it. Too many of those fail the run.
func (s *Story) Elected(from time.Time, leader, what string) *Window {
	now := time.Now()
	if earliest := now.Add(-electionReach); from.Before(earliest) {
		from = earliest
	}
	window := &Window{Trouble: Election, from: from, till: now.Add(electionReach), story: s}
	s.mu.Lock()
	caused := slices.ContainsFunc(s.windows, func(w *Window) bool { return w.unseats(leader) && w.covers(from, now) })
	s.windows = append(s.windows, window)
	if !caused {
		s.notes[spontaneousElections]++
	}
	count := s.notes[spontaneousElections]
	s.mu.Unlock()
	if caused {
		return window
	}
	fmt.Printf("  %6.2f  a spontaneous election: %s, last leader %q\n", now.Sub(s.began).Seconds(), what, leader)
	if count > spontaneousMax {
		s.Wrong("%d spontaneous elections, but at most %d are allowed", count, spontaneousMax)
	}
	return window
}

// unseats reports whether this trouble is a reason for the leader to lose its role. A follower that is away is none, and
// neither is an earlier election. While no leader is known yet, any member that is away may have led.
func (w *Window) unseats(leader string) bool {
	return w.Trouble == Handover || w.Trouble == Away && (w.Member == leader || leader == "")
}
