// Reads, writes, watches and keeps leases alive with etcd's own client until SIGTERM, and then prints as JSON how long
// each was out of service. tests/e2e/client/gaps.test.js does the same with our client.
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	mutex   sync.Mutex
	figures = map[string]int64{"lost": 0, "failed": 0}
	last    = map[string]time.Time{}
)

func main() {
	leases := flag.Int("leases", 20, "how many leases of 10 s to keep alive")
	user := flag.String("user", "", "NAME:PASSWORD")
	var files transport.TLSInfo
	flag.StringVar(&files.TrustedCAFile, "cacert", "", "turns TLS on")
	flag.StringVar(&files.CertFile, "cert", "", "the client's certificate")
	flag.StringVar(&files.KeyFile, "key", "", "its key")
	flag.Parse()
	var secure *tls.Config
	if files.TrustedCAFile != "" {
		secure = must(files.ClientConfig())
	}
	name, password, _ := strings.Cut(*user, ":")
	stopped, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	client := must(clientv3.New(clientv3.Config{
		Endpoints: flag.Args(), Logger: zap.NewNop(), TLS: secure, Username: name, Password: password,
		DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 5 * time.Second,
	}))
	keepAlive(client, *leases)
	go func() {
		for range client.Watch(context.Background(), "written") {
			served("events", nil)
		}
	}()
	fmt.Println("ready")
	for ; stopped.Err() == nil; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(3*time.Second, cancel)
		go func() { _, err := client.Get(ctx, "written"); served("reads", err) }()
		go func() { _, err := client.Put(ctx, "written", ""); served("writes", err) }()
	}
	for _, kind := range []string{"reads", "writes", "events"} {
		served(kind, nil)
	}
	mutex.Lock()
	json.NewEncoder(os.Stdout).Encode(figures)
}

// The grants are spread over one interval of renewal.
func keepAlive(client *clientv3.Client, leases int) {
	var granting sync.WaitGroup
	for i := range leases {
		granting.Go(func() {
			time.Sleep(time.Duration(i*3300/leases) * time.Millisecond)
			responses := must(client.KeepAlive(context.Background(), must(client.Grant(context.Background(), 10)).ID))
			go func() {
				for range responses {
				}
				mutex.Lock()
				defer mutex.Unlock()
				figures["lost"]++
			}()
		})
	}
	granting.Wait()
}

func served(kind string, err error) {
	mutex.Lock()
	defer mutex.Unlock()
	if err != nil {
		figures["failed"]++
		return
	}
	if before, ok := last[kind]; ok {
		figures[kind] = max(figures[kind], time.Since(before).Milliseconds())
	}
	last[kind] = time.Now()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
