package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"quorate.dev/tests/cluster/fleet"
)

// removed restarts members of each kind after their removal: some were stopped when they were removed, others had
// already left by themselves.
func removed(r *run) error {
	if err := r.boot(fleet.Quorate, fleet.Go, fleet.Quorate, fleet.Go, fleet.Quorate); err != nil {
		return err
	}
	nodes := r.c.Nodes()
	said := map[string][]string{}
	for _, node := range []*Node{nodes[1], nodes[2]} {
		if err := errors.Join(r.c.Kill(node), r.c.Remove(node)); err != nil {
			return err
		}
		said["removed while it was stopped: "+string(node.Kind)] = r.comeBack(node)
	}
	for _, kind := range []fleet.Kind{fleet.Go, fleet.Quorate} {
		joined, err := r.c.Add(kind)
		if err != nil {
			return err
		}
		if err := r.c.Remove(joined); err != nil {
			return err
		}
		said["removed and gone: "+string(kind)] = r.comeBack(joined)
	}
	for _, when := range []string{"removed while it was stopped: ", "removed and gone: "} {
		theirs, ours := said[when+"go"], said[when+"quorate"]
		if !slices.Contains(ours, "ended with 0") {
			r.s.Wrong("%s ours %q", when, ours)
		}
		for _, line := range theirs {
			// A Go member that is told to stop while it starts exits with either 0 or 1.
			if strings.HasPrefix(line, "ended with") {
				continue
			}
			// Unlike etcd, a member that has only a peer's word for its removal does not advise deleting its data.
			if line == "data-dir used by this member must be removed" && slices.Contains(ours, reportedRemoval) {
				continue
			}
			if !slices.Contains(ours, line) {
				r.s.Wrong("%s Go logs %q, Quorate does not; Go: %q, Quorate: %q", when, line, theirs, ours)
			}
		}
		r.s.Count("ends of removed members compared", 1)
	}
	return r.c.Verify()
}

const reportedRemoval = "a peer reports that this member was removed"

// comeBack starts a removed member on its old data. It returns how the process ended, and which of the significant
// lines it logged.
func (r *run) comeBack(node *Node) []string {
	before := len(node.Log())
	if err := node.Start(fleet.InitialCluster([]*fleet.Member{node.Member}), "existing"); err != nil {
		return []string{err.Error()}
	}
	said := []string{"ended with " + node.WaitEnd(timeout)}
	node.Signal(syscall.SIGKILL)
	log := node.Log()[before:]
	for _, line := range []string{
		"the member has been permanently removed from the cluster", "data-dir used by this member must be removed",
		"server error", "removed member", "closed etcd server", "closing etcd server", "discovery failed", reportedRemoval,
	} {
		if strings.Contains(log, `"msg":"`+line+`"`) {
			said = append(said, line)
		}
	}
	r.s.Say("%s came back: %q", node, said)
	return said
}

