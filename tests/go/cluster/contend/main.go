// Command contend takes turns at a lock and at an election with other programs, and checks that it is alone each time.
// It uses etcd's own package for both. The other programs do the same with our client: see tests/e2e/client/contend.js.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"strconv"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var (
	endpoint = flag.String("endpoint", "", "host and port of the member")
	workers  = flag.Int("workers", 3, "number of sessions")
	turns    = flag.Int("turns", 20, "how often each session holds the lock, and leads")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	var all sync.WaitGroup
	for i := range *workers {
		all.Go(func() {
			if err := contend(context.Background(), fmt.Sprintf("go-%d", i)); err != nil {
				log.Fatalf("WRONG: go-%d: %v", i, err)
			}
		})
	}
	all.Wait()
}

func contend(ctx context.Context, name string) error {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}})
	if err != nil {
		return err
	}
	defer client.Close()
	session, err := concurrency.NewSession(client)
	if err != nil {
		return err
	}
	defer session.Close()
	mutex := concurrency.NewMutex(session, "contended/lock")
	election := concurrency.NewElection(session, "contended/election")
	for range *turns {
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		if err := alone(ctx, client, "lock", name, mutex.Key()); err != nil {
			return err
		}
		if err := mutex.Unlock(ctx); err != nil {
			return err
		}
		if err := election.Campaign(ctx, name); err != nil {
			return err
		}
		if err := alone(ctx, client, "election", name, election.Key()); err != nil {
			return err
		}
		if err := election.Resign(ctx); err != nil {
			return err
		}
	}
	return nil
}

// alone fails if anybody else is between its two transactions, or had a greater token before.
func alone(ctx context.Context, client *clientv3.Client, what, name, key string) error {
	held, err := client.Get(ctx, key)
	if err != nil {
		return err
	}
	token := held.Kvs[0].CreateRevision
	holder, last := "holder/"+what, "token/"+what
	enter, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.Version(holder), "=", 0)).
		Then(clientv3.OpPut(holder, name), clientv3.OpGet(last), clientv3.OpPut(last, strconv.FormatInt(token, 10))).
		Else(clientv3.OpGet(holder)).
		Commit()
	if err != nil {
		return err
	}
	if !enter.Succeeded {
		return fmt.Errorf("%s is held by %s, too", what, enter.Responses[0].GetResponseRange().Kvs[0].Value)
	}
	if before := enter.Responses[1].GetResponseRange().Kvs; len(before) > 0 {
		if value, err := strconv.ParseInt(string(before[0].Value), 10, 64); err != nil || value >= token {
			return fmt.Errorf("%s has token %d after %d", what, token, value)
		}
	}
	_, err = client.Txn(ctx).Then(clientv3.OpDelete(holder), clientv3.OpPut(fmt.Sprintf("turn/%s/%d", what, token), name)).Commit()
	return err
}
