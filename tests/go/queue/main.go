// Command queue fills a queue of etcd's Go recipes, and prints how many items a second its workers take from it.
// bench/queue.js runs it beside our queue.
package main

import (
	"flag"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

var (
	endpoints = flag.String("endpoints", "", "URLs of the members, separated by commas")
	name      = flag.String("name", "go", "of the queue")
	jobs      = flag.Int("jobs", 2000, "how many items to add and take")
	workers   = flag.Int("workers", 1, "how many goroutines take items")
	size      = flag.Int("size", 100, "of an item, in bytes")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	queue := recipe.NewQueue(client, *name)
	value := strings.Repeat("x", *size)
	repeat(16, func() error { return queue.Enqueue(value) })
	started := time.Now()
	repeat(*workers, func() error {
		_, err := queue.Dequeue()
		return err
	})
	fmt.Println(float64(*jobs) / time.Since(started).Seconds())
}

// repeat calls step once for each job, from the given number of goroutines.
func repeat(goroutines int, step func() error) {
	var begun atomic.Int64
	var group sync.WaitGroup
	for range goroutines {
		group.Go(func() {
			for begun.Add(1) <= int64(*jobs) {
				if err := step(); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	group.Wait()
}
