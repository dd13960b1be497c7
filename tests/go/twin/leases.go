package main

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// dropKeysOnlyLeases removes the leases that etcd 3.7.5 leaves out of a keys-only range, and Quorate returns.
func dropKeysOnlyLeases(request, response proto.Message) {
	switch answer := response.(type) {
	case *pb.RangeStreamResponse:
		dropKeysOnlyLeases(request, answer.GetRangeResponse())
	case *pb.RangeResponse:
		asked, ok := request.(*pb.RangeRequest)
		if !ok || !asked.GetKeysOnly() || asked.SortTarget == pb.RangeRequest_VALUE {
			return
		}
		for _, kv := range answer.GetKvs() {
			kv.Lease = 0
		}
	case *pb.TxnResponse:
		asked, _ := request.(*pb.TxnRequest)
		ops := asked.GetFailure()
		if answer.GetSucceeded() {
			ops = asked.GetSuccess()
		}
		for i, done := range answer.GetResponses() {
			if i < len(ops) {
				dropKeysOnlyLeases(ops[i].GetRequestRange(), done.GetResponseRange())
				dropKeysOnlyLeases(ops[i].GetRequestTxn(), done.GetResponseTxn())
			}
		}
	}
}
