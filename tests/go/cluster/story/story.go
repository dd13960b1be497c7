// Package story records what was done to a cluster and when, so that each error can be checked: would etcd return it in
// this situation too?
package story

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Trouble is a condition that explains errors.
type Trouble int

const (
	// Away: a member is stopping, stopped, or has not caught up after its start.
	Away Trouble = iota
	// Handover: leadership moves from one member to another at our request.
	Handover
	// Election: the members had no common leader for a while.
	Election
)

// Window is the time span of one trouble.
type Window struct {
	Trouble Trouble
	// Member is the member that is away.
	Member     string
	from, till time.Time
	story      *Story
}

// Failure is a failed call.
type Failure struct {
	Member, What string
	From, Till   time.Time
	Err          error
	// Excuse is set if the request itself explains the error, like a read below a compaction.
	Excuse string
}

// Story is the record of one run.
type Story struct {
	mu       sync.Mutex
	began    time.Time
	windows  []*Window
	failures []Failure
	wrongs   []string
	notes    map[string]int
	// Over is closed when there is no point in continuing.
	Over  chan struct{}
	fatal sync.Once
	// Verbose prints each step.
	Verbose bool
}

func New(verbose bool) *Story {
	notes := map[string]int{spontaneousElections: 0}
	return &Story{began: time.Now(), notes: notes, Over: make(chan struct{}), Verbose: verbose}
}

// Say prints a step of the run with its time.
func (s *Story) Say(format string, args ...any) {
	if s.Verbose {
		fmt.Printf("  %6.2f  %s\n", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
	}
}

// Count adds to a figure in the report.
func (s *Story) Count(name string, by int) {
	s.mu.Lock()
	s.notes[name] += by
	s.mu.Unlock()
}

func (s *Story) Figure(name string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.notes[name]
}

// Wrong records a violation.
func (s *Story) Wrong(format string, args ...any) {
	// Indent all lines after the first, so that `problems.js` recognizes them as part of the same problem.
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n    ")
	s.mu.Lock()
	s.wrongs = append(s.wrongs, text)
	count := len(s.wrongs)
	s.mu.Unlock()
	if count <= 40 {
		fmt.Printf("  %6.2f  WRONG: %s\n", time.Since(s.began).Seconds(), text)
	}
}

// Fatal records a violation after which continuing would only repeat it.
func (s *Story) Fatal(format string, args ...any) {
	s.Wrong(format, args...)
	s.fatal.Do(func() { close(s.Over) })
}

func (s *Story) Wrongs() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.wrongs)
}

// Begin opens a window of trouble.
func (s *Story) Begin(trouble Trouble, member string) *Window {
	w := &Window{Trouble: trouble, Member: member, from: time.Now(), story: s}
	s.mu.Lock()
	s.windows = append(s.windows, w)
	s.mu.Unlock()
	return w
}

// End closes the window, unless it has closed already. `spread` is the time until all members have noticed.
func (w *Window) End(spread time.Duration) {
	w.story.mu.Lock()
	if till := time.Now().Add(spread); w.till.IsZero() || till.Before(w.till) {
		w.till = till
	}
	w.story.mu.Unlock()
}

func (w *Window) covers(from, till time.Time) bool {
	return !till.Before(w.from) && (w.till.IsZero() || !from.After(w.till))
}

// Failed records a failed call. It is judged at the end, when the whole story is known.
func (s *Story) Failed(f Failure) {
	s.mu.Lock()
	s.failures = append(s.failures, f)
	s.mu.Unlock()
}

// Judge prints every failure that the story does not explain, and returns the numbers of those that it does.
func (s *Story) Judge() map[string]int {
	s.mu.Lock()
	failures := s.failures
	s.mu.Unlock()
	explained := map[string]int{}
	for _, f := range failures {
		if f.Excuse != "" {
			explained[f.Excuse]++
			continue
		}
		reason := s.explain(f)
		if reason == "" {
			s.Wrong("%s on %s failed after %s, begun at %.2f: %s", f.What, f.Member, f.Till.Sub(f.From).Round(time.Millisecond), f.From.Sub(s.began).Seconds(), Describe(f.Err))
			continue
		}
		explained[reason]++
	}
	return explained
}

// Errors of a leader change. etcd returns them for requests that were in flight, and for new ones until the next leader
// is known.
var leaderless = []string{
	"etcdserver: leader changed",
	"etcdserver: no leader",
	"etcdserver: request timed out",
	"etcdserver: request timed out, possibly due to previous leader failure",
	"etcdserver: request timed out, possibly due to connection lost",
	"raft proposal dropped",
}

// Before a call for a lease, a member waits a second until it has applied what is committed. A busy machine may need more.
const behind = "etcdserver: request timed out, waiting for the applied index took too long"

// IsLeaderless reports whether a call failed because the leader changed. The request may have succeeded all the same.
func IsLeaderless(err error) bool {
	return err != nil && slices.Contains(leaderless, statusOf(err).Message())
}

func (s *Story) explain(f Failure) string {
	away, leader := s.troubles(f)
	answer := statusOf(f.Err)
	text, code := answer.Message(), answer.Code()
	if leader && IsLeaderless(f.Err) {
		return text
	}
	if text == behind {
		return text
	}
	if !away {
		return ""
	}
	switch {
	case text == "etcdserver: server stopped", text == "etcdserver: request canceled":
		return text
	case code == codes.Unavailable && !strings.HasPrefix(text, "etcdserver:"):
		return "the connection to a stopped member"
	case code == codes.DeadlineExceeded, code == codes.Canceled:
		return "no answer from a stopped member"
	}
	return ""
}

// troubles reports whether the call's member was away and whether leadership was unsettled while the call ran.
func (s *Story) troubles(f Failure) (away, leader bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.windows {
		if !w.covers(f.From, f.Till) {
			continue
		}
		// The stopped member may have been the leader.
		leader = true
		away = away || (w.Trouble == Away && w.Member == f.Member)
	}
	return away, leader
}

func Describe(err error) string {
	if s, ok := status.FromError(err); ok {
		return fmt.Sprintf("%s: %s", s.Code(), s.Message())
	}
	return err.Error()
}

// statusOf recognizes both forms of a deadline: clientv3 returns the context's own error, gRPC's stubs return a status.
func statusOf(err error) *status.Status {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return status.FromContextError(err)
	}
	return status.Convert(err)
}

// Figures returns the counts for the report, sorted by name.
func (s *Story) Figures() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Counts(s.notes)
}

func Counts(counts map[string]int) string {
	var names []string
	for name := range counts {
		names = append(names, name)
	}
	sort.Strings(names)
	var parts []string
	for _, name := range names {
		parts = append(parts, fmt.Sprintf("%d %s", counts[name], name))
	}
	return strings.Join(parts, ", ")
}
