// Command go takes turns with other programs at the recipes of etcd's Go packages, until the key "over" exists, and
// checks that it is alone when it should be. Others do the same with our recipes: see tests/e2e/recipes/worker.js.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

var (
	endpoint = flag.String("endpoint", "", "host and port of the member")
	name     = flag.String("name", "go", "of this worker, different from all others")
	rounds   = flag.Int("rounds", 0, "how often the group begins and ends together, before the turns")
	size     = flag.Int("size", 0, "of the group")
)

// Nobody may lose a lease because the machine is slow. The leases of workers that were killed are revoked.
const ttlSeconds = 600

type worker struct {
	client  *clientv3.Client
	session *concurrency.Session
	turns   int
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := work(context.Background()); err != nil {
		log.Fatalf("WRONG: %s: %v", *name, err)
	}
}

func work(ctx context.Context) error {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}})
	if err != nil {
		return err
	}
	defer client.Close()
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttlSeconds))
	if err != nil {
		return err
	}
	defer session.Close()
	fmt.Printf("lease %d\n", session.Lease())
	w := &worker{client: client, session: session}
	if err := recipe.NewBarrier(client, "start").Wait(); err != nil {
		return err
	}
	for round := range *rounds {
		if err := w.together(ctx, round); err != nil {
			return err
		}
	}
	for {
		over, err := client.Get(ctx, "over")
		if err != nil || len(over.Kvs) > 0 {
			return err
		}
		w.turns++
		for _, turn := range []func(context.Context) error{w.lock, w.lead, w.readOrWrite, w.queue, w.priorityQueue} {
			if err := turn(ctx); err != nil {
				return err
			}
		}
	}
}

// together checks that nobody begins before all have come, and that nobody leaves before all have ended.
func (w *worker) together(ctx context.Context, round int) error {
	barrier := recipe.NewDoubleBarrier(w.session, fmt.Sprintf("together/%d", round), *size)
	for _, step := range []struct {
		sign string
		pass func() error
	}{{"come", barrier.Enter}, {"gone", barrier.Leave}} {
		prefix := fmt.Sprintf("%s/%d/", step.sign, round)
		if _, err := w.client.Put(ctx, prefix+*name, ""); err != nil {
			return err
		}
		if err := step.pass(); err != nil {
			return err
		}
		signs, err := w.client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		if int(signs.Count) != *size {
			return fmt.Errorf("passed a double barrier in round %d, but only %d have %s", round, signs.Count, step.sign)
		}
	}
	return nil
}

func (w *worker) lock(ctx context.Context) error {
	mutex := concurrency.NewMutex(w.session, "shared/lock")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	if err := w.alone(ctx, "lock", "holder/lock", clientv3.Compare(clientv3.Version("holder/lock"), "=", 0)); err != nil {
		return err
	}
	return mutex.Unlock(ctx)
}

func (w *worker) lead(ctx context.Context) error {
	election := concurrency.NewElection(w.session, "shared/election")
	if err := election.Campaign(ctx, *name); err != nil {
		return err
	}
	if err := w.alone(ctx, "election", "holder/election", clientv3.Compare(clientv3.Version("holder/election"), "=", 0)); err != nil {
		return err
	}
	return election.Resign(ctx)
}

func (w *worker) readOrWrite(ctx context.Context) error {
	mutex := recipe.NewRWMutex(w.session, "shared/rw")
	if w.turns%3 == 0 {
		if err := mutex.Lock(); err != nil {
			return err
		}
		nobody := clientv3.Compare(clientv3.Version("holder/rw/"), "=", 0).WithPrefix()
		if err := w.alone(ctx, "write", "holder/rw/write", nobody); err != nil {
			return err
		}
		return mutex.Unlock()
	}
	if err := mutex.RLock(); err != nil {
		return err
	}
	noWriter := clientv3.Compare(clientv3.Version("holder/rw/write"), "=", 0)
	if err := w.alone(ctx, "read", "holder/rw/"+*name, noWriter); err != nil {
		return err
	}
	return mutex.RUnlock()
}

// alone fails if somebody is there who must not be. The holder key ends with the lease, as the lock does.
func (w *worker) alone(ctx context.Context, what, holder string, nobody clientv3.Cmp) error {
	enter := clientv3.OpPut(holder, *name, clientv3.WithLease(w.session.Lease()))
	entered, err := w.client.Txn(ctx).If(nobody).Then(enter).Commit()
	if err != nil {
		return err
	}
	if !entered.Succeeded {
		return fmt.Errorf("%s: somebody else is there, too", what)
	}
	turn := clientv3.OpPut(fmt.Sprintf("turn/%s/%s/%d", what, *name, w.turns), "")
	_, err = w.client.Txn(ctx).Then(clientv3.OpDelete(holder), turn).Commit()
	return err
}

func (w *worker) queue(ctx context.Context) error {
	queue := recipe.NewQueue(w.client, "shared-queue")
	return w.exchange(ctx, "queue", queue.Enqueue, queue.Dequeue)
}

func (w *worker) priorityQueue(ctx context.Context) error {
	queue := recipe.NewPriorityQueue(w.client, "shared-priorities")
	add := func(item string) error { return queue.Enqueue(item, uint16(w.turns%3)) }
	return w.exchange(ctx, "priority", add, queue.Dequeue)
}

// exchange adds an item, and takes one. So there is always one for everybody.
func (w *worker) exchange(ctx context.Context, what string, add func(string) error, take func() (string, error)) error {
	item := fmt.Sprintf("%s-%d", *name, w.turns)
	if err := add(item); err != nil {
		return err
	}
	if _, err := w.client.Put(ctx, "added/"+what+"/"+item, ""); err != nil {
		return err
	}
	item, err := take()
	if err != nil {
		return err
	}
	taken := "taken/" + what + "/" + item
	once, err := w.client.Txn(ctx).
		If(clientv3.Compare(clientv3.Version(taken), "=", 0)).
		Then(clientv3.OpPut(taken, *name)).
		Commit()
	if err == nil && !once.Succeeded {
		return fmt.Errorf("%s: %s was taken twice", what, item)
	}
	return err
}