// starts runs members of both kinds with the same invalid flags, one after the other on the same ports.
func starts(r *run) error {
	if err := r.boot(fleet.Quorate, fleet.Go, fleet.Quorate); err != nil {
		return err
	}
	nodes := r.c.Nodes()
	list := fleet.InitialCluster([]*fleet.Member{nodes[0].Member, nodes[1].Member, nodes[2].Member})
	client, peer, other := address(), address(), address()
	base := func(name, cluster, state string) []string {
		return []string{
			"--name=" + name, "--listen-client-urls=http://" + client, "--advertise-client-urls=http://" + client,
			"--listen-peer-urls=http://" + peer, "--initial-advertise-peer-urls=http://" + peer,
			"--initial-cluster=" + cluster, "--initial-cluster-state=" + state, "--initial-cluster-token=" + r.f.Token,
		}
	}
	mine := "x=http://" + peer
	for _, wrong := range []struct {
		name  string
		flags []string
	}{
		{"a name that is not in the list", base("x", "y=http://"+peer, "new")},
		{"an address that is not in the list", base("x", "x=http://"+other, "new")},
		{"one address for two members", base("x", mine+",y=http://"+peer, "new")},
		{"one name for two members", base("x", mine+",x=http://"+other, "new")},
		{"more addresses than in the list", append(base("x", mine+",x=http://"+other, "new"), "--initial-advertise-peer-urls=http://"+peer+",http://"+address())},
		{"no member to join", base("x", mine+",y=http://"+other, "existing")},
		{"joining without being added", base("x", mine+","+list, "existing")},
		{"joining with a member missing", base("x", mine+","+strings.Join(strings.Split(list, ",")[:2], ","), "existing")},
		{"joining alone", base("x", mine, "existing")},
		{"a list without addresses", base("x", "x", "new")},
		{"an empty list", base("x", "", "new")},
		{"an unknown state", base("x", mine, "newish")},
		{"a bad address", base("x", "x=ftp://"+peer, "new")},
	} {
		r.sameEnd(wrong.name, wrong.flags)
	}
	// Simulates a member that lost all its data and starts as if it were new.
	for _, node := range nodes {
		if node.Kind == fleet.Quorate {
			continue
		}
		r.sameEnd("a member that was there before", []string{
			"--name=" + node.Name, "--listen-client-urls=http://" + client, "--advertise-client-urls=http://" + client,
			"--listen-peer-urls=http://" + peer, "--initial-advertise-peer-urls=" + node.PeerURL(),
			"--initial-cluster=" + list, "--initial-cluster-state=new", "--initial-cluster-token=" + r.f.Token,
		})
	}
	r.wrongToken(list, client, peer)
	r.twoOnOne(nodes)
	return r.c.Verify()
}

func address() string { return fleetAddress() }

// sameEnd expects the same exit code and the same last error from both kinds.
func (r *run) sameEnd(name string, flags []string) {
	var ends []string
	for _, kind := range []fleet.Kind{fleet.Go, fleet.Quorate} {
		member := r.scratch(kind)
		if err := member.Run(append(flags, "--data-dir="+member.DataDir)); err != nil {
			r.s.Wrong("%s: %v", name, err)
			return
		}
		end := member.WaitEnd(timeout)
		member.Stop(syscall.SIGKILL)
		ends = append(ends, end+" "+r.lastError(member))
	}
	r.s.Count("refused starts compared", 1)
	r.s.Say("%s: %s", name, ends[0])
	if ends[0] != ends[1] {
		r.s.Wrong("%s\nGo:   %s\nours: %s", name, ends[0], ends[1])
	}
}

// timeout is long because the machine may be busy. Everything it applies to usually takes seconds.
const timeout = 2 * time.Minute

var scratches int

// scratch returns a member that belongs to no cluster.
func (r *run) scratch(kind fleet.Kind) *fleet.Member {
	scratches++
	return r.f.NewMember(fmt.Sprintf("scratch%d", scratches), kind)
}

var pointers = regexp.MustCompile(`0x[0-9a-f]{6,}|scratch\d+`)

// lastError returns the message and the error of the last log line at a level that ends the process.
func (r *run) lastError(member *fleet.Member) string {
	last := ""
	for _, line := range strings.Split(member.Log(), "\n") {
		var fields struct{ Level, Msg, Error string }
		if json.Unmarshal([]byte(line), &fields) == nil && (fields.Level == "fatal" || fields.Level == "panic") {
			last = fields.Msg + ": " + fields.Error
		} else if last == "" && strings.Contains(line, "invalid value") {
			last = line
		}
	}
	return sortedMembers(pointers.ReplaceAllString(last, "*"))
}

var memberList = regexp.MustCompile(`&\{ID:.*?\}\}`)

// sortedMembers sorts the members in a text, because Go prints them in the random order of its maps.
func sortedMembers(text string) string {
	members := memberList.FindAllString(text, -1)
	slices.Sort(members)
	n := -1
	return memberList.ReplaceAllStringFunc(text, func(string) string {
		n++
		return members[n]
	})
}

