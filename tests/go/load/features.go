package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// step is one use of a feature. `n` counts the steps of all callers.
type step func(c *clientv3.Client, r *rand.Rand, n int) error

// txnOps is the most operations that a transaction may have by default.
const txnOps = 128

var background = context.Background()

// featureOperation returns one of the kinds of work that bench/features times.
func featureOperation(name string) step {
	for _, table := range []map[string]step{writeSteps(), readSteps(), watchSteps(), leaseSteps(), recipeSteps(), adminSteps()} {
		if found, ok := table[name]; ok {
			return found
		}
	}
	log.Fatalf("no such work: %s", name)
	return nil
}

func errorOf[T any](_ T, err error) error { return err }

// scattered numbers all keys in an order that has nothing to do with their own.
func scattered(n int) string { return key(n * 2654435761 % *keys) }

// commitEach runs a transaction with the operations from `first` up to `end`.
func commitEach(c *clientv3.Client, first, end int, op func(i int) clientv3.Op) error {
	var ops []clientv3.Op
	for i := first; i < end; i++ {
		ops = append(ops, op(i))
	}
	return errorOf(c.Txn(background).Then(ops...).Commit())
}

func writeSteps() map[string]step {
	value := valuesOf(*valueSize)
	return map[string]step{
		"load": func(c *clientv3.Client, r *rand.Rand, n int) error {
			return commitEach(c, n*txnOps, min(*keys, (n+1)*txnOps), func(i int) clientv3.Op {
				return clientv3.OpPut(scattered(i), value(r))
			})
		},
		"put-previous": func(c *clientv3.Client, r *rand.Rand, _ int) error {
			return errorOf(c.Put(background, key(r.Intn(*keys)), value(r), clientv3.WithPrevKV()))
		},
		"nested-txn": func(c *clientv3.Client, r *rand.Rand, _ int) error {
			first := r.Intn(*keys)
			return commitEach(c, first, first+8, func(i int) clientv3.Op {
				exists := clientv3.Compare(clientv3.Version(key(i)), ">", 0)
				put := []clientv3.Op{clientv3.OpPut(key(i), value(r))}
				return clientv3.OpTxn([]clientv3.Cmp{exists}, []clientv3.Op{clientv3.OpGet(key(i))}, put)
			})
		},
		"delete": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			return errorOf(c.Delete(background, key(n), clientv3.WithPrevKV()))
		},
		"delete-range": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			return errorOf(c.Delete(background, key(n**rangeKeys), clientv3.WithRange(key((n+1)**rangeKeys))))
		},
	}
}

func readSteps() map[string]step {
	list := func(options ...clientv3.OpOption) step {
		options = append(options, clientv3.WithPrefix())
		return func(c *clientv3.Client, _ *rand.Rand, _ int) error {
			got, err := c.Get(background, *prefix, options...)
			if err == nil && got.Count != int64(*keys) {
				return fmt.Errorf("%d keys", got.Count)
			}
			return err
		}
	}
	limit := clientv3.WithLimit(int64(*rangeKeys))
	return map[string]step{
		"serializable-get": func(c *clientv3.Client, r *rand.Rand, _ int) error {
			return errorOf(c.Get(background, key(r.Intn(*keys)), clientv3.WithSerializable()))
		},
		"wide-get": func(c *clientv3.Client, r *rand.Rand, _ int) error {
			return commitEach(c, 0, txnOps, func(int) clientv3.Op { return clientv3.OpGet(key(r.Intn(*keys))) })
		},
		"compare-range": func(c *clientv3.Client, r *rand.Rand, _ int) error {
			first := r.Intn(*keys)
			differs := clientv3.Compare(clientv3.Value(key(first)), "!=", "").WithRange(key(first + *rangeKeys))
			return errorOf(c.Txn(background).If(differs).Commit())
		},
		// The range ends with the page, because etcd would count all the keys after it.
		"page": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			first := n * *rangeKeys % *keys
			return errorOf(c.Get(background, key(first), clientv3.WithRange(key(first+*rangeKeys)), limit))
		},
		"list":          list(),
		"list-keys":     list(clientv3.WithKeysOnly()),
		"count":         list(clientv3.WithCountOnly()),
		"list-last":     list(limit, clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend)),
		"list-newest":   list(limit, clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)),
		"list-by-value": list(limit, clientv3.WithSort(clientv3.SortByValue, clientv3.SortAscend)),
		"list-filtered": list(clientv3.WithMaxModRev(10)),
		"list-streamed": func(c *clientv3.Client, _ *rand.Rand, _ int) error {
			stream, err := c.GetStream(background, *prefix, clientv3.WithPrefix())
			if err != nil {
				return err
			}
			return errorOf(clientv3.GetStreamToGetResponse(stream))
		},
	}
}

