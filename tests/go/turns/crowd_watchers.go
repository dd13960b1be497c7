package main

import (
	"slices"
	"time"
)

const watchTimeout = 10 * time.Second

// A subscriber is a watcher with a stream of its own.
type subscriber struct {
	stream *watchStream
	*watcher
}

func (c *crowd) newSubscriber(n int, prefix string, l *ledger, from int64) subscriber {
	stream := &watchStream{client: c.clients[n%len(c.clients)], prefix: prefix, ledger: l, meter: c.meter, lastID: -1}
	stream.onEvents = func(_ []transaction, sent time.Duration) {
		c.meter.record(0, sent)
		c.noteProgress()
	}
	return subscriber{stream, &watcher{l.addWatcher(), from, make(chan bool, 1)}}
}

func (c *crowd) subscribe(s subscriber) {
	if c.IsJson {
		go s.stream.watchJSON(s.watcher)
	} else {
		s.stream.add(s.watcher)
	}
}

// prepareWatchers spreads the watchers over the groups, to which the puts of other crowds write.
func (c *crowd) prepareWatchers(from int64) {
	c.connect()
	all := make([]subscriber, c.Callers)
	deadline := now() + watchTimeout
	inParallel(c.Callers, 64, func(n int) {
		s := c.newSubscriber(n, groupPrefix(n), groups[n%len(groups)], from)
		c.subscribe(s)
		select {
		case <-s.created:
			all[n] = s
		case <-time.After(max(time.Second, deadline-now())):
		}
	})
	all = slices.DeleteFunc(all, func(s subscriber) bool { return s.stream == nil })
	c.rejected += c.Callers - len(all)
	c.begin = func() {}
	c.awaitSubscribers(all)
}

func (c *crowd) prepareReplays(history *ledger, from int64) {
	c.connect()
	all := make([]subscriber, c.Callers)
	for n := range all {
		all[n] = c.newSubscriber(n, c.prefix, history, from)
	}
	c.begin = func() {
		for _, s := range all {
			go c.subscribe(s)
		}
	}
	c.awaitSubscribers(all)
}

func (c *crowd) awaitSubscribers(all []subscriber) {
	c.meter.offer(len(all))
	c.subscribers = all
	c.unended = func() (behind int) {
		newest := map[*ledger]int64{}
		for _, s := range all {
			l := s.stream.ledger
			if _, isKnown := newest[l]; !isKnown {
				newest[l] = l.newestAcknowledged()
			}
			if l.reached(s.position) < newest[l] && !s.stream.isRefused.Load() {
				behind++
			}
		}
		return behind
	}
}

func (l *ledger) newestAcknowledged() (newest int64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for revision := range l.acknowledged {
		newest = max(newest, revision)
	}
	return newest
}
