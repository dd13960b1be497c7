// A load generator on Go's clientv3. It runs one kind of work with many clients, and prints one line of JSON with the
// rate, the latencies and the server's CPU time.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"net"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var (
	endpoint  = flag.String("endpoint", "127.0.0.1:2379", "endpoint, or several separated by commas: connections are spread over them")
	work      = flag.String("work", "put", "put | get | txn | range | watch | fill | connect | kubernetes | node-leases | create-pods | list-pods | resume-watches | stream-renewals, or one of features.go or floods.go")
	system    = flag.String("system", "etcd", "etcd; consul, json or v2, which can only put, fill and get; or http, which sends -request")
	request   = flag.String("request", "", "METHOD PATH [BODY], in which {key} and {value} are replaced, or {key64} and {value64} for base64")
	events    = flag.Int("events", 0, "the response to -request is a watch, which is read up to this many events")
	prefix    = flag.String("prefix", "/registry/pods/default/", "of the keys")
	clients   = flag.Int("clients", 100, "concurrent callers")
	conns     = flag.Int("connections", 10, "connections they share")
	seconds   = flag.Float64("seconds", 5, "how long")
	total     = flag.Int64("total", 0, "stop after this many operations instead")
	keys      = flag.Int("keys", 100000, "key space")
	valueSize = flag.Int("value-bytes", 256, "size of a value in bytes")
	valueKind = flag.String("values", "same", "same; or a new value for each put: phrases (long matches), text (short matches), objects or random")
	balanced  = flag.Bool("balanced", false, "each connection's client has all endpoints, and takes them in turn")
	rangeKeys = flag.Int("range-keys", 1000, "number of keys that a range returns")
	warmup    = flag.Float64("warmup", 1, "seconds before counting starts")
	ca        = flag.String("ca", "", "certificate of the authority that signed the server's certificate: connect over TLS")
	identity  = flag.String("identity", "", "path of the client's certificate and key, without .crt and .key")
	history   = flag.Int64("history", 0, "puts compact after each this many revisions, and keep as many")
	user      = flag.String("user", "", "name:password")
	writeRate = flag.Int("writes-per-second", 0, "puts of other keys that run beside the measured work")
	arrivals  = flag.Float64("pace", 0, "operations a second; latency then counts from when an operation was due")
	interval  = flag.Duration("interval", 10*time.Second, "time between Kubernetes' lists and compactions")
	watchers  = flag.Int("watchers", 3, "watchers of each kind of Kubernetes object")
	from      = flag.String("from", "", "the local IP address, by which a member tells this client from others")
	revisions = flag.Int64("revisions", 20000, "old watches start at one of so many first revisions")
	emulators = flag.String("emulators", "", "processes that slow down disks and links, separated by commas")
	pid       = flag.String("pid", "", "server process whose CPU time and memory are measured, or several separated by commas: they are summed")
)

var objectsFile = flag.String("objects", "", "for -values objects: what `objects print` has printed")

// servers are the measured processes.
var servers []int

type result = map[string]float64

func main() {
	flag.Parse()
	servers = pids(*pid)
	endpoints := strings.Split(*endpoint, ",")
	if *system == "consul" {
		print(drive(consulOperation(endpoints)))
		return
	}
	if *system == "http" {
		print(drive(requestOperation(endpoints[0])))
		return
	}
	if *system != "etcd" {
		print(drive(httpOperation(endpoints)))
		return
	}
	secure := trusting(*ca)
	name, password, _ := strings.Cut(*user, ":")
	connect := func(i int) *clientv3.Client {
		own := endpoints[i%len(endpoints):][:1]
		if *balanced {
			own = endpoints
		}
		c, err := clientv3.New(clientv3.Config{Endpoints: own, DialTimeout: 10 * time.Second, TLS: secure, Username: name, Password: password, Logger: logger(), DialOptions: dialOptions()})
		if err != nil {
			log.Fatal(err)
		}
		if _, err := c.Get(context.Background(), "connect"); err != nil {
			log.Fatal(err)
		}
		return c
	}
	if *work == "connect" {
		print(drive(func(client int, _ *rand.Rand, _ int64) error {
			connect(client)
			return nil
		}))
		return
	}
	pool := make([]*clientv3.Client, *conns)
	for i := range pool {
		pool[i] = connect(i)
	}
	if *writeRate > 0 {
		go writeBeside(pool[0])
	}
	if *work == "kubernetes" || *work == "node-leases" {
		print(withPageTimes(drive(kubernetesOperation(pool))))
		return
	}
	if *work == "create-pods" || *work == "list-pods" {
		print(drive(podOperation(pool[0])))
		return
	}
	if *work == "watch" {
		print(watch(pool))
		return
	}
	if *work == "resume-watches" {
		print(resumeWatches(pool))
		return
	}
	if *work == "stream-renewals" {
		print(streamRenewals(pool[0]))
		return
	}
	if call := floodOf(*work); call != nil {
		print(flood(pool, call))
		return
	}
	if *work == "range" {
		fillRange(pool[0])
	}
	op := operation()
	print(drive(func(client int, r *rand.Rand, n int64) error { return op(pool[client%len(pool)], r, n) }))
}

func dialOptions() []grpc.DialOption {
	if *from == "" {
		return nil
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(*from)}}
	return []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", address)
	})}
}

// logger silences a flood, whose client would log each of its many errors.
func logger() *zap.Logger {
	if strings.HasPrefix(*work, "flood-") {
		return zap.NewNop()
	}
	return nil
}

