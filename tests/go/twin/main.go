// Twin test: sends the same seeded requests to a real etcd and to Quorate. Every response must be equal, including
// codes and texts.
//
// Both servers must be empty and have the same name and advertised peer URL. Their ids are then equal, so whole
// responses can be compared. A difference is printed with the seed of its sequence and both responses, and ends the run
// with exit code 1.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
)

var (
	judge     = flag.String("etcd", "127.0.0.1:2379", "the real etcd")
	candidate = flag.String("quorate", "127.0.0.1:12379", "the server to test")
	sequences = flag.Int("sequences", 2000, "number of sequences to send")
	seed      = flag.Int64("seed", 1, "seed of the first sequence; sequence n uses seed+n")
	verbose   = flag.Bool("verbose", false, "print each request")
	keepGoing = flag.Bool("keep-going", false, "print every difference instead of stopping at the first")
	clusters  = flag.Bool("clusters", false, "send every request as every kind of caller to two clusters, whose members are given as lists")
	proxied   = flag.String("proxied", "", "the member behind the server to test, if that is a proxy; a proxy may still have events that were compacted, so no watch asks for them")
	judged    = flag.String("judged", "", "the member behind the etcd, if that is a proxy, too: then the proxies may differ where docs/reference/compatibility.md says so")
	withAuth  = flag.Bool("auth", false, "make the requests as many users, while users, roles and permissions change")
)

func main() {
	flag.Parse()
	pair := &twins{mask: func(proto.Message) {}, excused: map[string]int{}}
	began := time.Now()
	if *clusters {
		newMatrix(pair, [2]string{*judge, *candidate}).run()
	} else {
		pair.sides = [2]*side{dial(*judge), dial(*candidate)}
		if *proxied != "" {
			pair.sides[1].store = *proxied
		}
		if *judged != "" {
			pair.sides[0].store = *judged
		}
		runSequences(pair)
	}
	fmt.Printf("%d sequences, %d requests, %d watch events in %s\n", pair.sequences, pair.requests, pair.events, time.Since(began).Round(time.Millisecond))
	pair.reportExcused()
	fmt.Printf("twin: %d passed, %d failed\n", pair.requests-pair.differences, pair.differences)
	if pair.differences > 0 {
		os.Exit(1)
	}
}

func runSequences(pair *twins) {
	for n := 0; n < *sequences; n++ {
		s := newSequence(pair, *seed+int64(n))
		if *withAuth {
			(&authSequence{sequence: s}).run()
		} else {
			s.run()
		}
		if pair.differences > 0 && !*keepGoing {
			break
		}
		if pair.differences > 30 {
			break
		}
	}
}

type twins struct {
	sides       [2]*side
	mask        func(proto.Message) // removes from each response what always differs
	sequences   int
	requests    int
	events      int
	differences int
	excused     map[string]int // how often the proxies have differed in each way that they may
	compacted   int64          // the last revision that was compacted
}

// side is the connection to one server, with the tokens of the users who have logged in there.
type side struct {
	name   string
	store  string // the address of the member whose metrics tell about the store
	conn   *grpc.ClientConn
	tokens map[string]string
}

func dial(address string) *side {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30), grpc.MaxCallSendMsgSize(1<<30)))
	if err != nil {
		log.Fatal(err)
	}
	return &side{name: address, store: address, conn: conn, tokens: map[string]string{}}
}

func (t *twins) differ(s *sequence, what, a, b string) {
	t.differences++
	fmt.Printf("DIFFERENCE in sequence %d (replay with -seed %d -sequences 1 on fresh servers if it shows there)\n  %s\n  etcd:    %s\n  quorate: %s\n", s.seed, s.seed, what, a, b)
}
