package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"
)

// timeout is long because the machine may be busy.
const timeout = 2 * time.Minute

// behindProxies boots a cluster with a proxy in front of each member.
func (r *run) behindProxies(kinds ...program) (map[*Node]*proxy, error) {
	proxies := map[*Node]*proxy{}
	err := r.bootWith(func(node *Node) error {
		p, err := stand(node)
		proxies[node] = p
		return err
	}, kinds...)
	return proxies, err
}

// streams injects garbage into peer streams and cuts them at random places. Members must drop such a stream, reconnect
// and continue.
func streams(r *run) error {
	proxies, err := r.behindProxies(quorate, etcd, quorate)
	if err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(*seed, 78))
	var spoiling []fault
	for range 8 {
		spoiling = append(spoiling, fault{cutAfter(int64(random.IntN(4000))), false}, fault{cutAfter(int64(random.IntN(40))), false})
	}
	for _, noise := range [][]byte{
		bytes.Repeat([]byte{0xff}, 64), {7, 7, 7, 7, 7, 7, 7, 7, 7, 7}, []byte("HTTP/1.1 200 OK\r\n\r\n"), {},
		binary.BigEndian.AppendUint64(nil, 513<<20), append(binary.BigEndian.AppendUint64(nil, 5), "rubbish"...),
	} {
		spoiling = append(spoiling, fault{garbage(noise), false})
	}
	random.Shuffle(len(spoiling), func(a, b int) { spoiling[a], spoiling[b] = spoiling[b], spoiling[a] })
	// Go allocates as many bytes as the length field says, and trusts the content. These faults come first, so that a
	// Quorate member reconnects for them.
	for _, noise := range [][]byte{
		append([]byte{2}, binary.BigEndian.AppendUint64(nil, 1<<40)...), append([]byte{1}, binary.BigEndian.AppendUint64(nil, 1<<62)...),
		append([]byte{2}, binary.BigEndian.AppendUint64(nil, 1<<63)...),
		append([]byte{2}, append(binary.BigEndian.AppendUint64(nil, 5), "rubbish"...)...),
	} {
		spoiling = append([]fault{{garbage(noise), true}}, spoiling...)
	}
	if err := r.c.Unsettled(5*time.Second, func() error { return r.spoilStreams(proxies, spoiling) }); err != nil {
		return err
	}
	return r.c.Verify()
}

func (r *run) spoilStreams(proxies map[*Node]*proxy, spoiling []fault) error {
	for _, p := range proxies {
		p.fragile = hex(r.goNode.ID)
		p.spoil(nil, slices.Clone(spoiling))
	}
	// Faults only apply to new streams, so the members are stopped in turn to make all of them reconnect.
	for _, node := range r.c.Nodes() {
		if err := errors.Join(r.c.Kill(node), r.c.Restart(node)); err != nil {
			return err
		}
	}
	for deadline := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		left := 0
		for _, p := range proxies {
			left += p.left()
		}
		if left == 0 {
			break
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%d streams were not reopened", left)
		}
	}
	r.s.Count("streams spoiled", 3*len(spoiling))
	for _, p := range proxies {
		p.calm()
	}
	// Until the members notice, they keep writing into the closed streams.
	time.Sleep(time.Second)
	return r.c.AwaitLeader()
}

// snapshots corrupts every snapshot sent to a member that needs one. The member must reject them all, and accept the
// first intact one.
func snapshots(r *run) error {
	proxies, err := r.behindProxies(quorate, etcd, quorate)
	if err != nil {
		return err
	}
	page := func(db []byte, n int) []byte { return db[n*4096 : (n+1)*4096] }
	ways := []func(io.Reader) io.Reader{
		cutAfter(0), cutAfter(5), cutAfter(100), cutAfter(9000), endAfter(5), endAfter(100),
		inDatabase(func(db []byte) []byte { return db[:len(db)/2] }),
		inDatabase(func(db []byte) []byte { return db[:4096] }),
		inDatabase(func(db []byte) []byte { return nil }),
		// Both meta pages must be damaged. With a single one the database is still valid.
		inDatabase(func(db []byte) []byte {
			page(db, 0)[40] ^= 1
			page(db, 1)[40] ^= 1
			return db
		}),
		inDatabase(func(db []byte) []byte { return bytes.Repeat([]byte{0x5a}, len(db)) }),
	}
	// Offsets in the header of a page in use: its number, its type and its count.
	for _, at := range []int{0, 8, 10} {
		ways = append(ways, inDatabase(func(db []byte) []byte {
			for n := 2; n < len(db)/4096; n++ {
				page(db, n)[at] ^= 0x40
			}
			return db
		}))
	}
	var spoiling []fault
	for _, way := range ways {
		spoiling = append(spoiling, fault{way, false})
	}
	victim := r.ourNode
	for _, sender := range []*Node{r.goNode, r.c.Nodes()[0]} {
		proxies[victim].spoil(slices.Clone(spoiling), nil)
		if err := r.c.Unsettled(2*time.Second, func() error { return r.c.NeedSnapshot(victim, sender) }); err != nil {
			return fmt.Errorf("from %s: %w", sender, err)
		}
		if left := proxies[victim].left(); left > 0 {
			r.s.Wrong("%s accepted snapshot %d from %s, which was corrupted", victim, len(spoiling)-left, sender)
		}
		r.s.Count("snapshots spoiled", len(spoiling))
	}
	return r.c.Verify()
}
