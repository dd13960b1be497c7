package main

import (
	"context"
	"flag"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	isProbe  = flag.Bool("probe", false, "be one user with all endpoints, as the following flags describe")
	calls    = flag.String("calls", "", "any of write, read and grant, separated by commas")
	interval = flag.Duration("interval", pace, "between two calls of a kind")
	isSerial = flag.Bool("serial", false, "take the calls in turn, wait for each response and then for the interval, and ask for the first lease at the end")
	watches  = flag.Bool("watch", false, "watch the key of the writes")
	leases   = flag.Int("leases", 0, "how many leases to keep alive")
	login    = flag.String("user", "", "NAME:PASSWORD")
	caFile   = flag.String("cacert", "", "turns TLS on")
	certFile = flag.String("cert", "", "the client's certificate")
	keyFile  = flag.String("key", "", "its key")
)

const (
	probeKey     = "written"
	grantsAtOnce = 100
)

// probe is a light client beside whatever else a test does. Unlike the users of the matrix, it has the settings of a usual
// application, and shares the key space with others.
func probe(running context.Context) {
	u := &user{client: probeClient()}
	first := u.keepLeases()
	if *watches {
		go func() {
			for response := range u.client.Watch(running, probeKey) {
				report("watch", 0, 0, response.Err())
			}
		}()
	}
	report("started", 0, 0, nil)
	known := map[string]func(context.Context) error{
		"write": func(ctx context.Context) error { return errorOf(u.client.Put(ctx, probeKey, "")) },
		"read":  func(ctx context.Context) error { return errorOf(u.client.Get(ctx, probeKey)) },
		"grant": func(ctx context.Context) error { return errorOf(u.client.Grant(ctx, 600)) },
	}
	kinds := strings.FieldsFunc(*calls, func(r rune) bool { return r == ',' })
	if *isSerial {
		for n := 0; running.Err() == nil; n++ {
			kind := kinds[n%len(kinds)]
			u.request(kind, known[kind])
			time.Sleep(*interval)
		}
	} else {
		for _, kind := range kinds {
			go u.repeat(running, *interval, kind, known[kind])
		}
		<-running.Done()
	}
	// The client may not have noticed yet that the lease is lost.
	if *isSerial && first != clientv3.NoLease {
		u.request("timeToLive", func(ctx context.Context) error {
			left, err := u.client.TimeToLive(ctx, first)
			if err == nil && left.TTL < 0 {
				report("leaseLost", 0, 0, nil)
			}
			return err
		})
	}
}

func probeClient() *clientv3.Client {
	name, password, _ := strings.Cut(*login, ":")
	config := clientv3.Config{
		Endpoints: flag.Args(), Logger: zap.NewNop(), Username: name, Password: password,
		DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 5 * time.Second,
	}
	var err error
	if *caFile != "" {
		config.TLS, err = transport.TLSInfo{TrustedCAFile: *caFile, CertFile: *certFile, KeyFile: *keyFile}.ClientConfig()
		must(err)
	}
	client, err := clientv3.New(config)
	must(err)
	return client
}

// keepLeases spreads the grants over one interval of renewal, and returns the first lease.
func (u *user) keepLeases() (first clientv3.LeaseID) {
	began, spread := time.Now(), time.Duration(*leaseTTL)*time.Second/3
	var granting sync.WaitGroup
	for granter := range grantsAtOnce {
		granting.Go(func() {
			for i := granter; i < *leases; i += grantsAtOnce {
				time.Sleep(time.Until(began.Add(spread * time.Duration(i) / time.Duration(*leases))))
				session := u.keptSession()
				if i == 0 {
					first = session.Lease()
				}
			}
		})
	}
	granting.Wait()
	return first
}

func errorOf(_ any, err error) error { return err }
