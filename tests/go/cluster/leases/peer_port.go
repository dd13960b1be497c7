package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"
	"quorate.dev/tests/cluster/fleet"
)

func contains(m *fleet.Member, text string) bool { return strings.Contains(m.Log(), text) }

type question struct {
	method, path, cluster string
	body                  []byte
}

func ask(m *fleet.Member, q question) string {
	request, err := http.NewRequest(q.method, m.PeerURL()+q.path, bytes.NewReader(q.body))
	if err != nil {
		return err.Error()
	}
	if q.cluster != "" {
		request.Header.Set("X-Etcd-Cluster-ID", q.cluster)
	}
	client := http.Client{Timeout: timeout}
	response, err := client.Do(request)
	if err != nil {
		return "no answer"
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	own := ""
	if response.Header.Get("X-Etcd-Cluster-ID") != "" {
		own = " with its cluster's id"
	}
	return fmt.Sprintf("%d %s %q%s", response.StatusCode, response.Header.Get("Content-Type"), body, own)
}

func encoded(message proto.Message) []byte {
	bytes, err := proto.Marshal(message)
	if err != nil {
		panic(err)
	}
	return bytes
}

// allHold reports whether every member has applied the put that attached the key to its lease.
func (c *cluster) allHold(key string, lease int64) bool {
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	for _, m := range c.members {
		found, err := c.clients[m].Get(ctx, key, clientv3.WithSerializable())
		if err != nil || len(found.Kvs) == 0 || found.Kvs[0].Lease != lease {
			return false
		}
	}
	return true
}

// peerPort sends the same requests to the leader and the followers. Members of both kinds in the same role must respond
// alike.
func (c *cluster) peerPort() {
	leader := c.leader()
	if leader == nil {
		return
	}
	granted, _ := c.grant(leader, 600, "peer-port")
	id := int64(granted)
	if !fleet.Until(timeout, func() bool { return c.allHold("peer-port", id) }) {
		c.Wrong("not all members have lease %x", id)
	}
	renewal := func(id int64) []byte { return encoded(&pb.LeaseKeepAliveRequest{ID: id}) }
	left := func(id int64, keys bool) []byte {
		asked := &pb.LeaseTimeToLiveRequest{ID: id, Keys: keys}
		return encoded(&leasepb.LeaseInternalRequest{LeaseTimeToLiveRequest: asked})
	}
	questions := []question{
		{method: "POST", path: "/leases", body: renewal(id)},
		{method: "GET", path: "/leases"},
		{method: "POST", path: "/leases", body: []byte("\xff\xff")},
		{method: "POST", path: "/leases", body: make([]byte, 70_000)},
		{method: "POST", path: "/leases/internal", body: left(id, false)},
		{method: "POST", path: "/leases/internal", body: left(id, true)},
		{method: "POST", path: "/leases/internal", body: []byte("{}")},
		{method: "PUT", path: "/leases/internal"},
		{method: "GET", path: "/members/hashkv", body: []byte(`{"revision":2}`)},
		{method: "GET", path: "/members/hashkv", body: []byte(`{"revision":1000000000}`)},
		{method: "GET", path: "/members/hashkv", body: []byte(`{"revision":-1}`)},
		{method: "GET", path: "/members/hashkv", body: []byte(`{"revision":"2"}`)},
		{method: "GET", path: "/members/hashkv", body: []byte("nonsense")},
		{method: "GET", path: "/members/hashkv", cluster: "1234", body: []byte("{}")},
		{method: "POST", path: "/members/hashkv", body: []byte("{}")},
	}
	// A follower of etcd treats an unknown lease as an answer. A Quorate follower does not.
	if leader.Kind == fleet.Quorate {
		questions = append(questions, question{method: "POST", path: "/leases", body: renewal(1)})
	}
	// Only constant parts can be compared, because the response contains the lease's remaining time.
	for _, q := range questions {
		said := map[string]*fleet.Member{}
		for _, m := range c.without(leader) {
			said[ask(m, q)] = m
		}
		if len(said) > 1 {
			c.Wrong("followers differ on %s %s %.20q:", q.method, q.path, q.body)
			for answer, m := range said {
				c.Wrong("  %s says %.200s", m, answer)
			}
		}
		answer := ask(leader, q)
		if wanted, known := leaderSays[q.method+" "+q.path]; known && !strings.Contains(answer, wanted(q)) {
			c.Wrong("%s leads and responds to %s %s %.20q with %.200s", leader, q.method, q.path, q.body, answer)
		}
	}
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	if _, err := c.clients[leader].Revoke(ctx, clientLease(id)); err != nil {
		c.Wrong("revoke: %v", err)
	}
}

// leaderSays returns the text that the leader's response must contain.
var leaderSays = map[string]func(question) string{
	"POST /leases": func(q question) string {
		switch {
		case len(q.body) > 60_000:
			return `413 text/plain; charset=utf-8 "request body too large\n"`
		case q.body[0] == 0xff:
			return `400 text/plain; charset=utf-8 "error unmarshalling request\n"`
		case len(q.body) < 4:
			return `404 text/plain; charset=utf-8 "lease not found\n"`
		}
		return "200 application/protobuf"
	},
	"POST /leases/internal": func(q question) string {
		if q.body[0] == '{' {
			return `400 text/plain; charset=utf-8 "error unmarshalling request\n"`
		}
		return "200 application/protobuf"
	},
}

func clientLease(id int64) clientv3.LeaseID { return clientv3.LeaseID(id) }
