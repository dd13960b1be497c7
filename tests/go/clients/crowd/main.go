// `crowd ENDPOINT CALLS ROUNDS`: clientv3 (grpc-go) repeatedly makes CALLS concurrent calls on one connection.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]})
	if err != nil {
		panic(err)
	}
	calls, _ := strconv.Atoi(os.Args[2])
	rounds, _ := strconv.Atoi(os.Args[3])
	var failed atomic.Int64
	for range rounds {
		var all sync.WaitGroup
		for i := range calls {
			all.Go(func() {
				key := fmt.Sprint("go/", i)
				var err error
				if i%2 == 0 {
					_, err = client.Put(context.Background(), key, "x")
				} else {
					_, err = client.Get(context.Background(), key)
				}
				if err != nil && failed.Add(1) < 4 {
					fmt.Println(err)
				}
			})
		}
		all.Wait()
	}
	fmt.Println(failed.Load(), "failed")
	if failed.Load() > 0 {
		os.Exit(1)
	}
}
