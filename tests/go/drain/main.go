// Runs clients that each hold a busy watch, a quiet watch, a lease and a lock, while members are drained and restarted.
// It prints "ready", then a line for each loss, and "done" once every watch has seen the value "end".
package main

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

const ttlSeconds = 10

var ctx = context.Background()

func main() {
	endpoints, name := flag.String("endpoints", "", "URLs"), flag.String("name", "go", "the name in the keys of locks")
	count, certificates := flag.Int("clients", 1, "how many"), flag.String("certificates", "", "the folder, for TLS")
	flag.Parse()
	config := clientv3.Config{Endpoints: strings.Split(*endpoints, ","), Username: "app", Password: "app", Logger: zap.NewNop()}
	if dir := *certificates; dir != "" {
		info := transport.TLSInfo{CertFile: dir + "/good.crt", KeyFile: dir + "/good.key", TrustedCAFile: dir + "/authority.crt"}
		config.TLS = must(info.ClientConfig())
	}
	var watches sync.WaitGroup
	for i := range *count {
		client := must(clientv3.New(config))
		session := must(concurrency.NewSession(client, concurrency.WithTTL(ttlSeconds)))
		go func() {
			<-session.Done()
			fmt.Println("lost: a lease")
		}()
		if err := concurrency.NewMutex(session, fmt.Sprintf("app/locks/%s-%d", *name, i)).Lock(ctx); err != nil {
			panic(err)
		}
		for _, key := range []string{"app/busy", "app/quiet"} {
			responses := client.Watch(ctx, key, clientv3.WithCreatedNotify())
			<-responses
			watches.Go(func() { follow(key, responses) })
		}
	}
	fmt.Println("ready")
	watches.Wait()
	fmt.Println("done")
	select {}
}

// The key does not exist at first, so its versions must count from 1.
func follow(key string, responses clientv3.WatchChan) {
	var version int64
	for response := range responses {
		if err := response.Err(); err != nil {
			fmt.Println("lost: the watch of", key, err)
			return
		}
		for _, event := range response.Events {
			if event.Kv.Version != version+1 {
				fmt.Println("lost:", key, "went from version", version, "to", event.Kv.Version)
			}
			version = event.Kv.Version
			if string(event.Kv.Value) == "end" {
				return
			}
		}
	}
	fmt.Println("lost: the watch of", key, "has ended")
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
