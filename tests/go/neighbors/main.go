// Plays one of the clients that share a member, with etcd's own client, and prints the result as JSON.
//
//	neighbors fill|quiet|resume ENDPOINT
//	neighbors puts|lists|grants|watches|connections ENDPOINT
//
// The floods come from 127.0.0.2, so that the member sees another client.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var (
	duration  = flag.Duration("duration", 8*time.Second, "of a flood, or of the quiet client")
	revisions = flag.Int("revisions", 20000, "that fill writes")
	watchers  = flag.Int("watchers", 10000, "that resume")
	value     = strings.Repeat("v", 1000)
	ctx       = context.Background()
)

type result map[string]any

func main() {
	flag.Parse()
	role, isKnown := map[string]func() result{"fill": fill, "quiet": quiet, "resume": resume}[flag.Arg(0)]
	if !isKnown {
		role = floods[flag.Arg(0)].run
	}
	must(0, json.NewEncoder(os.Stdout).Encode(role()))
}

func connect(from string) *clientv3.Client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	dial := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", flag.Arg(1))
	})
	return must(clientv3.New(clientv3.Config{Endpoints: flag.Args()[1:], Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dial}}))
}

func connectMany(count int) (clients []*clientv3.Client) {
	for range count {
		clients = append(clients, connect("127.0.0.2"))
	}
	return clients
}

func fill() result {
	client := connect("127.0.0.2")
	each(200, *revisions, func(i int) { must(client.Put(ctx, fmt.Sprint("/busy/", i%1000), value)) })
	return result{}
}

// quiet keeps a short lease alive, and alternates puts, linearizable reads and grants.
func quiet() result {
	client := connect("127.0.0.1")
	lease := must(client.Grant(ctx, 3)).ID
	must(client.KeepAlive(ctx, lease))
	calls := []func(context.Context) error{
		func(ctx context.Context) error { return errorOf(client.Put(ctx, "/quiet", "v")) },
		func(ctx context.Context) error { return errorOf(client.Get(ctx, "/quiet")) },
		func(ctx context.Context) error { return errorOf(client.Grant(ctx, 600)) },
	}
	var timesMs []float64
	failures := []string{}
	for end := time.Now().Add(*duration); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		began := time.Now()
		if err := calls[len(timesMs)%len(calls)](limited); err != nil {
			failures = append(failures, err.Error())
		}
		timesMs = append(timesMs, time.Since(began).Seconds()*1000)
		cancel()
	}
	limited, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if left, err := client.TimeToLive(limited, lease); err != nil || left.TTL < 0 {
		failures = append(failures, "the lease is lost")
	}
	slices.Sort(timesMs)
	return result{"p50Ms": timesMs[len(timesMs)/2], "p99Ms": timesMs[len(timesMs)*99/100], "failures": failures}
}

// resume starts each watcher at another old revision, and waits until all have the one event of their key.
func resume() result {
	clients := connectMany(40)
	each(200, *watchers, func(i int) { must(clients[0].Put(ctx, fmt.Sprint("/still/", i), "v")) })
	var events atomic.Int64
	began := time.Now()
	each(*watchers, *watchers, func(i int) {
		response := <-clients[i%len(clients)].Watch(ctx, fmt.Sprint("/still/", i), oldRevision())
		events.Add(int64(len(response.Events)))
	})
	return result{"seconds": time.Since(began).Seconds(), "events": events.Load()}
}

func oldRevision() clientv3.OpOption {
	return clientv3.WithRev(int64(2 + rand.Intn(*revisions)))
}

type flood struct {
	callers int
	call    func(context.Context, *clientv3.Client) error
}

var floods = map[string]flood{
	"puts": {5000, func(ctx context.Context, client *clientv3.Client) error {
		return errorOf(client.Put(ctx, fmt.Sprint("/busy/", rand.Intn(1000)), value))
	}},
	"lists": {500, func(ctx context.Context, client *clientv3.Client) error {
		return errorOf(client.Get(ctx, "/busy/", clientv3.WithPrefix()))
	}},
	"grants": {5000, func(ctx context.Context, client *clientv3.Client) error {
		return errorOf(client.Grant(ctx, 2))
	}},
	"watches": {200, func(ctx context.Context, client *clientv3.Client) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		response := <-client.Watch(ctx, "/busy/", clientv3.WithPrefix(), oldRevision())
		return response.Err()
	}},
	"connections": {200, func(ctx context.Context, _ *clientv3.Client) error {
		client := connect("127.0.0.2")
		defer client.Close()
		return errorOf(client.Get(ctx, "/busy/0"))
	}},
}

func (f flood) run() result {
	clients := connectMany(10)
	limited, cancel := context.WithTimeout(ctx, *duration)
	defer cancel()
	var served, failed atomic.Int64
	each(f.callers, f.callers, func(i int) {
		for {
			err := f.call(limited, clients[i%len(clients)])
			if end, _ := limited.Deadline(); time.Until(end) < 10*time.Millisecond {
				return
			} else if err == nil {
				served.Add(1)
			} else {
				failed.Add(1)
			}
		}
	})
	return result{"served": served.Load(), "failed": failed.Load()}
}

// each calls work for 0 to count-1, on so many goroutines.
func each(workers, count int, work func(int)) {
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			for i := worker; i < count; i += workers {
				work(i)
			}
		})
	}
	all.Wait()
}

func errorOf(_ any, err error) error {
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
