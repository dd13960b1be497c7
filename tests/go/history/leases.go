package main

import (
	"context"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/status"
)

const (
	leaseNotFound = "etcdserver: requested lease not found"
	// longTTL is longer than any run, so these leases must all exist at the end.
	longTTL = 3600
)

// lease performs one random operation on this worker's leases.
func (w *worker) lease(t *Target) {
	if len(w.leases) < 3 || w.random.IntN(8) == 0 {
		w.grant(t)
		return
	}
	at := w.random.IntN(len(w.leases))
	lease := w.leases[at]
	switch n := w.random.IntN(10); {
	case n < 6:
		if !w.keepAlive(t, lease) {
			w.forget(at)
		}
	case n < 8:
		w.timeToLive(t, lease)
	case lease.TTL < longTTL*time.Second:
		// Half of the short leases are revoked, the others are left to expire.
		if w.random.IntN(2) == 0 {
			w.revoke(t, lease)
		}
		w.forget(at)
	}
}

func (w *worker) forget(at int) { w.leases = append(w.leases[:at], w.leases[at+1:]...) }

func (w *worker) grant(t *Target) {
	ttl := int64(2 + w.random.IntN(4))
	if w.random.IntN(4) == 0 {
		ttl = longTTL
	}
	from := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	// Long leases get an id from the client, so that a lease is known even if the response is lost.
	id := int64(0)
	if ttl == longTTL {
		id = 1 + w.random.Int64N(1<<62)
	}
	answer, err := pb.NewLeaseClient(t.Client.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
	if !w.leaseDone(t, "LeaseGrant", from, err, nil) {
		w.load.mu.Lock()
		w.load.maybe[id] = true
		w.load.mu.Unlock()
		return
	}
	lease := &Lease{ID: answer.ID, TTL: time.Duration(answer.TTL) * time.Second, AliveUntil: from.Add(time.Duration(answer.TTL) * time.Second)}
	w.leases = append(w.leases, lease)
	l := w.load
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leases[lease.ID] != nil {
		l.Report.Wrong("lease %x was granted twice", lease.ID)
	}
	l.leases[lease.ID] = lease
	l.leaseIDs = append(l.leaseIDs, lease.ID)
	// Dead leases stay selectable for a while, because writes that use them must be refused.
	if len(l.leaseIDs) > 24 {
		l.leaseIDs = l.leaseIDs[1:]
	}
}

// keepAlive reports whether the lease is still usable.
func (w *worker) keepAlive(t *Target, lease *Lease) bool {
	from := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	answer, err := t.Client.KeepAliveOnce(ctx, clientv3.LeaseID(lease.ID))
	if !w.leaseDone(t, "LeaseKeepAlive", from, err, lease) {
		return status.Convert(err).Message() != leaseNotFound
	}
	l := w.load
	l.mu.Lock()
	defer l.mu.Unlock()
	if answer.TTL != int64(lease.TTL/time.Second) {
		l.Report.Wrong("lease %x of %s was renewed for %d s on %s", lease.ID, lease.TTL, answer.TTL, t.Name)
	}
	if !lease.RevokedFrom.IsZero() {
		l.Report.Wrong("lease %x was renewed on %s after its revocation", lease.ID, t.Name)
	}
	lease.AliveUntil = from.Add(lease.TTL)
	return true
}

func (w *worker) timeToLive(t *Target, lease *Lease) {
	from := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	answer, err := t.Client.TimeToLive(ctx, clientv3.LeaseID(lease.ID), clientv3.WithAttachedKeys())
	if !w.leaseDone(t, "LeaseTimeToLive", from, err, lease) {
		return
	}
	// For a lease that is gone, the TTL is -1 and there is no error. It also falls below zero while an end is due.
	if answer.TTL < 0 && w.load.mayBeGone(lease.ID, time.Now()) {
		return
	}
	if answer.GrantedTTL != int64(lease.TTL/time.Second) || answer.TTL > LongestTTL(answer.GrantedTTL) || answer.TTL < 0 {
		w.load.Report.Wrong("lease %x of %s has, according to %s, %d of %d s left", lease.ID, lease.TTL, t.Name, answer.TTL, answer.GrantedTTL)
	}
}

// LongestTTL returns how many seconds a lease can have left. A new leader adds an election timeout.
func LongestTTL(granted int64) int64 { return granted + int64(electionTimeout/time.Second) }

func (w *worker) revoke(t *Target, lease *Lease) {
	from := time.Now()
	w.load.mu.Lock()
	lease.RevokedFrom = from
	w.load.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_, err := t.Client.Revoke(ctx, clientv3.LeaseID(lease.ID))
	w.leaseDone(t, "LeaseRevoke", from, err, lease)
}

// leaseDone records the call and reports whether it succeeded.
func (w *worker) leaseDone(t *Target, what string, from time.Time, err error, lease *Lease) bool {
	s := w.load.Report
	s.Count("requests", 1)
	s.Count("lease calls", 1)
	if err == nil {
		return true
	}
	excuse := ""
	text := status.Convert(err).Message()
	if text == leaseNotFound && lease != nil && w.load.mayBeGone(lease.ID, time.Now()) {
		excuse = text
	}
	w.load.failed(Failure{Member: t.Name, What: what, From: from, Till: time.Now(), Err: err, Excuse: excuse})
	return false
}

// mayBeGone reports whether a lease may have ended by `now`.
func (l *Load) mayBeGone(id int64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lease := l.leases[id]
	return lease != nil && (!lease.RevokedFrom.IsZero() || now.After(lease.AliveUntil))
}

// LastingLeases returns the ids of the leases that must remain, which are the long ones, and of those that may.
func (l *Load) LastingLeases() map[string][]string {
	ids := map[string][]string{"must": {}, "may": {}}
	for id, lease := range l.leases {
		if lease.RevokedFrom.IsZero() && time.Until(lease.AliveUntil) > time.Minute {
			ids["must"] = append(ids["must"], strconv.FormatInt(id, 10))
		}
	}
	for id := range l.maybe {
		ids["may"] = append(ids["may"], strconv.FormatInt(id, 10))
	}
	return ids
}

// KeepSession keeps a lease alive as a session does. The lease must last until the load stops.
func (l *Load) KeepSession(t *Target) {
	ctx, cancel := context.WithCancel(context.Background())
	lease, err := t.Client.Grant(ctx, 20)
	must(err)
	renewals, err := t.Client.KeepAlive(ctx, lease.ID)
	must(err)
	over := make(chan struct{})
	go func() {
		defer close(over)
		for range renewals {
			l.Report.Count("renewals of the session's lease", 1)
		}
		if ctx.Err() == nil {
			l.Report.Wrong("the session's lease was lost")
		}
	}()
	l.endSession = func() {
		cancel()
		<-over
		// Unlike a revocation, this can be repeated if the leader changes.
		left, err := t.Client.TimeToLive(context.Background(), lease.ID)
		if err != nil || left.TTL < 0 {
			l.Report.Wrong("the session's lease was gone at the end: %v %v", left, err)
		}
		_, _ = t.Client.Revoke(context.Background(), lease.ID)
	}
}
