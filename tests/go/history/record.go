package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Call is a request that may read or write keys, and its result.
type Call struct {
	Target          *Target
	From, Till      time.Time
	Request, Answer proto.Message
	Err             error
}

// Failure is a failed call of any kind.
type Failure struct {
	Member, What string
	From, Till   time.Time
	Err          error
	// Excuse is set if the request itself explains the error, like a read below a compaction.
	Excuse string
}

// Lease is what the load knows about a lease.
type Lease struct {
	ID  int64
	TTL time.Duration
	// AliveUntil is the earliest time at which the lease may expire.
	AliveUntil time.Time
	// RevokedFrom is when its revocation was first requested.
	RevokedFrom time.Time
}

// Watch is the request of one watcher on one member, and the events that it received.
type Watch struct {
	Member, Name string
	Key, End     []byte
	PrevKv       bool
	NoPut, NoDel bool
	// Whole is set for the watchers of everything, which together define the history.
	Whole bool
	// From is the first requested revision, and Till the last one that the watcher must have received.
	From, Till int64
	Gaps       []Gap
	Events     []Seen
}

// Gap covers the revisions from `From` up to, but not including, `To`. They were compacted before the watcher got them.
type Gap struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Seen is an event and its time of arrival.
type Seen struct {
	*mvccpb.Event
	At time.Time
}

type object = map[string]any

// Write writes one line of JSON for each call, failure, lease and watch, and one for the report.
func (l *Load) Write(path string, watches []*Watch) {
	file, err := os.Create(path)
	must(err)
	buffer := bufio.NewWriter(file)
	line := func(kind string, fields object) { must(json.NewEncoder(buffer).Encode(object{kind: fields})) }
	for _, c := range l.calls {
		line("call", c.fields())
	}
	for _, f := range l.failures {
		s := statusOf(f.Err)
		line("failure", object{
			"member": f.Member, "what": f.What, "beganMs": ms(f.From), "endedMs": ms(f.Till), "code": int(s.Code()), "text": s.Message(), "excuse": f.Excuse,
		})
	}
	for id, lease := range l.leases {
		line("lease", object{"id": strconv.FormatInt(id, 10), "aliveUntilMs": ms(lease.AliveUntil), "revokedFromMs": ms(lease.RevokedFrom)})
	}
	for _, w := range watches {
		line("watch", w.fields())
	}
	problems, counts := l.Report.Take()
	line("report", object{"problems": append([]string{}, problems...), "counts": counts})
	must(buffer.Flush())
	must(file.Close())
}

func (c *Call) fields() object {
	// A PutRequest becomes the requestPut of a RequestOp.
	name := string(c.Request.ProtoReflect().Descriptor().Name())
	request := object{"request" + name[:len(name)-len("Request")]: plain(c.Request.ProtoReflect())}
	fields := object{"via": c.Target.Name, "request": request, "beganMs": ms(c.From), "endedMs": ms(c.Till)}
	if c.Err != nil {
		fields["reason"], fields["isRefused"] = c.Err.Error(), refused(c.Err)
		return fields
	}
	response := plain(c.Answer.ProtoReflect())
	response["header"] = object{"revision": c.Answer.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader().GetRevision()}
	fields["response"] = response
	return fields
}

func (w *Watch) fields() object {
	events, times := []object{}, []any{}
	for _, seen := range w.Events {
		events, times = append(events, plain(seen.Event.ProtoReflect())), append(times, ms(seen.At))
	}
	return object{
		"name": w.Name + " on " + w.Member, "range": plain((&pb.RangeRequest{Key: w.Key, RangeEnd: w.End}).ProtoReflect()),
		"from": w.From, "till": w.Till, "gaps": append([]Gap{}, w.Gaps...), "prevKv": w.PrevKv, "noPut": w.NoPut, "noDelete": w.NoDel,
		"isWhole": w.Whole, "events": events, "seenMs": times,
	}
}

// plain converts a message to the form that tests/harness/history/messages.js describes.
func plain(m protoreflect.Message) object {
	fields := object{}
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		var converted any
		switch {
		case field.IsList():
			list := make([]object, value.List().Len())
			for i := range list {
				list[i] = plain(value.List().Get(i).Message())
			}
			converted = list
		case field.Kind() == protoreflect.MessageKind:
			converted = plain(value.Message())
		case field.Kind() == protoreflect.BytesKind:
			converted = shortened(value.Bytes())
		case field.Name() == "lease":
			converted = strconv.FormatInt(value.Int(), 10)
		default:
			converted = value.Interface()
		}
		fields[field.JSONName()] = converted
		return true
	})
	return fields
}

// shortened keeps the unique start of a long value, which decides comparisons, and a checksum of the whole.
func shortened(value []byte) string {
	const kept = 16
	if len(value) <= kept {
		return string(value)
	}
	return fmt.Sprintf("%s %d %x", value[:kept], len(value), crc32.ChecksumIEEE(value))
}

var began = time.Now()

// ms returns milliseconds since 1970, or nil for no time. It counts on the monotonic clock, so times keep their order.
func ms(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return float64(began.UnixNano()+int64(t.Sub(began))) / 1e6
}

// refused reports whether the error guarantees that the request was not applied.
func refused(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.NotFound, codes.FailedPrecondition, codes.OutOfRange:
		return true
	}
	text := status.Convert(err).Message()
	return text == "etcdserver: no leader" || text == "etcdserver: too many requests"
}

// statusOf recognizes both forms of a deadline: clientv3 returns the context's own error, gRPC's stubs return a status.
func statusOf(err error) *status.Status {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return status.FromContextError(err)
	}
	return status.Convert(err)
}
