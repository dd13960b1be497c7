package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"quorate.dev/tests/cluster/fleet"
)

// Cluster controls a cluster under load that the harness runs. tests/differential/badpeers/run.js has the commands.
type Cluster struct {
	fleet *fleet.Fleet
	nodes []*Node
}

// Node has the addresses and the files of a member. Its process belongs to the harness.
type Node struct {
	*fleet.Member
	ID uint64
}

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

// Create returns a member that Boot or Add will start.
func (c *Cluster) Create(kind fleet.Kind) (*Node, error) {
	node := &Node{Member: c.fleet.NewMember("", kind)}
	c.nodes = append(c.nodes, node)
	return node, command("create", node.Member, kind)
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

func (c *Cluster) Add(kind fleet.Kind) (*Node, error) {
	node, err := c.Create(kind)
	if err == nil {
		err = command("add", nil, node.Name)
	}
	if err == nil {
		err = node.learnID()
	}
	return node, err
}

func (c *Cluster) Nodes() []*Node { return slices.Clone(c.nodes) }

// AwaitLeader fails if a member has ended, or if the members find no leader.
func (c *Cluster) AwaitLeader() error        { return command("leader", nil) }
func (c *Cluster) MoveLeader(to *Node) error { return command("moveLeader", nil, to.Name) }
func (c *Cluster) Kill(node *Node) error     { return command("kill", nil, node.Name) }
func (c *Cluster) Restart(node *Node) error  { return command("restart", nil, node.Name) }
func (c *Cluster) Remove(node *Node) error   { return command("remove", nil, node.Name) }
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
