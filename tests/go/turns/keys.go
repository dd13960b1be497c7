package main

import (
	"encoding/binary"
	"fmt"
	"math/rand"
	"slices"
	"strconv"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	txnOpsMax   = 128
	txnBytesMax = 1 << 20
)

// Values are cut from random hexadecimal digits, so they compress to about half.
var valuePool = sync.OnceValue(func() []byte {
	random := make([]byte, 4<<20)
	rand.New(rand.NewSource(1)).Read(random)
	return fmt.Appendf(nil, "%x", random)
})

// newValue begins with the time, from which a watcher learns the delay of its event.
func newValue(size int) []byte {
	value := slices.Clone(valuePool()[rand.Intn(len(valuePool())-size):][:size])
	binary.BigEndian.PutUint64(value, uint64(now()))
	return value
}

const firstKeyNumber = 100_000_000

// keyOf returns keys that sort as their numbers do.
func keyOf(prefix string, number int) []byte {
	return strconv.AppendInt(append(make([]byte, 0, 32), prefix...), int64(firstKeyNumber+number), 10)
}

func numberOf(prefix string, key []byte) int {
	number, err := strconv.Atoi(string(key[len(prefix):]))
	must(err)
	return number - firstKeyNumber
}

// endOf takes a prefix that ends in a slash.
func endOf(prefix string) []byte { return []byte(prefix[:len(prefix)-1] + "0") }

func putOp(key []byte, valueBytes int, lease int64) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: newValue(valueBytes), Lease: lease}}}
}

// fill sends `count` puts in transactions of at most `width`, and returns their revisions in order.
func fill(c *client, a activity, count, width int, put func(n int) *pb.RequestOp) []int64 {
	width = max(1, min(width, txnOpsMax, txnBytesMax/a.ValueBytes))
	revisions := make([]int64, (count+width-1)/width)
	// With little in flight, the fill is no test of a member's memory.
	atOnce := max(2, min(512/width, 2<<20/(width*a.ValueBytes)))
	inParallel(len(revisions), atOnce, func(i int) {
		request := &pb.TxnRequest{}
		for n := i * width; n < min(count, (i+1)*width); n++ {
			request.Success = append(request.Success, put(n))
		}
		var err error
		revisions[i], err = c.write(pb.KV_Txn_FullMethodName, request)
		must(err)
		a.filled.acknowledge(revisions[i], write{events: len(request.Success)})
	})
	slices.Sort(revisions)
	return revisions
}

func fillKeys(c *client, a activity) {
	fill(c, a, a.Keys, txnOpsMax, func(n int) *pb.RequestOp { return putOp(keyOf(a.prefix, n), a.ValueBytes, 0) })
}

// fillHistory overwrites the activity's keys, `Width` of them in each revision.
func fillHistory(c *client, a activity) []int64 {
	return fill(c, a, a.Events, min(a.Width, a.Keys), func(n int) *pb.RequestOp {
		return putOp(keyOf(a.prefix, n%a.Keys), a.ValueBytes, 0)
	})
}

func currentRevision(c *client) int64 {
	revision, err := c.write(pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("none")})
	must(err)
	return revision
}
