package cluster

import (
	"fmt"
	"time"

	"quorate.dev/tests/cluster/story"
)

// watchLeaders records when the members had no common leader. Most of these times are caused by the test itself.
//
// Such a time begins with the last look at which all members agreed, and ends with the next one. So it covers every error
// that it causes, however late this program notices.
func (c *Cluster) watchLeaders() {
	var term uint64
	var unsettled *story.Window
	for settled := time.Now(); ; {
		select {
		case <-c.ending:
			return
		case <-time.After(100 * time.Millisecond):
		}
		began := time.Now()
		newest, agree, all := c.look()
		if unsettled == nil && (!agree || term != 0 && newest > term) {
			unsettled = c.Story.Elected(settled, fmt.Sprintf("term %d", newest))
		} else if agree && all && newest <= term {
			settled = began
			if unsettled != nil {
				unsettled.End(0)
				unsettled = nil
			}
		}
		term = max(term, newest)
		c.looked.Store(began.UnixNano())
	}
}

// look returns the newest term, whether all members that answer have the same leader, and whether all answer.
func (c *Cluster) look() (newest uint64, agree, all bool) {
	leaders := map[uint64]bool{}
	all = true
	for _, node := range c.Here(nil) {
		status, err := node.Status(500 * time.Millisecond)
		if err != nil {
			all = false
			continue
		}
		leaders[status.Leader] = true
		newest = max(newest, status.RaftTerm)
	}
	return newest, len(leaders) <= 1 && !leaders[0], all
}

// awaitLook waits until watchLeaders knows everything that has happened so far.
func (c *Cluster) awaitLook() {
	for now := time.Now().UnixNano(); c.looked.Load() < now; {
		time.Sleep(20 * time.Millisecond)
	}
}
