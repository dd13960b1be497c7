package main

import (
	"strings"
	"testing"
)

// Proves: the ledger accepts correct deliveries, and names each way in which one can be wrong.
func TestLedger(t *testing.T) {
	// A step is a revision with one event. A negative one is a progress notification, and 40 is revision 4 with two events.
	for wanted, watchers := range map[string][][]int64{
		"":                                 {{2, -3, 4, 6, -9}, {2, 4}, {}},
		"got revision 4 after 4":           {{2, 4, 4}},
		"got revision 4 after 6":           {{2, 6, 4}},
		"got revision 4 after progress":    {{2, -4, 4}},
		"progress to 3 after revision 4":   {{2, 4, -3}},
		"progress to 7 without revision 6": {{2, 4, 6}, {2, 4, -7}},
		"revision 6 followed 2":            {{2, 4, 6}, {2, 6}},
		"no watcher got revision 4":        {{2, 6}, {2, 6}},
		"different events for revision 4":  {{2, 4}, {2, 40}},
		"revision 4 had 2 events":          {{2, 40}},
	} {
		l := newLedger()
		for _, revision := range []int64{2, 4, 6} {
			l.acknowledge(revision, write{events: 1})
		}
		for _, steps := range watchers {
			watcher := l.addWatcher()
			for _, step := range steps {
				switch {
				case step < 0:
					l.notify(watcher, -step)
				case step == 40:
					l.deliver(watcher, []transaction{{revision: 4, events: 2}})
				default:
					l.deliver(watcher, []transaction{{revision: step, events: 1}})
				}
			}
		}
		if got := strings.Join(l.finish(), "; "); !strings.Contains(got, wanted) || (wanted == "") != (got == "") {
			t.Errorf("wanted %q, got %q", wanted, got)
		}
	}
}
