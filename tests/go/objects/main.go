// Stores a large set of Kubernetes objects and prints the result as JSON, or prints the objects.
//
//	objects -recorded=FILE fill ENDPOINT
//	objects -recorded=FILE print
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

var (
	recorded = flag.String("recorded", "", "the file of bench/objects/record-objects.js")
	keys     = flag.Int("keys", 100000, "different keys")
	puts     = flag.Int("puts", 100000, "that fill or print makes")
	ctx      = context.Background()
	objects  dataset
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
	connection := must(grpc.NewClient(flag.Arg(1), grpc.WithTransportCredentials(insecure.NewCredentials())))
	must(0, json.NewEncoder(os.Stdout).Encode(fill(pb.NewKVClient(connection))))
}

// putOf scatters the keys, so that no value is stored near its previous revision or the others of its workload.
func putOf(number int) *pb.PutRequest {
	const prime = 2654435761
	key := number * prime % *keys
	return &pb.PutRequest{Key: objects.key(key), Value: objects.value(key, number / *keys)}
}

func fill(kv pb.KVClient) result {
	var taken, size atomic.Int64
	var all sync.WaitGroup
	for range 200 {
		all.Go(func() {
			for number := int(taken.Add(1)) - 1; number < *puts; number = int(taken.Add(1)) - 1 {
				put := putOf(number)
				size.Add(int64(len(put.Key) + len(put.Value)))
				must(kv.Put(ctx, put))
			}
		})
	}
	all.Wait()
	return result{"bytes": size.Load()}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
