package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/v3"
)

const (
	pageKeys  = 500
	podPrefix = "/registry/pods/"
)

// pageTimes are those of the full pages of pods, after the warm-up.
var pageTimes struct {
	sync.Mutex
	all []time.Duration
}

func withPageTimes(figures result) result {
	pageTimes.Lock()
	defer pageTimes.Unlock()
	figures["pageP50Ms"] = withLatencies(result{}, pageTimes.all)["p50Ms"]
	return figures
}

// A kind is one resource type of Kubernetes.
type kind struct {
	prefix string
	// percent is its share of the writes.
	percent int
	// value picks a value of the largest size, of which a write takes at least bytesMin.
	value    func(r *rand.Rand) string
	bytesMin int
	// objects are updated in turn. A kind without any gets a new key with a lease for each write, as events do.
	objects []object
	writes  atomic.Int64
}

type object struct {
	sync.Mutex
	revision int64
}

func newKind(name string, percent, objects, bytesMin, bytesMax int) *kind {
	return &kind{prefix: "/registry/" + name + "/", percent: percent, value: valuesOf(bytesMax), bytesMin: bytesMin, objects: make([]object, objects)}
}

// kubernetesOperation writes as the API servers of a cluster with `keys` nodes do, one on each connection. Each of them
// watches every kind. In each `interval`, all kinds are listed in pages, and the interval before is compacted.
func kubernetesOperation(pool []*clientv3.Client) call {
	kinds := []*kind{newKind("leases", 100, *keys, 900, 900)}
	if *work == "kubernetes" {
		kinds[0].percent = 40
		kinds = append(kinds, newKind("pods", 35, 5**keys, 6000, 20000), newKind("minions", 5, *keys, 10000, 55000), newKind("events", 20, 0, 500, 900))
	}
	lease, err := pool[0].Grant(context.Background(), 3600)
	must(err)
	var mix []*kind
	for _, k := range kinds {
		k.createAll(pool[0])
		for _, c := range pool[:min(*watchers, len(pool))] {
			go k.watch(c)
		}
		for range k.percent {
			mix = append(mix, k)
		}
	}
	go requestProgress(pool)
	go listAndCompact(pool[0], kinds)
	return func(client int, r *rand.Rand, _ int64) error {
		return mix[r.Intn(len(mix))].write(pool[client%len(pool)], r, lease.ID)
	}
}

// podOperation creates one of `keys` pods, or lists them all at one revision.
func podOperation(c *clientv3.Client) call {
	pods := newKind("pods", 100, *keys, *valueSize, *valueSize)
	return func(_ int, r *rand.Rand, _ int64) error {
		if *work == "create-pods" {
			return pods.write(c, r, clientv3.NoLease)
		}
		now, err := c.Get(context.Background(), "revision")
		if err != nil {
			return err
		}
		if listed := pods.list(c, now.Header.Revision); listed != *keys {
			return fmt.Errorf("%d pods", listed)
		}
		return nil
	}
}

func (k *kind) createAll(c *clientv3.Client) {
	var created atomic.Int64
	var wait sync.WaitGroup
	for writer := range 50 {
		wait.Go(func() {
			r := rand.New(rand.NewSource(int64(-writer)))
			for created.Add(1) <= int64(len(k.objects)) {
				must(k.write(c, r, clientv3.NoLease))
			}
		})
	}
	wait.Wait()
}

func (k *kind) write(c *clientv3.Client, r *rand.Rand, lease clientv3.LeaseID) error {
	n := int(k.writes.Add(1))
	target, value := &object{}, k.value(r)
	value = value[:k.bytesMin+r.Intn(len(value)-k.bytesMin+1)]
	if len(k.objects) > 0 {
		n %= len(k.objects)
		target, lease = &k.objects[n], clientv3.NoLease
	}
	// Keys are not written in the order in which they are listed.
	key := fmt.Sprintf("%sdefault/object-%08x", k.prefix, uint32(n)*0x9e3779b1)
	target.Lock()
	defer target.Unlock()
	done, err := c.Txn(context.Background()).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", target.revision)).
		Then(clientv3.OpPut(key, value, clientv3.WithLease(lease))).
		Else(clientv3.OpGet(key)).
		Commit()
	if err != nil {
		return err
	}
	if !done.Succeeded {
		return fmt.Errorf("%s is not at revision %d", key, target.revision)
	}
	target.revision = done.Header.Revision
	return nil
}

// watch ends the run if it falls behind a compaction, because a server could otherwise gain by starving its watchers.
func (k *kind) watch(c *clientv3.Client) {
	for response := range c.Watch(context.Background(), k.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV()) {
		must(response.Err())
	}
}

func (k *kind) list(c *clientv3.Client, revision int64) (listed int) {
	for from := k.prefix; ; {
		began := time.Now()
		page, err := c.Get(context.Background(), from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(k.prefix)), clientv3.WithLimit(pageKeys), clientv3.WithRev(revision))
		must(err)
		if k.prefix == podPrefix && len(page.Kvs) == pageKeys && counting.Load() {
			pageTimes.Lock()
			pageTimes.all = append(pageTimes.all, time.Since(began))
			pageTimes.Unlock()
		}
		listed += len(page.Kvs)
		if !page.More {
			return listed
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func requestProgress(pool []*clientv3.Client) {
	for range time.Tick(time.Second) {
		for _, c := range pool {
			must(c.RequestProgress(context.Background()))
		}
	}
}

func listAndCompact(c *clientv3.Client, kinds []*kind) {
	previous := int64(1)
	for range time.Tick(*interval) {
		marker, err := c.Put(context.Background(), "compact_rev_key", fmt.Sprint(previous))
		must(err)
		for _, k := range kinds {
			k.list(c, marker.Header.Revision)
		}
		_, err = c.Compact(context.Background(), previous)
		must(err)
		previous = marker.Header.Revision
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
