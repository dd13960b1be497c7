package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"sort"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// watching is one watch stream on each side. The events of each watcher must be equal in content and order. How they are
// grouped into responses, and how watchers interleave, depends on timing and is not compared.
type watching struct {
	s       *sequence
	streams [2]*watchStream
	cancel  context.CancelFunc
	created int // watchers that were asked for, apart from fences
	fences  int
	differ  bool // a difference was already reported
}

type watchStream struct {
	grpc.ClientStream
	mutex   sync.Mutex
	lines   map[int64][]string // by watch id
	count   int                // of all lines
	created int                // watchers
	fences  int                // fences that were created
	fenced  int64              // the last revision that a fence has seen
}

// fenceID is the watch id of fences. No other watcher has it.
const fenceID = 1000

func (s *sequence) startWatching() *watching {
	ctx, cancel := context.WithCancel(context.Background())
	w := &watching{s: s, cancel: cancel}
	for i, side := range s.pair.sides {
		stream, err := side.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/etcdserverpb.Watch/Watch")
		if err != nil {
			log.Fatal(err)
		}
		w.streams[i] = &watchStream{ClientStream: stream, lines: map[int64][]string{}}
		go w.streams[i].read()
	}
	for i := 1 + s.random.Intn(5); i > 0; i-- {
		w.request(s.createRequest)
	}
	return w
}

func (s *sequence) createRequest() *pb.WatchRequest {
	create := &pb.WatchCreateRequest{Key: s.key(), PrevKv: s.random.Intn(2) == 0, Fragment: s.random.Intn(3) == 0}
	create.RangeEnd = s.end(create.Key)
	if s.random.Intn(2) == 0 {
		create.StartRevision = s.anyRevision()
		if create.StartRevision > s.revision { // a watcher of a future revision would wait forever
			create.StartRevision = s.revision + 1
		}
		if *proxied != "" && create.StartRevision > 0 {
			create.StartRevision = max(create.StartRevision, s.pair.compacted)
		}
	}
	if s.random.Intn(4) == 0 {
		create.Filters = append(create.Filters, pb.WatchCreateRequest_FilterType(s.random.Intn(2)))
	}
	if s.random.Intn(8) == 0 {
		create.WatchId = int64(s.random.Intn(6))
	}
	if *judged != "" { // etcd's proxy ignores the first two, and without fences a compaction could remove a previous value
		create.WatchId, create.Fragment, create.PrevKv = 0, false, false
	}
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
}

func (s *sequence) watchRequest() *pb.WatchRequest {
	kind := s.random.Intn(3)
	if *judged != "" && kind == 1 { // without fences, a cancel could overtake events
		kind = 0
	}
	switch kind {
	case 0:
		return s.createRequest()
	case 1:
		cancel := &pb.WatchCancelRequest{WatchId: int64(s.random.Intn(6))}
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: cancel}}
	default:
		return &pb.WatchRequest{}
	}
}

func (w *watching) request(draw func() *pb.WatchRequest) {
	w.fence() // a cancel must come after the same events on both sides
	r := draw()
	if *verbose {
		fmt.Println(w.s.seed, "watch", show(r))
	}
	w.s.pair.requests++
	if r.GetCreateRequest() != nil {
		w.created++
	}
	w.send(r)
	w.fence() // the response contains the revision, and a compaction could overtake a watcher of older events
}

func (w *watching) send(r *pb.WatchRequest) {
	for _, stream := range w.streams {
		if err := stream.SendMsg(r); err != nil && err != io.EOF {
			log.Fatal(err)
		}
	}
}

