package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"quorate.dev/tests/cluster/fleet"
)

// spoiled checks that a Quorate member with missing data refuses to start. If the member is forced to start, the leader
// must raise an alarm for it.
func (c *cluster) spoiled() {
	victim := c.members[len(c.members)-1]
	leader := c.leader()
	if leader == victim {
		c.moveTo(c.members[0])
		leader = c.leader()
	}
	if leader == nil {
		return
	}
	ctx, cancel := fleet.Within(5 * timeout)
	defer cancel()
	client := c.clients[leader]
	lost, err := c.put(leader, "spoiled", "here")
	if err == nil {
		// A member that only lacks the newest revision is behind, not corrupt.
		_, err = c.put(leader, "spoiled/not", "here")
	}
	if err != nil {
		c.Wrong("put: %v", err)
		return
	}
	// This read makes the victim apply both puts.
	if _, err := c.clients[victim].Get(ctx, "spoiled"); err != nil {
		c.Wrong("get at %s: %v", victim, err)
	}
	status, err := c.clients[victim].Status(ctx, victim.ClientURL())
	if err != nil {
		c.Wrong("status of %s: %v", victim, err)
		return
	}
	victim.Stop(syscall.SIGTERM)
	folder := filepath.Join(victim.DataDir, "member", "snap", "values")
	spoil := exec.Command("node", *spoiler, folder, fmt.Sprint(lost))
	if said, err := spoil.CombinedOutput(); err != nil {
		c.Wrong("spoil: %v %s", err, said)
		return
	}
	c.start(victim, "existing")
	if end := victim.WaitEnd(timeout); end != "1" {
		c.Wrong("%s, which was spoiled, ended with %s", victim, end)
		victim.Stop(syscall.SIGKILL)
	}
	wanted := fmt.Sprintf("%x found data inconsistency with peers", status.Header.MemberId)
	if !contains(victim, wanted) {
		c.Wrong("%s did not say: %s", victim, wanted)
	}
	if err := victim.Start(c.initial, "existing", "--feature-gates=InitialCorruptCheck=false"); err != nil {
		panic(err)
	}
	c.awaitServing(victim)
	if _, err := c.put(leader, "spoiled/more", "there"); err != nil && !errors.Is(err, rpctypes.ErrCorrupt) {
		c.Wrong("put: %v", err)
	}
	var alarms *clientv3.AlarmResponse
	raised := fleet.Until(timeout, func() bool {
		alarms, err = client.AlarmList(ctx)
		return err == nil && len(alarms.Alarms) > 0
	})
	if !raised || alarms.Alarms[0].MemberID != status.Header.MemberId || alarms.Alarms[0].Alarm != pb.AlarmType_CORRUPT {
		c.Wrong("%s leads and raised: %v %v", leader, alarms, err)
	}
	for _, m := range c.members {
		// The put comes after the alarm on every member.
		if _, err := c.put(m, "spoiled/late", "x"); !errors.Is(err, rpctypes.ErrCorrupt) {
			c.Wrong("put at %s under the alarm: %v", m, err)
		}
		if _, err := c.clients[m].Get(ctx, "spoiled"); err != nil {
			c.Wrong("get at %s under the alarm: %v", m, err)
		}
		if health := healthOf(m); !strings.Contains(health, "ALARM CORRUPT") {
			c.Wrong("%s says of its health: %s", m, health)
		}
	}
}

func healthOf(m *fleet.Member) string {
	response, err := http.Get(m.ClientURL() + "/health")
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprint(response.StatusCode, " ", string(body))
}

func (c *cluster) moveTo(target *fleet.Member) {
	ctx, cancel := fleet.Within(timeout)
	defer cancel()
	leader := c.leader()
	status, err := c.clients[target].Status(ctx, target.ClientURL())
	if err == nil && leader != nil && leader != target {
		_, err = c.clients[leader].MoveLeader(ctx, status.Header.MemberId)
	}
	if err != nil {
		c.Wrong("leadership to %s: %v", target, err)
	}
}
