package node_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// This file opens what releases store from 0.11.0 on: times, authors and permanent learners.

// storedStamp is the time and the author of a key, as `list -o json` prints them.
type storedStamp struct {
	At time.Time `json:"modified_at"`
	By string    `json:"modified_by"`
}

// forEachTimedRelease runs a test in virtual time for each archive that has times.
func forEachTimedRelease(t *testing.T, test func(t *testing.T, c *storedCluster)) {
	t.Parallel()
	found := false
	for _, release := range releases(t) {
		if _, err := os.Stat(filepath.Join(unpack(t, release).dir, "times.json")); err == nil {
			found = true
			t.Run(release, func(t *testing.T) {
				testsched.Virtual(t, func(t *testing.T) { test(t, unpack(t, release)) })
			})
		}
	}
	if !found {
		t.Error("no archive has times")
	}
}

// checkStamps compares the times and authors at a member with those of a stored listing.
func (c *storedCluster) checkStamps(ctx context.Context, cl *client.Client, at, file string) {
	c.t.Helper()
	var got, want []storedStamp
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(c.dir, file))), &want); err != nil {
		c.t.Fatal(err)
	}
	for kv, err := range must(cl.List(ctx, "", client.At(at))).All() {
		got = append(got, storedStamp{At: must(kv, err).ModifiedAt, By: kv.ModifiedBy})
	}
	if len(want) == 0 || want[0].At.IsZero() || !slices.Equal(got, want) {
		c.t.Errorf("%s has the times and authors\n%v, want\n%v", at, got, want)
	}
}

// n2 has the times in its log, and n3 has some in its snapshot. Both keep them in a snapshot of the newest format.
func TestReleaseKeepsItsTimes(t *testing.T) {
	forEachTimedRelease(t, func(t *testing.T, c *storedCluster) {
		ctx, names := testContext(t), []string{"n2", "n3", "n1"}
		nodes := []*node.Node{must(c.open("n2", nil)), must(c.open("n3", nil))}
		cl := c.client("n2", "n3")
		must(cl.Delete(ctx, "a write that waits for the first leader"))
		nodes = append(nodes, must(c.open("n1", nil)))
		for _, name := range names {
			c.awaitNewestVersion(ctx, cl, name)
			c.checkStamps(ctx, cl, c.member(name).Address, "times.json")
			must(cl.Snapshot(ctx, c.member(name).Address, 0))
		}
		for _, n := range nodes {
			c.kill(n)
		}
		for _, name := range names {
			must(c.open(name, nil))
		}
		cl = c.client(names...)
		for _, name := range names {
			c.checkStamps(ctx, cl, c.member(name).Address, "times.json")
		}
	})
}

func (c *storedCluster) awaitNewestVersion(ctx context.Context, cl *client.Client, name string) {
	await(ctx, c.t, "the newest version at "+name, func() bool {
		status, err := cl.Status(ctx, c.member(name).Address)
		return err == nil && status.ClusterVersion == kvv1.ProtocolVersion
	})
}

func TestReleaseFullBackupKeepsItsAuthors(t *testing.T) {
	forEachTimedRelease(t, func(t *testing.T, c *storedCluster) {
		ctx, secretFile := testContext(t), testcluster.WriteSecret(c.dir)
		cl := restoreFull(ctx, t, filepath.Join(c.dir, "full", "authors.kv"), secretFile)
		c.checkStamps(ctx, cl, "", "full/authors.json")
	})
}

// addMember adds a member of another stored cluster, such as n5. Its ports differ from those of n1 in the last digit.
func (c *storedCluster) addMember(digit string) {
	n1 := c.member("n1")
	withDigit := func(address string) string { return address[:len(address)-1] + digit }
	member := storedMember{Name: "n" + digit, Address: withDigit(n1.Address), RaftAddress: withDigit(n1.RaftAddress)}
	c.want.Members = append(c.want.Members, member)
}

// The learner n6 serves reads, and stays a learner when the cluster version rises.
func TestReleaseKeepsItsLearner(t *testing.T) {
	forEachTimedRelease(t, func(t *testing.T, c *storedCluster) {
		ctx := testContext(t)
		for _, digit := range []string{"5", "6"} {
			c.addMember(digit)
			must(c.open("n"+digit, nil))
		}
		cl := c.client("n5", "n6")
		c.awaitNewestVersion(ctx, cl, "n6")
		time.Sleep(20 * time.Second) // an ordinary learner would be promoted
		if kv := must(cl.Get(ctx, "l", client.At(c.member("n6").Address))).KV; kv == nil || string(kv.Value) != "3" {
			t.Errorf("the learner has %+v", kv)
		}
		members := must(cl.Members(ctx)).Members
		if len(members) != 2 || !members[0].Voter || members[1].Voter || !members[1].StaysLearner {
			t.Errorf("the members are %+v", members)
		}
	})
}
