// Package report collects the problems and the counts of a run.
package report

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

const problemsPrinted = 40

// Report may be used concurrently.
type Report struct {
	mu       sync.Mutex
	began    time.Time
	verbose  bool
	problems []string
	counts   map[string]int
}

func New(verbose bool) *Report {
	return &Report{began: time.Now(), verbose: verbose, counts: map[string]int{}}
}

// Say prints a step of a verbose run with its time.
func (r *Report) Say(format string, args ...any) {
	if r.verbose {
		fmt.Printf("  %6.2f  %s\n", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
	}
}

func (r *Report) Count(name string, by int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[name] += by
}

// Wrong records a problem, and prints the first ones.
func (r *Report) Wrong(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	text := fmt.Sprintf(format, args...)
	if r.problems = append(r.problems, text); len(r.problems) <= problemsPrinted {
		fmt.Printf("  %6.2f  WRONG: %s\n", time.Since(r.began).Seconds(), strings.ReplaceAll(text, "\n", "\n    "))
	}
}

// Take returns the problems and the counts since the last call.
func (r *Report) Take() ([]string, map[string]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	problems, counts := r.problems, r.counts
	r.problems, r.counts = nil, map[string]int{}
	return problems, counts
}
