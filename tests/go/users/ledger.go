package main

import (
	"context"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const keyPrefix = "/key/"

// ledger holds the acknowledged writes. Each has a key of its own.
type ledger struct {
	sync.Mutex
	revisions map[string]int64
	newest    string
}

func (l *ledger) add(key string, revision int64) {
	l.Lock()
	defer l.Unlock()
	l.revisions[key] = revision
	if revision > l.revisions[l.newest] {
		l.newest = key
	}
}

// latest returns revision 0 before the first write.
func (l *ledger) latest() (key string, revision int64) {
	l.Lock()
	defer l.Unlock()
	if l.newest == "" {
		return keyPrefix, 0
	}
	return l.newest, l.revisions[l.newest]
}

// audit checks that every member has each acknowledged write, has applied none twice, and has the same hash.
func (l *ledger) audit(users []*user) {
	l.Lock()
	defer l.Unlock()
	hashes := map[uint32]bool{}
	for _, u := range users {
		hash, err := l.auditMember(u)
		report("audit", u.member, 0, err)
		if err != nil {
			continue
		}
		if hashes[hash] = true; len(hashes) > 1 {
			u.violation("the members' hashes differ")
		}
	}
}

func (l *ledger) auditMember(u *user) (hash uint32, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2**requestTimeout)
	defer cancel()
	stored, err := u.client.Get(ctx, keyPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return 0, err
	}
	missing := len(l.revisions)
	for _, kv := range stored.Kvs {
		if kv.Version != 1 {
			u.violation("one write was applied %d times", kv.Version)
		}
		if l.revisions[string(kv.Key)] == kv.CreateRevision {
			missing--
		}
	}
	if missing > 0 {
		u.violation("%d acknowledged writes are missing", missing)
	}
	hashed, err := u.client.HashKV(ctx, u.client.Endpoints()[0], l.revisions[l.newest])
	if err != nil {
		return 0, err
	}
	return hashed.Hash, nil
}
