package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// The fields of a WatchResponse.
const (
	watchIDField  = 2
	createdField  = 3
	canceledField = 4
	eventsField   = 11
)

// A watchStream carries watchers of one prefix, and checks what they get. If it ends, its watchers resume on a new one.
type watchStream struct {
	client *client
	prefix string
	prevKv bool
	ledger *ledger
	// meter counts the errors.
	meter *meter
	// onEvents gets each response, and when its oldest write was sent. The other callbacks are optional.
	onEvents   func(response []transaction, sent time.Duration)
	onEvent    func(key []byte)
	onProgress func(revision int64)

	// isRefused is set while the server has no room for the stream or its watcher.
	isRefused atomic.Bool

	mutex    sync.Mutex
	call     *call
	watchers map[int64]*watcher
	// lastID begins at -1 where the stream may go through etcd's proxy, which numbers all watchers itself, from 0.
	lastID   int64
	response []transaction
}

type watcher struct {
	*position
	from    int64
	created chan bool
}

// watch creates a watcher, and returns its ID once the member has confirmed it.
func (s *watchStream) watch(from int64) int64 {
	added := &watcher{s.ledger.addWatcher(), from, make(chan bool, 1)}
	id := s.add(added)
	<-added.created
	return id
}

func (s *watchStream) add(added *watcher) int64 {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.lastID++
	id := s.lastID
	if s.watchers == nil {
		s.watchers = map[int64]*watcher{id: added}
		s.open()
	} else {
		s.watchers[id] = added
		s.create(id)
	}
	return id
}

func (s *watchStream) cancel(id int64) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	delete(s.watchers, id)
	s.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}})
}

func (s *watchStream) requestProgress() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
}

func (s *watchStream) open() {
	var err error
	if s.call, err = s.client.open(pb.Watch_Watch_FullMethodName, s.receive, s.reopen); err != nil {
		s.reopen(err)
	}
	for id := range s.watchers {
		s.create(id)
	}
}

func (s *watchStream) fail(err error) {
	// A server that has too many connections closes each new one.
	s.isRefused.Store(strings.Contains(err.Error(), "too many watchers") || err.Error() == errClosed.Error())
	s.meter.fail(err)
}

func (s *watchStream) reopen(err error) {
	s.fail(cmp.Or(err, errors.New("a watch stream ended")))
	time.AfterFunc(200*time.Millisecond, func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.open()
	})
}

func (s *watchStream) create(id int64) {
	w := s.watchers[id]
	from := max(w.from, s.ledger.reached(w.position)+1)
	request := &pb.WatchCreateRequest{WatchId: id, Key: []byte(s.prefix), RangeEnd: endOf(s.prefix), StartRevision: from, PrevKv: s.prevKv}
	s.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}})
}

func (s *watchStream) send(request *pb.WatchRequest) {
	if s.call != nil {
		s.call.send(request, false)
	}
}

func (s *watchStream) receive(message []byte) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	var head [canceledField + 1]int64
	s.response = s.response[:0]
	for id, value := range fieldsOf(message) {
		if id == eventsField {
			s.addEvent(fieldOf(value.bytes, 2).bytes)
		} else if id < len(head) {
			head[id] = value.number
		}
	}
	w := s.watchers[head[watchIDField]]
	switch {
	case head[watchIDField] == -1 && head[createdField] == 0:
		for _, each := range s.watchers {
			s.ledger.notify(each.position, revisionOf(message))
		}
		if s.onProgress != nil {
			s.onProgress(revisionOf(message))
		}
	case head[canceledField] != 0 && (w != nil || head[createdField] != 0):
		s.fail(errors.New("a watch was canceled: " + string(fieldOf(message, 6).bytes)))
	case w == nil:
	case head[createdField] != 0:
		s.isRefused.Store(false)
		select {
		case w.created <- true:
		default:
		}
	case len(s.response) > 0:
		s.onEvents(s.response, s.ledger.deliver(w.position, s.response))
	}
}

func (s *watchStream) addEvent(keyValue []byte) {
	var key, value []byte
	var revision int64
	for id, each := range fieldsOf(keyValue) {
		switch id {
		case 1:
			key = each.bytes
		case 3:
			revision = each.number
		case 5:
			value = each.bytes
		}
	}
	if len(s.response) == 0 || s.response[len(s.response)-1].revision != revision {
		s.response = append(s.response, transaction{revision: revision})
	}
	last := &s.response[len(s.response)-1]
	last.add(key, value)
	if len(value) > 0 {
		last.sent = time.Duration(binary.BigEndian.Uint64(value))
	}
	if s.onEvent != nil {
		s.onEvent(key)
	}
}

// awaitEvents waits until the ledger's watchers have caught up after the window. Until then, each counts as waiting.
func awaitEvents(l *ledger, m *meter, during window) {
	sleepUntil(during.to)
	events, _ := l.backlog()
	m.offer(events * len(l.watchers))
	for {
		_, missing := l.backlog()
		m.await(missing)
		if len(missing) == 0 {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func eventsIn(response []transaction) (events int) {
	for _, each := range response {
		events += each.events
	}
	return events
}
