package main

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
	"quorate.dev/tests/cluster/fleet"
)

// save stores a member's database in a file, as `etcdctl snapshot save` does.
func (c *cluster) save(m *fleet.Member) (string, error) {
	// The request before the stream makes sure that root is logged in.
	c.status(m)
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "token", c.logins.tokenOf(root))
	stream, err := pb.NewMaintenanceClient(c.connTo(m)).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return "", err
	}
	file, err := os.Create(filepath.Join(c.fleet.Dir, m.Name+".db"))
	if err != nil {
		return "", err
	}
	defer file.Close()
	for {
		part, err := stream.Recv()
		if err == io.EOF {
			return file.Name(), nil
		}
		if err != nil {
			return "", err
		}
		if _, err := file.Write(part.Blob); err != nil {
			return "", err
		}
	}
}

// storedBooks sums up the records of users and roles in a database, password hashes included.
func storedBooks(file string) (string, error) {
	db, err := bolt.Open(file, 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		return "", err
	}
	defer db.Close()
	text := ""
	err = db.View(func(tx *bolt.Tx) error {
		for _, name := range []string{"auth", "authUsers", "authRoles"} {
			records, sum := 0, crc32.NewIEEE()
			err := tx.Bucket([]byte(name)).ForEach(func(key, value []byte) error {
				records++
				fmt.Fprintf(sum, "%q=%q\n", key, value)
				return nil
			})
			if err != nil {
				return err
			}
			text += fmt.Sprintf("bucket %s: %d records, sum %x; ", name, records, sum.Sum32())
		}
		return nil
	})
	return text, err
}

// restore restores a backup of one kind with the tool of the other kind, and starts a member of that kind on it.
func (c *cluster) restore(kind fleet.Kind) {
	source := c.ofKind(kind)
	c.rules.Lock()
	defer c.rules.Unlock()
	wanted, err := c.booksOf(source)
	if err != nil {
		c.Wrong("%s: %v", source, err)
		return
	}
	file, err := c.save(source)
	if err != nil {
		c.Wrong("save a backup of %s: %v", source, err)
		return
	}
	// Only the restored member knows its tokens. A Go member even waits for the entry that a token from elsewhere names.
	restored := &cluster{fleet: c.fleet, rules: c.rules}
	defer func() { c.Failures.Add(restored.Failures.Load()) }()
	m := restored.newMember("restored-from-"+string(kind), kind.Other())
	initial := fleet.InitialCluster([]*fleet.Member{m})
	args := []string{"snapshot", "restore", file, "--bump-revision=0", "--name=" + m.Name, "--data-dir=" + m.DataDir, "--initial-cluster=" + initial,
		"--initial-advertise-peer-urls=" + m.PeerURL(), "--initial-cluster-token=" + c.fleet.Token}
	tool := exec.Command(*etcdutl, args...)
	if m.Kind == fleet.Quorate {
		tool = exec.Command("node", append([]string{*quorateutl}, args...)...)
	}
	if said, err := tool.CombinedOutput(); err != nil {
		c.Wrong("restore a backup of %s: %v\n%s", source, err, said)
		return
	}
	if err := m.Start(initial, "new"); err != nil {
		panic(err)
	}
	defer m.Stop(syscall.SIGTERM)
	restored.awaitServing(m)
	if books, err := restored.booksOf(m); err != nil || books != wanted {
		c.Wrong("%s holds\n      %s\n    but its backup in %s holds\n      %s\n    (%v)", source, wanted, m, books, err)
	}
	put := func(user, key string) error {
		return restored.call(m, user, "/etcdserverpb.KV/Put", &pb.PutRequest{Key: []byte(key)}, &pb.PutResponse{})
	}
	if err := put(steady, steady+"/restored"); err != nil {
		c.Wrong("%s refuses %s: %v", m, steady, err)
	}
	if put(steady, "a/restored") == nil || put("", steady+"/restored") == nil {
		c.Wrong("%s lets everybody write", m)
	}
}
