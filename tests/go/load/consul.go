package main

import (
	"log"
	"math/rand"

	"github.com/hashicorp/consul/api"
)

// consulOperation uses Consul's own client. That speaks HTTP/1.1, so each caller has its own connection.
func consulOperation(endpoints []string) call {
	stores := make([]*api.KV, *clients)
	for i := range stores {
		client, err := api.NewClient(&api.Config{Address: endpoints[i%len(endpoints)], Scheme: "http"})
		if err != nil {
			log.Fatal(err)
		}
		stores[i] = client.KV()
	}
	value := []byte(randomValue(*valueSize))
	// Consul's keys do not start with a slash.
	put := func(client, n int) error {
		_, err := stores[client].Put(&api.KVPair{Key: key(n)[1:], Value: value}, nil)
		return err
	}
	switch *work {
	case "put":
		return func(client int, r *rand.Rand, _ int64) error { return put(client, r.Intn(*keys)) }
	case "fill":
		return func(client int, _ *rand.Rand, n int64) error { return put(client, int(n)%*keys) }
	case "get":
		return func(client int, r *rand.Rand, _ int64) error {
			_, _, err := stores[client].Get(key(r.Intn(*keys))[1:], &api.QueryOptions{RequireConsistent: true})
			return err
		}
	}
	log.Fatalf("no such work for Consul: %s", *work)
	return nil
}
