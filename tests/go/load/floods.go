package main

import (
	"context"
	"log"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

type floodCall func(ctx context.Context, c *clientv3.Client, r *rand.Rand) error

// floodOf returns the call of a flood, or nil. The keys must have been filled, with -revisions puts.
func floodOf(name string) floodCall {
	value := valuesOf(*valueSize)
	return map[string]floodCall{
		"flood-puts": func(ctx context.Context, c *clientv3.Client, r *rand.Rand) error {
			return errorOf(c.Put(ctx, key(r.Intn(*keys)), value(r)))
		},
		"flood-lists": func(ctx context.Context, c *clientv3.Client, _ *rand.Rand) error {
			return errorOf(c.Get(ctx, *prefix, clientv3.WithPrefix()))
		},
		"flood-grants": func(ctx context.Context, c *clientv3.Client, _ *rand.Rand) error {
			return errorOf(c.Grant(ctx, 2))
		},
		"flood-watches": func(ctx context.Context, c *clientv3.Client, _ *rand.Rand) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			response := <-c.Watch(ctx, *prefix, clientv3.WithPrefix(), oldRevision())
			return response.Err()
		},
		"flood-connections": func(ctx context.Context, c *clientv3.Client, _ *rand.Rand) error {
			own, err := clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), Logger: logger(), DialOptions: dialOptions()})
			must(err)
			defer own.Close()
			return errorOf(own.Get(ctx, key(0)))
		},
	}[name]
}

func oldRevision() clientv3.OpOption { return clientv3.WithRev(2 + rand.Int63n(*revisions)) }

// flood differs from drive in that errors are expected, and that it ends on time even if the server has died.
func flood(pool []*clientv3.Client, call floodCall) result {
	end := time.Now().Add(time.Duration(*seconds * float64(time.Second)))
	ctx, cancel := context.WithDeadline(background, end)
	defer cancel()
	var served, failed atomic.Int64
	var callers sync.WaitGroup
	for i := range *clients {
		callers.Go(func() {
			random := rand.New(rand.NewSource(int64(i)))
			for {
				err := call(ctx, pool[i%len(pool)], random)
				if time.Until(end) < 10*time.Millisecond {
					return
				} else if err == nil {
					served.Add(1)
				} else {
					failed.Add(1)
				}
			}
		})
	}
	callers.Wait()
	return result{"served": float64(served.Load()), "errors": float64(failed.Load())}
}

// resumeWatches starts a watcher of each filled key at another old revision, and waits until all have an event.
func resumeWatches(pool []*clientv3.Client) result {
	var received atomic.Int64
	var watching sync.WaitGroup
	began := time.Now()
	for i := range *keys {
		watching.Go(func() {
			response := <-pool[i%len(pool)].Watch(background, key(i), oldRevision())
			received.Add(int64(len(response.Events)))
		})
	}
	watching.Wait()
	return result{"seconds": time.Since(began).Seconds(), "events": float64(received.Load())}
}

// streamRenewals renews one lease as fast as one stream allows.
func streamRenewals(c *clientv3.Client) result {
	const ttlSeconds = 10
	lease, err := c.Grant(background, ttlSeconds)
	must(err)
	stream, err := pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(background)
	must(err)
	go func() {
		for request := (&pb.LeaseKeepAliveRequest{ID: int64(lease.ID)}); stream.Send(request) == nil; {
		}
	}()
	count := 0.0
	for began := time.Now(); time.Since(began).Seconds() < *seconds; count++ {
		if response, err := stream.Recv(); response.GetTTL() != ttlSeconds {
			log.Fatalf("the lease was not renewed: %v", err)
		}
	}
	return result{"perSecond": count / *seconds}
}
