package main

import (
	"context"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/v3"
)

// watch opens `clients` watchers on one key, spread over the pool's connections. It puts the key at a steady pace, and
// measures the time from the start of each put to each watcher's event.
func watch(pool []*clientv3.Client) result {
	const pace = 20 * time.Millisecond
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var mutex sync.Mutex
	var all []time.Duration
	var pending sync.WaitGroup
	var ready atomic.Int64
	var current atomic.Int64 // start of the current put in unix nanoseconds; puts never overlap
	for i := 0; i < *clients; i++ {
		events := pool[i%len(pool)].Watch(ctx, "watched", clientv3.WithCreatedNotify())
		go func() {
			for response := range events {
				if response.Created {
					ready.Add(1)
					continue
				}
				arrived := time.Now().UnixNano()
				for range response.Events {
					mutex.Lock()
					all = append(all, time.Duration(arrived-current.Load()))
					mutex.Unlock()
					pending.Done()
				}
			}
		}()
	}
	for ready.Load() < int64(*clients) {
		time.Sleep(10 * time.Millisecond)
	}
	value := randomValue(*valueSize)
	putFor := func(seconds float64) {
		for began := time.Now(); time.Since(began).Seconds() < seconds; time.Sleep(pace) {
			pending.Add(*clients)
			current.Store(time.Now().UnixNano())
			if _, err := pool[0].Put(ctx, "watched", value); err != nil {
				log.Fatal(err)
			}
			pending.Wait()
		}
	}
	putFor(*warmup)
	all = all[:0]
	stopMeter := startMeter()
	putFor(*seconds)
	return withLatencies(stopMeter(len(all)), all)
}
