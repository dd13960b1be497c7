// Sends invalid input to the peer ports of real members. One cluster has members of both kinds. Quorate members must
// give the same responses as the Go member, and afterwards all of them must still serve and hold the same data.
package main

import (
	"flag"
	"fmt"
	"os"

	"quorate.dev/tests/cluster/report"
)

var (
	harness = flag.String("harness", "", "the URL that controls the cluster")
	part    = flag.String("part", "", "the part to run")
	seed    = flag.Uint64("seed", 1, "seed of the invalid input")
	verbose = flag.Bool("verbose", false, "print every step")
)

var parts = map[string]func(*run) error{
	"requests": requests, "messages": messages, "streams": streams, "snapshots": snapshots,
}

// run is one part with its own cluster: by default one Go member and two Quorate members.
type run struct {
	s       *report.Report
	c       *Cluster
	goNode  *Node
	ourNode *Node
	// kept holds responses by request.
	kept map[string][]string
}

func main() {
	flag.Parse()
	play := parts[*part]
	if play == nil {
		fmt.Printf("unknown part %q\n", *part)
		os.Exit(2)
	}
	r := &run{s: report.New(*verbose), c: &Cluster{}, kept: map[string][]string{}}
	if err := play(r); err != nil {
		r.s.Wrong("%v", err)
	}
	problems, counts := r.s.Take()
	fmt.Printf("  %s: %v\n", *part, counts)
	if len(problems) > 0 {
		os.Exit(1)
	}
}

// boot starts a cluster under a light load. Each part ends with Verify: the invalid input must leave no trace in the data.
func (r *run) boot(kinds ...program) error { return r.bootWith(nil, kinds...) }

// bootWith calls `before` with each member before it starts, which may put a proxy in front of it.
func (r *run) bootWith(before func(*Node) error, kinds ...program) error {
	for _, kind := range kinds {
		node, err := r.c.Create(kind)
		if err == nil && before != nil {
			err = before(node)
		}
		if err != nil {
			return err
		}
		if kind == etcd {
			r.goNode = node
		} else {
			r.ourNode = node
		}
	}
	return r.c.Boot()
}
