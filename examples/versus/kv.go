package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"

	"kv/client"
	"kv/internal/pki"
	"kv/repl/load"
)

// startKV starts the members, with their default settings.
func (s *system) startKV(ctx context.Context, dir string, ports []port) error {
	var opts []client.Option
	if s.ca != nil { // before there are users, only a member may administer the cluster
		member, err := s.ca.issue(pki.Member, s.name+"1")
		if err != nil {
			return err
		}
		opts = append(opts, client.WithTLS(member))
	}
	c, err := client.Dial(s.addresses, opts...)
	if err != nil {
		return err
	}
	defer c.Close()
	for i, port := range ports {
		if err := s.startNode(ctx, c, dir, port); err != nil {
			return err
		}
		if err := await(ctx, s.members, func(ctx context.Context) error { return up(ctx, c, i+1) }); err != nil {
			return err
		}
	}
	if s.ca != nil {
		return c.AddUser(ctx, appUser, client.Grants{Admin: true})
	}
	return nil
}

// startNode starts the next member. The first one creates the cluster, and the others
// join it. A member that is started again needs neither flag.
func (s *system) startNode(ctx context.Context, c *client.Client, dir string, raft port) error {
	i := len(s.members)
	name := fmt.Sprintf("%s%d", s.name, i+1)
	first := []string{"-bootstrap"}
	if i > 0 {
		first = []string{"-join", strings.Join(s.addresses[:i], ",")}
	}
	var secure []string
	if s.ca != nil {
		ca, cert, key := s.ca.files(name)
		secure = []string{"-tls-ca", ca, "-tls-cert", cert, "-tls-key", key}
	}
	if s.ca != nil && i > 0 {
		_, err := s.ca.issue(pki.Member, name)
		if err != nil {
			return err
		}
		token, err := c.CreateToken(ctx, client.TokenRequest{})
		if err != nil {
			return err
		}
		first = append(first, "-token", token)
	}
	_, kvPort, _ := net.SplitHostPort(s.addresses[i])
	_, raftPort, _ := net.SplitHostPort(raft.listen)
	p := &process{name: name, log: filepath.Join(dir, name+".log"), port: raft, command: func() *exec.Cmd {
		args := append([]string{"node", "-node-id", name, "-data-dir", filepath.Join(dir, name), "-log-level", "warn",
			"-kv-port", kvPort, "-raft-port", raftPort, "-advertise-raft", raft.advertise}, first...)
		first = nil
		return exec.Command(s.program, append(args, secure...)...)
	}}
	s.members = append(s.members, p)
	return p.start()
}

type kvTarget struct{ c *client.Client }

// do carries out a put or a linearizable get.
func (t kvTarget) do(ctx context.Context, op load.Op) (missed bool, err error) {
	switch op.Kind {
	case load.Put:
		_, err = t.c.Put(ctx, op.Key, op.Value)
		return false, err
	case load.Get:
		got, err := t.c.Get(ctx, op.Key)
		return err == nil && got.KV == nil, err
	case load.Txn:
		var txn client.Txn
		for _, key := range txnKeys(op.Key) {
			txn.Then = append(txn.Then, client.OpPut(key, op.Value))
		}
		_, err = t.c.Txn(ctx, txn)
		return false, err
	}
	return false, errKind
}

// up returns nil if want members are voters, reachable and up to date.
func up(ctx context.Context, c *client.Client, want int) error {
	m, err := c.Members(ctx)
	if err != nil {
		return err
	}
	voters := 0
	for _, member := range m.Members {
		if member.Voter && member.Reachable && member.AppliedIndex+closeEnough >= m.AppliedIndex {
			voters++
		}
	}
	if voters < want {
		return fmt.Errorf("%d of %d members are voters and up to date", voters, want)
	}
	return nil
}
