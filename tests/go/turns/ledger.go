package main

import (
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"
)

const violationsShown = 5

// A ledger checks that the watchers of one prefix get each event once and in order, and that progress is true.
//
// Each watcher must see the same revisions with the same events as the first one that got them. What all of them miss
// or repeat shows at the end, against the writes that were acknowledged.
type ledger struct {
	mutex        sync.Mutex
	seen         map[int64]*transaction
	acknowledged map[int64]write
	watchers     []*position
	violations   []string
}

// A transaction is the events of one revision.
type transaction struct {
	revision, previous int64
	events             int
	digest             uint64
	// sent is when its write was sent, or else when the first watcher got it.
	sent time.Duration
}

type write struct {
	events int
	sent   time.Duration
}

// A position says how far a watcher has got.
type position struct {
	// last is the revision of its newest event, and progress that of its newest progress notification.
	last, progress int64
}

var (
	ledgers []*ledger
	keySeed = maphash.MakeSeed()
)

func newLedger() *ledger {
	l := &ledger{seen: map[int64]*transaction{}, acknowledged: map[int64]write{}}
	ledgers = append(ledgers, l)
	return l
}

func (l *ledger) addWatcher() *position {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.watchers = append(l.watchers, &position{})
	return l.watchers[len(l.watchers)-1]
}

// acknowledge notes a write that has succeeded. Without a ledger, nobody watches it.
func (l *ledger) acknowledge(revision int64, done write) {
	if l == nil || done.events == 0 {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.acknowledged[revision] = done
}

func (t *transaction) add(key, value []byte) {
	t.events++
	t.digest = t.digest*31 + maphash.Bytes(keySeed, key) + uint64(len(value))
}

// deliver checks the transactions of one response, and returns when the oldest was sent.
func (l *ledger) deliver(watcher *position, response []transaction) (oldest time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for i, got := range response {
		got.previous = watcher.last
		first := l.seen[got.revision]
		if first == nil {
			first = new(got)
			if first.sent == 0 {
				first.sent = now()
			}
			l.seen[got.revision] = first
		}
		switch {
		case got.revision <= watcher.last:
			l.violate("a watcher got revision %d after %d", got.revision, watcher.last)
		case got.revision <= watcher.progress:
			l.violate("a watcher got revision %d after progress to %d", got.revision, watcher.progress)
		case got.previous != first.previous:
			l.violate("revision %d followed %d for one watcher, and %d for another", got.revision, got.previous, first.previous)
		case got.events != first.events || got.digest != first.digest:
			l.violate("two watchers got different events for revision %d", got.revision)
		}
		watcher.last = got.revision
		if i == 0 {
			oldest = first.sent
		}
	}
	return oldest
}

func (l *ledger) notify(watcher *position, revision int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if revision < watcher.last {
		l.violate("a watcher got progress to %d after revision %d", revision, watcher.last)
	}
	watcher.progress = max(watcher.progress, revision)
}

func (l *ledger) reached(watcher *position) int64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return max(watcher.last, watcher.progress)
}

func (l *ledger) violate(format string, values ...any) {
	if len(l.violations) < violationsShown {
		l.violations = append(l.violations, fmt.Sprintf(format, values...))
	}
}

// backlog returns the events that each watcher is owed in all, and when each watcher's next missing write was sent.
func (l *ledger) backlog() (events int, missing []time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	known := maps.Clone(l.acknowledged)
	for revision, t := range l.seen {
		known[revision] = write{t.events, t.sent}
	}
	for _, each := range known {
		events += each.events
	}
	revisions := slices.Sorted(maps.Keys(known))
	for _, watcher := range l.watchers {
		if next, _ := slices.BinarySearch(revisions, watcher.last+1); next < len(revisions) {
			missing = append(missing, known[revisions[next]].sent)
		}
	}
	return events, missing
}

// finish compares the events with the acknowledged writes, and returns all violations.
func (l *ledger) finish() []string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	revisions := slices.Sorted(maps.Keys(l.acknowledged))
	var newest int64
	for _, watcher := range l.watchers {
		newest = max(newest, watcher.last)
		if next, _ := slices.BinarySearch(revisions, watcher.last+1); next < len(revisions) && revisions[next] <= watcher.progress {
			l.violate("a watcher got progress to %d without revision %d", watcher.progress, revisions[next])
		}
	}
	for _, revision := range revisions {
		got, wanted := l.seen[revision], l.acknowledged[revision].events
		if got == nil && revision < newest {
			l.violate("no watcher got revision %d", revision)
		} else if got != nil && got.events != wanted {
			l.violate("revision %d had %d events instead of %d", revision, got.events, wanted)
		}
	}
	return l.violations
}

func finishLedgers() []string {
	all := []string{}
	for _, l := range ledgers {
		all = append(all, l.finish()...)
	}
	return all
}
