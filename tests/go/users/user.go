package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/metadata"
)

const (
	pace         = 100 * time.Millisecond
	leasesEach   = 5
	burstWriters = 3
	// A lease with this TTL outlasts every fault.
	longTTL = 3600
)

// user usually talks to one member only, so that a failover of the client cannot hide what that member does.
type user struct {
	member  int
	client  *clientv3.Client
	written *ledger
}

func newUser(member int, endpoints []string, written *ledger) *user {
	// With the default, the time to recover would be that of the client's backoff.
	redial := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: pace, Multiplier: 1, MaxDelay: pace},
		MinConnectTimeout: *requestTimeout,
	})
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   endpoints,
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{redial},
	})
	must(err)
	return &user{member, client, written}
}

func (u *user) start(running, holding context.Context) {
	go u.watch(running, "watch")
	load(running, u, u, u)
	u.contend(running, holding, "lock")
	for range leasesEach {
		u.keptSession()
		// A fault then meets the leases at different points between two renewals.
		time.Sleep(time.Duration(*leaseTTL) * time.Second / 3 / leasesEach)
	}
}

// startWithFailover is for the user with all endpoints. It has a watch and a lock's waiter on each member.
func (u *user) startWithFailover(running, holding context.Context) {
	endpoints := u.client.Endpoints()
	u.awaitConnections(running)
	var streams []context.Context
	for i := range endpoints {
		// Watches with equal metadata share a stream.
		stream := metadata.AppendToOutgoingContext(running, "stream", strconv.Itoa(i))
		<-u.client.Watch(stream, "/unused", clientv3.WithCreatedNotify())
		go u.watch(stream, fmt.Sprint("watch", i))
		streams = append(streams, stream)
	}
	for i, stream := range streams {
		u.contend(stream, holding, fmt.Sprint("lock", i))
	}
	// If three kinds of requests took turns among three members together, one kind could keep meeting the same member.
	separate := func() *user {
		other := newUser(u.member, endpoints, u.written)
		other.awaitConnections(running)
		return other
	}
	load(running, separate(), separate(), separate())
}

// awaitConnections returns once every member has answered. A client takes turns among those that it is connected to.
func (u *user) awaitConnections(running context.Context) {
	for seen := map[uint64]bool{}; len(seen) < len(u.client.Endpoints()); time.Sleep(pace / 10) {
		response, err := u.client.Get(running, keyPrefix, clientv3.WithSerializable())
		must(err)
		seen[response.Header.MemberId] = true
	}
}

func load(running context.Context, writer, reader, renewer *user) {
	lease, err := renewer.client.Grant(running, longTTL)
	must(err)
	go writer.repeat(running, pace, "write", writer.write)
	go reader.repeat(running, pace, "read", reader.read)
	go renewer.repeat(running, pace, "renewal", func(ctx context.Context) error {
		_, err := renewer.client.KeepAliveOnce(ctx, lease.ID)
		return err
	})
}

// expire renews a lease often until holding ends, so that its deadline is known, and reports when its key is gone.
func (u *user) expire(running, holding context.Context) {
	const key = "/expiring"
	lease, err := u.client.Grant(running, int64(*expiryTTL))
	must(err)
	put, err := u.client.Put(running, key, "", clientv3.WithLease(lease.ID))
	must(err)
	go func() {
		for ticks := time.Tick(pace); holding.Err() == nil; <-ticks {
			go u.client.KeepAliveOnce(holding, lease.ID)
		}
	}()
	go func() {
		response := <-u.client.Watch(running, key, clientv3.WithRev(put.Header.Revision+1))
		if len(response.Events) > 0 {
			report("expiry", u.member, 0, nil)
		}
	}()
}

// repeat does not wait for responses, so a gap between two successes is the member's and not a timeout of ours.
func (u *user) repeat(running context.Context, every time.Duration, kind string, call func(context.Context) error) {
	for ticks := time.Tick(every); running.Err() == nil; <-ticks {
		go u.request(kind, call)
	}
}

// burst keeps writes in flight for a second.
func (u *user) burst() {
	for range burstWriters {
		go func() {
			for began := time.Now(); time.Since(began) < time.Second; {
				u.request("write", u.write)
			}
		}()
	}
}

func (u *user) request(kind string, call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), *requestTimeout)
	defer cancel()
	began := time.Now()
	err := call(ctx)
	report(kind, u.member, time.Since(began), err)
}

func (u *user) write(ctx context.Context) error {
	key, value := keyPrefix+rand.Text(), make([]byte, *valueBytes)
	rand.Read(value)
	response, err := u.client.Put(ctx, key, string(value))
	if err == nil {
		u.written.add(key, response.Header.Revision)
	}
	return err
}

func (u *user) read(ctx context.Context) error {
	key, revision := u.written.latest()
	response, err := u.client.Get(ctx, key, clientv3.WithKeysOnly())
	if err == nil && revision > 0 && response.Count == 0 {
		u.violation("a read missed the acknowledged write of revision %d", revision)
	}
	return err
}

// watch expects each revision once and in order, because every change of this workload has one key.
func (u *user) watch(running context.Context, kind string) {
	next := int64(2)
	for response := range u.client.Watch(running, "", clientv3.WithPrefix(), clientv3.WithRev(next)) {
		for _, change := range response.Events {
			if change.Kv.ModRevision != next {
				u.violation("a watch got revision %d instead of %d", change.Kv.ModRevision, next)
			}
			next = change.Kv.ModRevision + 1
		}
		report(kind, u.member, 0, response.Err())
	}
}

// contend takes a lock, and has another session wait for it. The holder dies without unlocking when holding ends.
func (u *user) contend(running, holding context.Context, kind string) {
	name := fmt.Sprintf("/%s/%d", kind, u.member)
	holder, waiter := u.session(*lockTTL), u.session(longTTL)
	must(concurrency.NewMutex(holder, name).Lock(running))
	context.AfterFunc(holding, holder.Orphan)
	go func() {
		for ; running.Err() == nil; time.Sleep(pace) {
			if concurrency.NewMutex(waiter, name).Lock(running) == nil {
				report(kind, u.member, 0, nil)
				return
			}
		}
	}()
}

func (u *user) session(ttl int) *concurrency.Session {
	session, err := concurrency.NewSession(u.client, concurrency.WithTTL(ttl))
	must(err)
	return session
}

// keptSession keeps a lease alive, and reports if it is lost.
func (u *user) keptSession() *concurrency.Session {
	session := u.session(*leaseTTL)
	go func() {
		<-session.Done()
		report("leaseLost", u.member, 0, nil)
	}()
	return session
}

func (u *user) violation(format string, args ...any) {
	report("violation", u.member, 0, fmt.Errorf(format, args...))
}
