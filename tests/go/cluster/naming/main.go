// Command naming serves and calls a service that programs of several languages share, with etcd's own packages for
// registration and discovery. The others do the same with our client: see tests/e2e/services/naming.js.
//
// It serves as many instances as asked for, and prints their addresses in one line. Then it calls the service through
// gRPC's resolver. For each line of its input, a list of addresses, it prints "met" once exactly these answer.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

var (
	endpoint  = flag.String("endpoint", "", "host and port of the member")
	service   = flag.String("service", "", "name of the service")
	instances = flag.Int("instances", 2, "number of instances to serve")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatalf("WRONG: %v", err)
	}
}

func run(ctx context.Context) error {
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
	manager, err := endpoints.NewManager(client, *service)
	if err != nil {
		return err
	}
	var addresses []string
	for range *instances {
		address, err := serve()
		if err != nil {
			return err
		}
		found := endpoints.Endpoint{Addr: address, Metadata: map[string]any{"language": "go"}}
		if err := manager.AddEndpoint(ctx, *service+"/"+address, found, clientv3.WithLease(session.Lease())); err != nil {
			return err
		}
		addresses = append(addresses, address)
	}
	fmt.Println(strings.Join(addresses, ","))
	return call(ctx, client)
}

func serve() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	return listener.Addr().String(), nil
}

func call(ctx context.Context, client *clientv3.Client) error {
	builder, err := resolver.NewBuilder(client)
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient("etcd:///"+*service, grpc.WithResolvers(builder),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}]}`))
	if err != nil {
		return err
	}
	defer conn.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		wanted := strings.Split(lines.Text(), ",")
		slices.Sort(wanted)
		for !slices.Equal(wanted, answering(ctx, conn, 2*len(wanted))) {
			time.Sleep(20 * time.Millisecond)
		}
		fmt.Println("met")
	}
	return nil
}

// answering returns the addresses that answer a number of calls.
func answering(ctx context.Context, conn *grpc.ClientConn, calls int) []string {
	var addresses []string
	for range calls {
		var from peer.Peer
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Peer(&from))
		cancel()
		if err == nil {
			addresses = append(addresses, from.Addr.String())
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