// receive reads a watch until it has delivered `count` events.
func receive(watch clientv3.WatchChan, count int) error {
	for count > 0 {
		response, isOpen := <-watch
		if !isOpen || response.Err() != nil {
			return errors.Join(errors.New("the watch ended"), response.Err())
		}
		count -= len(response.Events)
	}
	return nil
}

func watchSteps() map[string]step {
	value := valuesOf(*valueSize)
	replay := func(options ...clientv3.OpOption) step {
		options = append(options, clientv3.WithPrefix(), clientv3.WithRev(1))
		return func(c *clientv3.Client, _ *rand.Rand, _ int) error {
			ctx, cancel := context.WithCancel(background)
			defer cancel()
			return receive(c.Watch(ctx, *prefix, options...), *keys)
		}
	}
	return map[string]step{
		"replay":          replay(),
		"replay-previous": replay(clientv3.WithPrevKV()),
		"open-watch": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			created := <-c.Watch(background, key(n), clientv3.WithCreatedNotify())
			return created.Err()
		},
		// Each step opens `watchers` watches of its own key, and puts that key `keys` times.
		"fan-out": func(c *clientv3.Client, r *rand.Rand, n int) (err error) {
			ctx, cancel := context.WithCancel(background)
			defer cancel()
			watches := make([]clientv3.WatchChan, *watchers)
			for i := range watches {
				watches[i] = c.Watch(ctx, key(n), clientv3.WithCreatedNotify())
				<-watches[i]
			}
			for range *keys {
				err = errors.Join(err, errorOf(c.Put(ctx, key(n), value(r))))
				for _, watch := range watches {
					err = errors.Join(err, receive(watch, 1))
				}
			}
			return err
		},
	}
}

// leaseSteps work on the leases 1 to `keys`, which "grant" creates.
func leaseSteps() map[string]step {
	value := valuesOf(*valueSize)
	lease := func(n int) clientv3.LeaseID { return clientv3.LeaseID(n%*keys + 1) }
	return map[string]step{
		"grant": func(c *clientv3.Client, r *rand.Rand, n int) error {
			_, err := clientv3.RetryLeaseClient(c).LeaseGrant(background, &pb.LeaseGrantRequest{ID: int64(lease(n)), TTL: 3600})
			for first := 0; err == nil && first < *rangeKeys; first += txnOps {
				err = commitEach(c, first, min(first+txnOps, *rangeKeys), func(i int) clientv3.Op {
					return clientv3.OpPut(key(n**rangeKeys+i), value(r), clientv3.WithLease(lease(n)))
				})
			}
			return err
		},
		"revoke": func(c *clientv3.Client, _ *rand.Rand, n int) error { return errorOf(c.Revoke(background, lease(n))) },
		"renew": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			return errorOf(c.KeepAliveOnce(background, lease(n)))
		},
		"time-to-live": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			return errorOf(c.TimeToLive(background, lease(n), clientv3.WithAttachedKeys()))
		},
		"leases": func(c *clientv3.Client, _ *rand.Rand, _ int) error { return errorOf(c.Leases(background)) },
		"expire": func(c *clientv3.Client, r *rand.Rand, n int) error {
			granted, err := c.Grant(background, 2)
			if err != nil {
				return err
			}
			deletions := c.Watch(background, key(n), clientv3.WithFilterPut())
			if _, err := c.Put(background, key(n), value(r), clientv3.WithLease(granted.ID)); err != nil {
				return err
			}
			return receive(deletions, 1)
		},
	}
}

