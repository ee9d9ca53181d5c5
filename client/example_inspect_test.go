package client_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

func ExampleClient_Leader() {
	c, ctx, done := exampleClient()
	defer done()
	l, err := c.Leader(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(l.Name, l.Address == c.Addresses()[0])
	// Output: n1 true
}

// Members that have applied the same log have the same hash: compare it at one index.
func ExampleClient_StateHash() {
	c, ctx, done := exampleClient()
	defer done()
	put, err := c.Put(ctx, "hash/k", []byte("v"))
	if err != nil {
		log.Fatal(err)
	}
	h, err := c.StateHash(ctx, "n1", put.AppliedIndex)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(h.Hash != "", h.Index >= put.AppliedIndex)
	// Output: true true
}

// What has happened at a member since it was started.
func ExampleClient_Events() {
	c, ctx, done := exampleClient()
	defer done()
	pages, err := c.Events(ctx, "n1", client.EventsRequest{})
	if err != nil {
		log.Fatal(err)
	}
	for page, err := range pages {
		if err != nil {
			log.Fatal(err)
		}
		for _, e := range page.Events {
			if e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleLeader {
				fmt.Println(e.Member, "leads")
			}
		}
	}
	// Output: n1 leads
}

func ExampleClient_Log() {
	c, ctx, done := exampleClient()
	defer done()
	if _, err := c.Put(ctx, "log/k", []byte("v")); err != nil {
		log.Fatal(err)
	}
	l, err := c.Log(ctx, "n1", &kvv1.LogEntriesRequest{Limit: 1})
	if err != nil {
		log.Fatal(err)
	}
	for _, e := range l.Entries {
		fmt.Println(e.Index == l.LastIndex, e.Kind)
	}
	// Output: true KIND_COMMAND
}

func ExampleClient_Settings() {
	c, ctx, done := exampleClient()
	defer done()
	s, err := c.Settings(ctx, "n1")
	if err != nil {
		log.Fatal(err)
	}
	for _, rule := range s.Settings {
		if rule.Name == "quota" {
			fmt.Println(rule.Value)
		}
	}
	// Output: 2 GiB
}

// Which other nodes answer at the addresses of a member's -peers? This cluster runs without that flag.
func ExampleClient_CheckPeers() {
	c, ctx, done := exampleClient()
	defer done()
	check, err := c.CheckPeers(ctx, "n1")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(check.GetAddresses()), "peers,", len(check.GetOutsiders()), "other nodes")
	// Output: 0 peers, 0 other nodes
}

// A transfer of leadership may take 15 s. This one ends after 2 s if the cluster has no majority.
func ExampleClient_LimitOutage() {
	c, ctx, done := exampleClient()
	defer done()
	ctx, stop := c.LimitOutage(ctx, 2*time.Second)
	defer stop()
	if _, err := c.TransferLeadership(ctx, ""); err != nil {
		log.Fatal(err)
	}
}

// Does n1 reach the ports of n2 and n3?
func ExampleClient_CheckLinks() {
	c, ctx, done := exampleClient()
	defer done()
	checks, err := c.CheckLinks(ctx, "n1", []string{"n2", "n3"})
	if err != nil {
		log.Fatal(err)
	}
	var failures []string
	for _, check := range checks {
		if check.GetFailure() != "" {
			failures = append(failures, check.GetAddress()+": "+check.GetFailure())
		}
	}
	fmt.Println("failures:", failures)
	// Output: failures: []
}

// A member notes for ten seconds what it does with each log entry.
func ExampleClient_Trace() {
	c, ctx, done := exampleClient()
	defer done()
	if _, err := c.Trace(ctx, "n1", 10*time.Second); err != nil {
		log.Fatal(err)
	}
	put, err := c.Put(ctx, "trace/k", []byte("v"))
	if err != nil {
		log.Fatal(err)
	}
	t, err := c.Trace(ctx, "n1", 0)
	if err != nil {
		log.Fatal(err)
	}
	for _, s := range t.Steps {
		if s.Kind == kvv1.TraceStep_KIND_APPLIED && s.FirstIndex <= put.AppliedIndex && put.AppliedIndex <= s.LastIndex {
			fmt.Println("applied")
		}
	}
	// Output: applied
}

// A prompt shows the health of the cluster, and updates it when it may have changed.
func ExampleClient_Changed() {
	c, ctx, done := exampleClient()
	defer done()
	if err := c.Changed(ctx); err != nil {
		log.Fatal(err)
	}
	h, err := c.Health(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(h.Quorum)
	// Output: true
}

// Package backup makes a file of this state and of the keys at its revision. A program records it once that file is safe.
func ExampleClient_BackupState() {
	c, ctx, done := exampleClient()
	defer done()
	h, state, err := c.BackupState(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(state.GetHead().GetRevision() == h.Revision, len(state.GetUsers()))
	if err := c.RecordBackup(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: true 0
}

// An example shows each call in use.
func TestEveryCallHasAnExample(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("example_*test.go")
	if err != nil {
		t.Fatal(err)
	}
	var all []byte
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	ctx := reflect.TypeFor[context.Context]()
	calls := 0
	for _, of := range []reflect.Type{reflect.TypeFor[*client.Client]()} {
		for m := range of.Methods() {
			if m.Type.NumIn() < 2 || m.Type.In(1) != ctx {
				continue
			}
			calls++
			if !regexp.MustCompile(`\.` + m.Name + `\(`).Match(all) {
				t.Errorf("no example shows %s.%s", of, m.Name)
			}
		}
	}
	if calls < 25 {
		t.Errorf("only %d calls were looked at", calls)
	}
}

// A program that works on both kv and etcd.
func ExampleClient_IsEtcd() {
	cluster, ctx, done := exampleClient()
	defer done()
	c, err := client.Dial(cluster.Addresses(), client.WithEtcd("", ""))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	fmt.Println(c.IsEtcd(ctx))
	// Output: false
}