// call is one measured operation. `client` is the caller's number, and `n` counts the calls of all callers.
type call func(client int, r *rand.Rand, n int64) error

// writeBeside puts at a fixed rate, whether or not earlier puts have been answered.
func writeBeside(c *clientv3.Client) {
	const perSecond = 100
	nextValue, r := valuesOf(3*1024), rand.New(rand.NewSource(0))
	for range time.Tick(time.Second / perSecond) {
		for range *writeRate / perSecond {
			value := nextValue(r)
			go func() {
				if _, err := c.Put(context.Background(), fmt.Sprintf("beside/%d", rand.Intn(*keys)), value); err != nil {
					log.Fatal(err)
				}
			}()
		}
	}
}

// trusting returns the configuration for connections over TLS, or nil if there is no authority.
func trusting(ca string) *tls.Config {
	if ca == "" {
		return nil
	}
	pem, err := os.ReadFile(ca)
	if err != nil {
		log.Fatal(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		log.Fatalf("no certificate in %s", ca)
	}
	config := &tls.Config{RootCAs: roots}
	if *identity != "" {
		own, err := tls.LoadX509KeyPair(*identity+".crt", *identity+".key")
		must(err)
		config.Certificates = []tls.Certificate{own}
	}
	return config
}

func print(r result) {
	line, _ := json.Marshal(r)
	fmt.Println(string(line))
}

func key(n int) string { return fmt.Sprintf("%s%09d", *prefix, n) }

func operation() func(c *clientv3.Client, r *rand.Rand, n int64) error {
	nextValue := valuesOf(*valueSize)
	ctx := context.Background()
	switch *work {
	case "put":
		return func(c *clientv3.Client, r *rand.Rand, _ int64) error {
			put, err := c.Put(ctx, key(r.Intn(*keys)), nextValue(r))
			if err == nil && *history > 0 && put.Header.Revision%*history == 0 {
				_, err = c.Compact(ctx, put.Header.Revision-*history+1)
			}
			return err
		}
	case "fill":
		return func(c *clientv3.Client, r *rand.Rand, n int64) error {
			_, err := c.Put(ctx, key(int(n)%*keys), nextValue(r))
			return err
		}
	case "get":
		return func(c *clientv3.Client, r *rand.Rand, _ int64) error {
			_, err := c.Get(ctx, key(r.Intn(*keys)))
			return err
		}
	case "txn":
		return func(c *clientv3.Client, r *rand.Rand, _ int64) error {
			k := key(r.Intn(*keys))
			_, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(k), ">", -1)).Then(clientv3.OpPut(k, nextValue(r)), clientv3.OpGet(k)).Commit()
			return err
		}
	case "range":
		return func(c *clientv3.Client, _ *rand.Rand, _ int64) error {
			got, err := c.Get(ctx, "range/", clientv3.WithPrefix())
			if err == nil && len(got.Kvs) != *rangeKeys {
				return fmt.Errorf("%d keys", len(got.Kvs))
			}
			return err
		}
	}
	feature := featureOperation(*work)
	return func(c *clientv3.Client, r *rand.Rand, n int64) error { return feature(c, r, int(n)) }
}

func fillRange(c *clientv3.Client) {
	nextValue, r := valuesOf(*valueSize), rand.New(rand.NewSource(0))
	for i := 0; i < *rangeKeys; i++ {
		if _, err := c.Put(context.Background(), fmt.Sprintf("range/%06d", i), nextValue(r)); err != nil {
			log.Fatal(err)
		}
	}
}

// counting is set after the warm-up.
var counting atomic.Bool

func drive(op call) result {
	start := time.Now()
	var sequence, counted, failed atomic.Int64
	var stop atomic.Bool
	lists := make([][]time.Duration, *clients)
	var wait sync.WaitGroup
	for i := range lists {
		wait.Add(1)
		go func() {
			defer wait.Done()
			random := rand.New(rand.NewSource(int64(i)))
			for !stop.Load() {
				n := sequence.Add(1) - 1
				if *total > 0 && n >= *total {
					return
				}
				began := time.Now()
				if *arrivals > 0 {
					began = start.Add(time.Duration(float64(n) / *arrivals * float64(time.Second)))
					time.Sleep(time.Until(began))
				}
				if err := op(i, random, n); err != nil {
					if failed.Add(1) < 5 {
						fmt.Fprintln(os.Stderr, err)
					}
				} else if counting.Load() {
					counted.Add(1)
					lists[i] = append(lists[i], time.Since(began))
				}
			}
		}()
	}
	if *total == 0 {
		time.Sleep(time.Duration(*warmup * float64(time.Second)))
	}
	stopMeter := startMeter()
	counting.Store(true)
	if *total == 0 {
		time.Sleep(time.Duration(*seconds * float64(time.Second)))
		counting.Store(false)
	} else {
		wait.Wait()
	}
	figures := stopMeter(int(counted.Load()))
	stop.Store(true)
	wait.Wait()
	var all []time.Duration
	for _, list := range lists {
		all = append(all, list...)
	}
	figures["errors"] = float64(failed.Load())
	return withLatencies(figures, all)
}

func withLatencies(figures result, all []time.Duration) result {
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	at := func(share float64) float64 {
		if len(all) == 0 {
			return 0
		}
		return float64(all[min(len(all)-1, int(share*float64(len(all))))].Microseconds()) / 1000
	}
	figures["p50Ms"], figures["p99Ms"], figures["maxMs"] = at(0.5), at(0.99), at(1)
	return figures
}