func recipeSteps() map[string]step {
	value := valuesOf(*valueSize)
	withLease := func(use func(c *clientv3.Client, name []byte, lease int64) error) step {
		return func(c *clientv3.Client, _ *rand.Rand, n int) error {
			granted, err := c.Grant(background, 600)
			if err != nil {
				return err
			}
			return errors.Join(use(c, []byte(key(n%*keys)), int64(granted.ID)), errorOf(c.Revoke(background, granted.ID)))
		}
	}
	var session *concurrency.Session
	return map[string]step{
		"lock-service": withLease(func(c *clientv3.Client, name []byte, lease int64) error {
			service := v3lockpb.NewLockClient(c.ActiveConnection())
			held, err := service.Lock(background, &v3lockpb.LockRequest{Name: name, Lease: lease})
			if err != nil {
				return err
			}
			return errorOf(service.Unlock(background, &v3lockpb.UnlockRequest{Key: held.Key}))
		}),
		"election-service": withLease(func(c *clientv3.Client, name []byte, lease int64) error {
			service := v3electionpb.NewElectionClient(c.ActiveConnection())
			won, err := service.Campaign(background, &v3electionpb.CampaignRequest{Name: name, Lease: lease})
			if err != nil {
				return err
			}
			return errors.Join(
				errorOf(service.Proclaim(background, &v3electionpb.ProclaimRequest{Leader: won.Leader, Value: name})),
				errorOf(service.Leader(background, &v3electionpb.LeaderRequest{Name: name})),
				errorOf(service.Resign(background, &v3electionpb.ResignRequest{Leader: won.Leader})))
		}),
		// For a single caller, who keeps one session.
		"lock": func(c *clientv3.Client, _ *rand.Rand, n int) (err error) {
			if n == 0 {
				if session, err = concurrency.NewSession(c); err != nil {
					return err
				}
			}
			mutex := concurrency.NewMutex(session, key(n))
			return errors.Join(mutex.Lock(background), mutex.Unlock(background))
		},
		"queue": func(c *clientv3.Client, r *rand.Rand, n int) error {
			queue := recipe.NewQueue(c, key(n))
			return errors.Join(queue.Enqueue(value(r)), errorOf(queue.Dequeue()))
		},
		"stm": func(c *clientv3.Client, r *rand.Rand, n int) error {
			return errorOf(concurrency.NewSTM(c, func(stm concurrency.STM) error {
				stm.Get(key(n))
				stm.Put(key(n), value(r))
				return nil
			}))
		},
	}
}

func adminSteps() map[string]step {
	simple := func(use func(c *clientv3.Client) error) step {
		return func(c *clientv3.Client, _ *rand.Rand, _ int) error { return use(c) }
	}
	return map[string]step{
		"status":     simple(func(c *clientv3.Client) error { return errorOf(c.Status(background, c.Endpoints()[0])) }),
		"members":    simple(func(c *clientv3.Client) error { return errorOf(c.MemberList(background)) }),
		"alarms":     simple(func(c *clientv3.Client) error { return errorOf(c.AlarmList(background)) }),
		"hash-kv":    simple(func(c *clientv3.Client) error { return errorOf(c.HashKV(background, c.Endpoints()[0], 0)) }),
		"defragment": simple(func(c *clientv3.Client) error { return errorOf(c.Defragment(background, c.Endpoints()[0])) }),
		"hash": simple(func(c *clientv3.Client) error {
			return errorOf(pb.NewMaintenanceClient(c.ActiveConnection()).Hash(background, &pb.HashRequest{}))
		}),
		"snapshot": simple(func(c *clientv3.Client) error {
			snapshot, err := c.Snapshot(background)
			if err != nil {
				return err
			}
			return errors.Join(errorOf(io.Copy(io.Discard, snapshot)), snapshot.Close())
		}),
		"compact": simple(func(c *clientv3.Client) error {
			got, err := c.Get(background, *prefix)
			if err != nil {
				return err
			}
			return errorOf(c.Compact(background, got.Header.Revision, clientv3.WithCompactPhysical()))
		}),
		"login": simple(func(c *clientv3.Client) error { return errorOf(c.Authenticate(background, c.Username, c.Password)) }),
		"role": func(c *clientv3.Client, _ *rand.Rand, n int) error {
			return errors.Join(
				errorOf(c.RoleAdd(background, key(n))),
				errorOf(c.RoleGrantPermission(background, key(n), key(n), "", clientv3.PermissionType(clientv3.PermRead))),
				errorOf(c.RoleGet(background, key(n))),
				errorOf(c.RoleDelete(background, key(n))))
		},
	}
}