// wrongToken starts a member with a different cluster token. It serves nothing, and its log says why. Go starts,
// and the cluster ignores it. Quorate waits until the other cluster is gone.
func (r *run) wrongToken(list, client, peer string) {
	said, ends := map[fleet.Kind][]string{}, map[fleet.Kind]string{}
	for _, kind := range []fleet.Kind{fleet.Go, fleet.Quorate} {
		member := r.scratch(kind)
		if err := member.Run([]string{
			"--name=x", "--listen-client-urls=http://" + client, "--advertise-client-urls=http://" + client,
			"--listen-peer-urls=http://" + peer, "--initial-advertise-peer-urls=http://" + peer,
			"--initial-cluster=x=http://" + peer + "," + list, "--initial-cluster-state=new", "--initial-cluster-token=another",
			"--data-dir=" + member.DataDir,
		}); err != nil {
			r.s.Wrong("another token: %v", err)
			return
		}
		member.WaitEnd(4 * time.Second)
		// On a busy machine the start may take longer than that.
		for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
			said[kind] = saidOfToken(member)
			if len(said[kind]) > 0 {
				break
			}
		}
		ends[kind] = member.WaitEnd(0)
		member.Stop(syscall.SIGKILL)
	}
	r.s.Count("starts with another token compared", 1)
	r.s.Say("another token: %q", said[fleet.Go])
	if ends[fleet.Go] != ends[fleet.Quorate] || !slices.Equal(said[fleet.Quorate], []string{waitsForOtherToken}) {
		r.s.Wrong("another token: Go ended with %s and says %q, ours with %s and %q", ends[fleet.Go], said[fleet.Go], ends[fleet.Quorate], said[fleet.Quorate])
	}
}

const waitsForOtherToken = "it still runs a cluster that was founded with another token"

// saidOfToken returns which of the lines about a cluster with another token a member has logged.
func saidOfToken(member *fleet.Member) (said []string) {
	log := member.Log()
	for _, line := range []string{
		"request sent was ignored by remote peer due to cluster ID mismatch", "request sent was ignored; cluster ID mismatch",
		"request cluster ID mismatch", "published local member to cluster through raft", waitsForOtherToken,
	} {
		if strings.Contains(log, line) {
			said = append(said, line)
		}
	}
	return said
}

// twoOnOne starts a second process on the data directory of a running member. The process must wait, log that it waits,
// and change nothing.
func (r *run) twoOnOne(nodes []*Node) {
	said := map[fleet.Kind]string{}
	seconds := []*fleet.Member{}
	for _, node := range nodes[:2] {
		second := r.scratch(node.Kind)
		seconds = append(seconds, second)
		if err := second.Run([]string{
			"--name=" + node.Name, "--listen-client-urls=http://" + second.Client, "--advertise-client-urls=http://" + second.Client,
			"--listen-peer-urls=http://" + second.Peer, "--initial-advertise-peer-urls=" + node.PeerURL(),
			"--initial-cluster=" + node.Name + "=" + node.PeerURL(), "--data-dir=" + node.DataDir,
		}); err != nil {
			r.s.Wrong("a second process: %v", err)
			return
		}
	}
	for _, second := range seconds {
		waits := false
		for deadline := time.Now().Add(timeout); !waits && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
			waits = strings.Contains(second.Log(), "db file is flocked by another process, or taking too long")
		}
		end := second.WaitEnd(0)
		if second.Kind == fleet.Quorate {
			end = second.WaitEnd(timeout)
		}
		said[second.Kind] = fmt.Sprintf("%s, says that it waits: %v", end, waits)
		second.Stop(syscall.SIGKILL)
	}
	r.s.Count("second processes compared", 1)
	r.s.Say("a second process: %q", said)
	// Go waits forever. Quorate logs the same line, waits for ten seconds and then exits. See
	// docs/internals/decisions/data-directory-lock.md.
	if said[fleet.Go] != "still running, says that it waits: true" || said[fleet.Quorate] != "1, says that it waits: true" {
		r.s.Wrong("a second process on one data directory: %q", said)
	}
	if _, err := os.Stat(nodes[0].DataDir); err != nil {
		r.s.Wrong("%v", err)
	}
}
