// Works on a large set of Kubernetes objects, and prints the result as JSON.
//
//	objects -recorded=FILE fill|probe|list ENDPOINT
//	objects -recorded=FILE print
package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

var (
	recorded    = flag.String("recorded", "", "the file of bench/size/record-objects.js")
	keys        = flag.Int("keys", 100000, "different keys")
	first       = flag.Int("first", 0, "the number of the first put")
	puts        = flag.Int("puts", 100000, "that fill or print makes")
	batch       = flag.Int("batch", 1, "puts in each transaction")
	randomBytes = flag.Int("random-bytes", 0, "write random values of this size instead")
	duration    = flag.Duration("duration", 10*time.Second, "of probe and list")
	ctx         = context.Background()
	objects     dataset
)

type result map[string]any

func main() {
	flag.Parse()
	objects = readDataset(*recorded)
	if flag.Arg(0) == "print" {
		for number := range *puts {
			fmt.Println(base64.StdEncoding.EncodeToString(putOf(number).Value))
		}
		return
	}
	connection := must(grpc.NewClient(flag.Arg(1), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30))))
	work := map[string]func(pb.KVClient) result{"fill": fill, "probe": probe, "list": list}[flag.Arg(0)]
	must(0, json.NewEncoder(os.Stdout).Encode(work(pb.NewKVClient(connection))))
}

// putOf scatters the keys, so that no value is stored near its previous revision or the others of its workload.
func putOf(number int) *pb.PutRequest {
	const prime = 2654435761
	key := number * prime % *keys
	if *randomBytes == 0 {
		return &pb.PutRequest{Key: objects.key(key), Value: objects.value(key, number / *keys)}
	}
	value := make([]byte, *randomBytes)
	must(rand.Read(value))
	return &pb.PutRequest{Key: objects.key(key), Value: value}
}

func fill(kv pb.KVClient) result {
	var taken, size atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for range max(8, 200 / *batch) {
		all.Go(func() {
			for end := 0; end < *puts; {
				end = int(taken.Add(int64(*batch)))
				var txn pb.TxnRequest
				for number := end - *batch; number < min(end, *puts); number++ {
					put := putOf(*first + number)
					size.Add(int64(len(put.Key) + len(put.Value)))
					txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
				}
				must(kv.Txn(ctx, &txn))
			}
		})
	}
	all.Wait()
	return result{"seconds": time.Since(began).Seconds(), "bytes": size.Load()}
}

func probe(kv pb.KVClient) result {
	var writes, reads []time.Duration
	for end := time.Now().Add(*duration); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		put := putOf(*first + len(writes))
		began := time.Now()
		must(kv.Range(ctx, &pb.RangeRequest{Key: put.Key}))
		read := time.Now()
		must(kv.Put(ctx, put))
		reads, writes = append(reads, read.Sub(began)), append(writes, time.Since(read))
	}
	return result{"writeP99Ms": p99Ms(writes), "readP99Ms": p99Ms(reads)}
}

func p99Ms(times []time.Duration) float64 {
	slices.Sort(times)
	return times[len(times)*99/100].Seconds() * 1000
}

// list reads the pods in pages, as kube-apiserver does.
func list(kv pb.KVClient) result {
	request := &pb.RangeRequest{Key: []byte("/registry/pods/"), RangeEnd: []byte("/registry/pods0"), Limit: 10000}
	count, began := 0, time.Now()
	for more := true; more && time.Since(began) < *duration; {
		page := must(kv.Range(ctx, request))
		count += len(page.Kvs)
		request.Key, more = append(page.Kvs[len(page.Kvs)-1].Key, 0), page.More
	}
	return result{"keysPerSecond": float64(count) / time.Since(began).Seconds()}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
