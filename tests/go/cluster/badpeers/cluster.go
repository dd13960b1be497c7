package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

// Cluster controls a cluster under load that the harness runs. tests/differential/badpeers/run.js has the commands.
type Cluster struct {
	nodes []*Node
}

type program string

const (
	etcd    program = "etcd"
	quorate program = "quorate"
)

// Node has the addresses of a member. Its process belongs to the harness.
type Node struct {
	Name string
	Kind program
	// Advertised is the address that the other members use: that of a proxy, or Peer.
	Client, Peer, Advertised string
	ID                       uint64
}

func (n *Node) PeerURL() string       { return "http://" + n.Peer }
func (n *Node) AdvertisedURL() string { return "http://" + n.Advertised }
func (n *Node) ClientURL() string     { return "http://" + n.Client }
func (n *Node) String() string        { return fmt.Sprintf("%s (%s)", n.Name, n.Kind) }

type Status struct {
	ID       uint64 `json:",string"`
	Leader   uint64 `json:",string"`
	RaftTerm uint64 `json:",string"`
}

// command runs a command of the harness, and decodes its result into `result` unless that is nil.
func command(name string, result any, arguments ...any) error {
	body, err := json.Marshal(append([]any{}, arguments...))
	if err != nil {
		return err
	}
	got, err := http.Post(*harness+"/"+name, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer got.Body.Close()
	if body, err = io.ReadAll(got.Body); got.StatusCode != http.StatusOK {
		return errors.New(string(body))
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(body, result)
}

// Create returns a member that Boot will start.
func (c *Cluster) Create(kind program) (*Node, error) {
	node := &Node{Kind: kind}
	c.nodes = append(c.nodes, node)
	return node, command("create", node, kind)
}

// Boot starts the members and the load.
func (c *Cluster) Boot() error {
	peerURLs := map[string]string{}
	for _, node := range c.nodes {
		peerURLs[node.Name] = node.AdvertisedURL()
	}
	err := command("boot", nil, peerURLs)
	for _, node := range c.nodes {
		if err == nil {
			err = node.learnID()
		}
	}
	return err
}

func (c *Cluster) Nodes() []*Node { return slices.Clone(c.nodes) }

// AwaitLeader fails if a member has ended, or if the members find no leader.
func (c *Cluster) AwaitLeader() error        { return command("leader", nil) }
func (c *Cluster) MoveLeader(to *Node) error { return command("moveLeader", nil, to.Name) }
func (c *Cluster) Kill(node *Node) error     { return command("kill", nil, node.Name) }
func (c *Cluster) Restart(node *Node) error  { return command("restart", nil, node.Name) }
func (c *Cluster) Verify() error             { return command("verify", nil) }

func (c *Cluster) NeedSnapshot(victim, sender *Node) error {
	return command("needSnapshot", nil, victim.Name, sender.Name)
}

// Unsettled excuses elections and their errors while `step` runs, and for the time `spread` after it.
func (c *Cluster) Unsettled(spread time.Duration, step func() error) error {
	if err := command("unsettle", nil); err != nil {
		return err
	}
	return errors.Join(step(), command("settle", nil, spread.Milliseconds()))
}

func (n *Node) Status() (status Status, err error) {
	err = command("status", &status, n.Name)
	return status, err
}

func (n *Node) learnID() error {
	status, err := n.Status()
	n.ID = status.ID
	return err
}
