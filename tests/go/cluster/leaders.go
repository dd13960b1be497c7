package cluster

import (
	"cmp"
	"fmt"
	"time"

	"quorate.dev/tests/cluster/story"
)

// watchLeaders records when the members had no common leader. Most of these times are caused by the test itself.
//
// Such a time begins with the last look at which all members agreed, and ends with the next one. Each further term within
// it is an election of its own, so that members which keep deposing each other do not count as one election.
func (c *Cluster) watchLeaders() {
	// electing is the term that the open election is expected to reach.
	var term, electing uint64
	var leader string
	names := map[uint64]string{}
	var unsettled *story.Window
	for since := time.Now(); ; {
		select {
		case <-c.ending:
			return
		case <-time.After(100 * time.Millisecond):
		}
		began := time.Now()
		seen := c.look(names)
		if unsettled != nil && seen.term > electing {
			unsettled.End(0)
			unsettled, since = nil, time.Unix(0, c.looked.Load())
		}
		if unsettled == nil && (!seen.agree || term != 0 && seen.term > term) {
			electing = max(seen.term, term+1)
			unsettled = c.Story.Elected(since, leader, fmt.Sprintf("term %d", seen.term))
		} else if seen.agree && seen.all && seen.term <= term {
			since = began
			if unsettled != nil {
				unsettled.End(0)
				unsettled = nil
			}
		}
		term = max(term, seen.term)
		leader = cmp.Or(seen.leader, leader)
		c.looked.Store(began.UnixNano())
	}
}

// leadership is what the members say about their leader.
type leadership struct {
	// term is the newest one.
	term uint64
	// agree: all members that answer have the same leader. all: every member answers.
	agree, all bool
	// leader is the name of the leader that they agree on, if it is known.
	leader string
}

// look asks every member that is not away. It adds their names to `names`, because the leader may be away next time.
func (c *Cluster) look(names map[uint64]string) leadership {
	seen := leadership{all: true}
	leaders := map[uint64]bool{}
	var leader uint64
	for _, node := range c.Here(nil) {
		status, err := node.Status(500 * time.Millisecond)
		if err != nil {
			seen.all = false
			continue
		}
		names[status.Header.MemberId] = node.Target.Name
		leader = status.Leader
		leaders[leader] = true
		seen.term = max(seen.term, status.RaftTerm)
	}
	seen.agree = len(leaders) <= 1 && !leaders[0]
	if seen.agree {
		seen.leader = names[leader]
	}
	return seen
}

// awaitLook waits until watchLeaders knows everything that has happened so far.
func (c *Cluster) awaitLook() {
	for now := time.Now().UnixNano(); c.looked.Load() < now; {
		time.Sleep(20 * time.Millisecond)
	}
}
