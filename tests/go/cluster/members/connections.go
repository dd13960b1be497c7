package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// trustedAfter is how long members must have been connected before they accept changes that depend on each other.
const trustedAfter = 5 * time.Second

// live returns the names of all members that run, in order.
func (s *side) live() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for name, m := range s.members {
		if _, known := s.ids[name]; known && m.Running() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// catchUp makes all members apply what was answered before. A member that is behind may refuse what others accept.
func (s *side) catchUp(ctx context.Context) {
	for _, name := range s.live() {
		s.list(ctx, name)
	}
}

// connections returns what a member's metrics say about its connections with others.
func (s *side) connections(at string) string {
	var lines []string
	for _, line := range strings.Split(get(s.member(at).ClientURL()+"/metrics"), "\n") {
		if strings.HasPrefix(line, "etcd_network_active_peers{") || strings.HasPrefix(line, "etcd_network_disconnected_peers_total{") {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func (s *side) isConnected(at, to string) bool {
	active := fmt.Sprintf(`etcd_network_active_peers{Local="%x",Remote="%x"} 1`, s.id(at), s.id(to))
	return strings.Contains(s.connections(at), active)
}

// untilConnected waits until all members have been connected for so long that they trust each other.
func untilConnected(t *twin) {
	t.must("have members that trust each other", func(s *side) error {
		before, since := "", time.Now()
		return until("connections that last", func() bool {
			now, live := "", s.live()
			for _, at := range live {
				now += s.connections(at)
				for _, to := range live {
					if at != to && !s.isConnected(at, to) {
						before = ""
						return false
					}
				}
			}
			if now != before {
				before, since = now, time.Now()
			}
			return time.Since(since) > trustedAfter
		})
	})
}

// stopHard kills a member, and waits until all others have noticed.
func (s *side) stopHard(name string) error {
	s.member(name).Stop(syscall.SIGKILL)
	return until("members that miss "+name, func() bool {
		return !slices.ContainsFunc(s.live(), func(at string) bool { return s.isConnected(at, name) })
	})
}
