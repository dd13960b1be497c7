// Renews leases through the given members with etcd's own client, and prints the result as JSON.
//
// With -leases, it keeps so many alive and counts those that expire. Without, it renews one lease as fast as one stream
// allows.
package main

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	ttlSeconds = 10
	granters   = 100
)

var ctx = context.Background()

func main() {
	leases := flag.Int("leases", 0, "how many leases to keep alive")
	duration := flag.Duration("duration", 5*time.Second, "for how long")
	flag.Parse()
	var clients []*clientv3.Client
	for _, endpoint := range flag.Args() {
		clients = append(clients, must(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})))
	}
	if *leases == 0 {
		measureRate(clients[0], *duration)
	} else {
		keepAlive(clients, *leases, *duration)
	}
}

func measureRate(client *clientv3.Client, duration time.Duration) {
	request := &pb.LeaseKeepAliveRequest{ID: int64(must(client.Grant(ctx, ttlSeconds)).ID)}
	stream := must(pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx))
	go func() {
		for stream.Send(request) == nil {
		}
	}()
	count := 0
	for end := time.Now().Add(duration); time.Now().Before(end); count++ {
		if must(stream.Recv()).TTL != ttlSeconds {
			panic("the lease was not renewed")
		}
	}
	fmt.Printf("{\"perSecond\":%.0f}\n", float64(count)/duration.Seconds())
}

func keepAlive(clients []*clientv3.Client, leases int, duration time.Duration) {
	var lost atomic.Int64
	var granting sync.WaitGroup
	for granter := range granters {
		granting.Go(func() {
			client := clients[granter%len(clients)]
			for i := granter; i < leases; i += granters {
				responses := must(client.KeepAlive(ctx, must(client.Grant(ctx, ttlSeconds)).ID))
				go func() {
					for range responses {
					}
					lost.Add(1)
				}()
			}
		})
	}
	granting.Wait()
	time.Sleep(duration)
	fmt.Printf("{\"lost\":%d,\"alive\":%d}\n", lost.Load(), len(must(clients[0].Leases(ctx)).Leases))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
