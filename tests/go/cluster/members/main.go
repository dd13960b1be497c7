// Makes the same membership changes in a cluster of three Go members and in one of three Quorate members, and compares
// every response.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"quorate.dev/tests/cluster/fleet"
)

var verbose = flag.Bool("verbose", false, "print every answer")

func main() {
	flag.Parse()
	t := &twin{verbose: *verbose}
	for i, kind := range []fleet.Kind{fleet.Go, fleet.Quorate} {
		// Requests that are in flight when the leader changes are lost on either side. A long election timeout prevents
		// such changes on a busy machine.
		f := fleet.New("members", string(kind), "--election-timeout=5000")
		defer f.KillAll()
		t.sides[i] = newSide(kind, f)
	}
	began := time.Now()
	play(t)
	for _, s := range t.sides {
		s.fleet.KillAll()
	}
	fmt.Printf("%d requests, %d answered differently, in %.1f s\n", t.asked, t.wrong, time.Since(began).Seconds())
	if t.wrong > 0 {
		os.Exit(1)
	}
}

func play(t *twin) {
	boot(t)
	if t.wrong > 0 {
		return
	}
	describe(t)
	untilConnected(t)
	refusals(t)
	learner(t)
	leaders(t)
	promotion(t)
	strictness(t)
	wrongStarts(t)
	removal(t)
	downgrade(t)
	forced(t)
	tooEarly(t)
}

var first = []string{"m1", "m2", "m3"}

func (s *side) initial(names ...string) string {
	var members []*fleet.Member
	for _, name := range names {
		members = append(members, s.member(name))
	}
	return fleet.InitialCluster(members)
}

func boot(t *twin) {
	t.must("start three members", func(s *side) error {
		initial := s.initial(first...)
		for _, name := range first {
			if err := s.member(name).Start(initial, "new"); err != nil {
				return err
			}
		}
		return until("three members that serve", func() bool { return s.meet(3) })
	})
}

// meet learns the members' ids once `count` of them have published their names.
func (s *side) meet(count int) bool {
	ctx, cancel := fleet.Within(2 * time.Second)
	defer cancel()
	return s.meetWith(ctx, count)
}

func (s *side) meetWith(ctx context.Context, count int) bool {
	started := 0
	for _, m := range s.list(ctx, s.anyone()) {
		if m.Name != "" {
			started++
			s.learn(m.Name, m.ID)
		}
	}
	return started == count
}

// anyone returns a running member.
func (s *side) anyone() string {
	for _, name := range []string{"m1", "m2", "m6"} {
		if s.member(name).Running() {
			return name
		}
	}
	return "m1"
}
