package main

import (
	"bytes"
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// settleTies makes responses comparable where etcd does not define the order. Its sort is not stable, so key-values of
// equal rank come in any order, and a limit may cut off any of them. The order of the ranks themselves is still
// compared.
func settleTies(request *pb.RangeRequest) func(proto.Message) {
	if request.SortTarget == pb.RangeRequest_KEY {
		return nil
	}
	return func(m proto.Message) {
		kvs := m.(*pb.RangeResponse).Kvs
		for from := 0; from < len(kvs); {
			to := from + 1
			for to < len(kvs) && compareRanks(request.SortTarget, kvs[from], kvs[to]) == 0 {
				to++
			}
			slices.SortFunc(kvs[from:to], func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
			if to == len(kvs) && m.(*pb.RangeResponse).More {
				for _, kv := range kvs[from:] {
					keepRank(request.SortTarget, kv)
				}
			}
			from = to
		}
	}
}

func compareRanks(target pb.RangeRequest_SortTarget, a, b *mvccpb.KeyValue) int {
	switch target {
	case pb.RangeRequest_VERSION:
		return cmp.Compare(a.Version, b.Version)
	case pb.RangeRequest_CREATE:
		return cmp.Compare(a.CreateRevision, b.CreateRevision)
	case pb.RangeRequest_MOD:
		return cmp.Compare(a.ModRevision, b.ModRevision)
	case pb.RangeRequest_VALUE:
		return bytes.Compare(a.Value, b.Value)
	}
	return bytes.Compare(a.Key, b.Key)
}

// keepRank reduces a key-value to the field that it was sorted by, because any of several equal ones may have been
// kept.
func keepRank(target pb.RangeRequest_SortTarget, kv *mvccpb.KeyValue) {
	kept := &mvccpb.KeyValue{}
	switch target {
	case pb.RangeRequest_VERSION:
		kept.Version = kv.Version
	case pb.RangeRequest_CREATE:
		kept.CreateRevision = kv.CreateRevision
	case pb.RangeRequest_MOD:
		kept.ModRevision = kv.ModRevision
	case pb.RangeRequest_VALUE:
		kept.Value = kv.Value
	}
	proto.Reset(kv)
	proto.Merge(kv, kept)
}
