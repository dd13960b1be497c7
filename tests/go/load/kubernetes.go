package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/v3"
)

const (
	kinds        = 10
	pageKeys     = 100
	eventsALease = 1000
)

// apiServer calls etcd as kube-apiserver does. Each caller updates objects of its own, so no comparison fails.
type apiServer struct {
	client    *clientv3.Client
	number    int
	value     string
	revisions []int64
	lease     clientv3.LeaseID
	events    int
}

// kubernetesOperation creates `keys` objects of ten kinds, watches each kind, and compacts every two seconds. Of 200
// calls, 160 update an object, 20 read one, 19 create an event with a lease, and one lists a kind in pages.
func kubernetesOperation(pool []*clientv3.Client) call {
	callers := make([]*apiServer, *clients)
	created := make(chan error)
	for i := range callers {
		callers[i] = &apiServer{client: pool[i%len(pool)], number: i, value: randomValue(*valueSize), revisions: make([]int64, *keys / *clients)}
		go func() { created <- callers[i].createAll() }()
	}
	for range callers {
		if err := <-created; err != nil {
			log.Fatal(err)
		}
	}
	for kind := range kinds {
		go follow(pool[kind%len(pool)], kind)
	}
	go compactRegularly(pool[0])
	return func(client int, r *rand.Rand, _ int64) error {
		caller := callers[client]
		object := r.Intn(len(caller.revisions))
		switch share := r.Intn(200); {
		case share < 160:
			return caller.update(object)
		case share < 180:
			_, err := caller.client.Get(context.Background(), caller.key(object))
			return err
		case share < 199:
			return caller.createEvent()
		default:
			return caller.list(r.Intn(kinds))
		}
	}
}

func kindPrefix(kind int) string { return fmt.Sprintf("/registry/kind%d/", kind) }

func (s *apiServer) key(object int) string {
	return fmt.Sprintf("%sdefault/object-%d-%d", kindPrefix(object%kinds), s.number, object)
}

func (s *apiServer) createAll() error {
	for object := range s.revisions {
		if err := s.update(object); err != nil {
			return err
		}
	}
	return nil
}

func (s *apiServer) update(object int) (err error) {
	s.revisions[object], err = s.compareAndPut(s.key(object), s.revisions[object], s.value)
	return err
}

func (s *apiServer) createEvent() error {
	if s.events%eventsALease == 0 {
		granted, err := s.client.Grant(context.Background(), 3600)
		if err != nil {
			return err
		}
		s.lease = granted.ID
	}
	s.events++
	key := fmt.Sprintf("/registry/events/default/event-%d-%d", s.number, s.events)
	_, err := s.compareAndPut(key, 0, s.value[:min(600, len(s.value))], clientv3.WithLease(s.lease))
	return err
}

func (s *apiServer) compareAndPut(key string, revision int64, value string, options ...clientv3.OpOption) (int64, error) {
	done, err := s.client.Txn(context.Background()).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, value, options...)).
		Else(clientv3.OpGet(key)).
		Commit()
	if err != nil {
		return 0, err
	}
	if !done.Succeeded {
		return 0, fmt.Errorf("%s is not at revision %d", key, revision)
	}
	return done.Header.Revision, nil
}

func (s *apiServer) list(kind int) error {
	from, revision := kindPrefix(kind), int64(0)
	end := clientv3.GetPrefixRangeEnd(from)
	for {
		page, err := s.client.Get(context.Background(), from, clientv3.WithRange(end), clientv3.WithLimit(pageKeys), clientv3.WithRev(revision))
		if errors.Is(err, rpctypes.ErrCompacted) {
			return s.list(kind)
		}
		if err != nil || !page.More {
			return err
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func follow(c *clientv3.Client, kind int) {
	// A watcher that falls behind a compaction starts again, as a watch cache does.
	for {
		for range c.Watch(context.Background(), kindPrefix(kind), clientv3.WithPrefix(), clientv3.WithPrevKV()) {
		}
	}
}

// compactRegularly compacts to the revision of the previous round.
func compactRegularly(c *clientv3.Client) {
	var revision int64
	for range time.Tick(2 * time.Second) {
		if revision > 0 {
			if _, err := c.Compact(context.Background(), revision); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
				log.Fatal(err)
			}
		}
		now, err := c.Get(context.Background(), "compact_rev_key")
		if err != nil {
			log.Fatal(err)
		}
		revision = now.Header.Revision
	}
}