// fence waits until both sides have responded to all requests and have sent all events up to now, and compares them.
//
// It creates one more watcher and puts its key. A server handles the requests of a stream in their order. The watchers
// of a stream also get their events in the order of the revisions, unless they still read older ones.
//
// Etcd's proxy neither keeps that order nor the id of a fence. Beside it, all watchers have been created and have caught up.
func (w *watching) fence() {
	if *judged != "" {
		w.await("a response", func(stream *watchStream) bool { return stream.created == w.created })
		w.s.pair.await(behind, func(_ int, count float64) bool { return count == 0 })
		w.compare()
		return
	}
	key := []byte("fence")
	create := &pb.WatchCreateRequest{Key: key, WatchId: fenceID}
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	w.fences++
	w.await("a fence", func(stream *watchStream) bool { return stream.fences == w.fences })
	w.s.pair.await(behind, func(_ int, count float64) bool { return count == 0 })
	for _, side := range w.s.pair.sides {
		response := &pb.PutResponse{}
		if err := side.conn.Invoke(context.Background(), kv+"Put", &pb.PutRequest{Key: key}, response); err != nil {
			log.Fatal(err)
		}
		w.s.revision = response.Header.Revision
	}
	w.await("the event of a fence", func(stream *watchStream) bool { return stream.fenced == w.s.revision })
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: fenceID}}})
	w.compare()
}

// await waits until `holds` is true for the streams of both sides.
func (w *watching) await(what string, holds func(*watchStream) bool) {
	for i, stream := range w.streams {
		for deadline := time.Now().Add(time.Minute); !stream.is(holds); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				log.Fatalf("%s has not sent %s", w.s.pair.sides[i].name, what)
			}
		}
	}
}

func (ws *watchStream) is(holds func(*watchStream) bool) bool {
	ws.mutex.Lock()
	defer ws.mutex.Unlock()
	return holds(ws)
}

func (ws *watchStream) read() {
	for {
		response := &pb.WatchResponse{}
		if err := ws.RecvMsg(response); err != nil {
			return
		}
		ws.mutex.Lock()
		ws.note(response)
		ws.mutex.Unlock()
	}
}

func (ws *watchStream) note(r *pb.WatchResponse) {
	if r.WatchId == fenceID {
		ws.noteFence(r)
		return
	}
	ws.count += max(1, len(r.Events))
	if r.Created {
		ws.created++
	}
	if r.Created || r.Canceled || len(r.Events) == 0 {
		control := proto.Clone(r).(*pb.WatchResponse)
		control.Header = nil
		if *judged != "" { // etcd's proxy answers no progress requests, and gives no reasons and revisions
			if !r.Created && !r.Canceled {
				return
			}
			control = &pb.WatchResponse{Created: r.Created, Canceled: r.Canceled}
		}
		line := "control " + show(control)
		if *judged == "" && (r.Created || r.Canceled && r.CompactRevision == 0) {
			line += fmt.Sprintf(" at %d", r.Header.GetRevision())
		}
		ws.lines[r.WatchId] = append(ws.lines[r.WatchId], line)
		return
	}
	for _, event := range r.Events {
		ws.lines[r.WatchId] = append(ws.lines[r.WatchId], "event "+show(event))
	}
}

func (ws *watchStream) noteFence(r *pb.WatchResponse) {
	if r.Created {
		ws.fences++
	}
	for _, event := range r.Events {
		ws.fenced = event.Kv.ModRevision
	}
}

func (ws *watchStream) text() string {
	ws.mutex.Lock()
	defer ws.mutex.Unlock()
	ids := make([]int64, 0, len(ws.lines))
	for id := range ws.lines {
		ids = append(ids, id)
	}
	sort.Slice(ids, func(a, b int) bool { return ids[a] < ids[b] })
	var out strings.Builder
	for _, id := range ids {
		fmt.Fprintf(&out, "\n    watch %d", id)
		for _, line := range ws.lines[id] {
			fmt.Fprintf(&out, "\n      %s", line)
		}
	}
	return out.String()
}

// compare waits until both sides have sent the same. Behind a proxy, watchers do not share a stream, so a fence may
// overtake the last events of others.
func (w *watching) compare() {
	if w.differ {
		return
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(3 * time.Millisecond) {
		a, b := w.streams[0].text(), w.streams[1].text()
		if a == b {
			return
		}
		if time.Now().After(deadline) {
			w.differ = true
			w.s.pair.differ(w.s, "watch stream", a, b)
			return
		}
	}
}

func (w *watching) finish() {
	w.fence()
	w.s.pair.events += w.streams[0].count
	w.cancel()
}
