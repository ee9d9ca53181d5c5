package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
)

// This file has the command `connect` of the release with protocol 1.

// addConnect adds the command to a shell on a cluster. done closes the client that it has made.
func addConnect(cfg *repl.Config, sf *shellFlags, first target.Cluster) (done func()) {
	c := &connector{target: first.Target, timeout: first.Timeout}
	cfg.Programs, sf.global = c.commands(), c.flags
	return c.close
}

// connector moves the commands of a script to another cluster.
type connector struct {
	target  target.Target
	timeout time.Duration
	client  *client.Client // nil before the first `connect`
}

func (c *connector) close() {
	if c.client != nil {
		c.client.Close()
	}
}

// flags defines no flags; see script.Session.Global.
func (c *connector) flags(*flag.FlagSet) func(*command.Env) error {
	return func(env *command.Env) error {
		env.Client = cmp.Or(c.client, env.Client)
		return nil
	}
}

func (c *connector) commands() command.Group {
	return command.Group{Commands: []*command.Command{
		{Name: "connect", Args: "CLUSTER", Hidden: true, Help: "Continue a script at HOST:PORT, or with a context.", Run: c.connect},
	}}
}

func (c *connector) connect(ctx context.Context, env *command.Env, args []string) (any, error) {
	if env.Person() {
		return nil, errors.New("connect works in scripts only; leave the shell and run `kv repl HOST:PORT`")
	}
	if len(env.State.Status()) > 0 {
		return nil, errors.New("a load is running on this cluster; end it with `load stop`")
	}
	if args[0] == "" {
		return nil, command.Misuse("CLUSTER is empty")
	}
	next := target.Target{Context: args[0]}
	if strings.Contains(args[0], ":") {
		next = c.target
		next.Addr = args[0]
	}
	cluster, err := next.Resolve(c.timeout, io.Discard)
	if err != nil {
		return nil, err
	}
	dialed, err := cluster.Dial()
	if err != nil {
		return nil, err
	}
	h, err := dialed.Health(ctx)
	if err != nil {
		dialed.Close()
		return nil, err
	}
	c.close()
	c.target, c.client = cluster.Target, dialed
	env.History.Reset()
	return connected{h.ClusterName, h.Quorum, h.Reachable, h.Voters, h.Leader.Name, h.Leader.Address}, nil
}

// connected is the answer to `connect`.
type connected struct {
	Cluster       string `json:"cluster"`
	Quorum        bool   `json:"quorum"`
	Reachable     int    `json:"reachable_voters"`
	Voters        int    `json:"voters"`
	Leader        string `json:"leader,omitempty"`
	LeaderAddress string `json:"leader_address,omitempty"`
}

// Draw implements print.Drawer.
func (c connected) Draw(int) string {
	return fmt.Sprintf("Cluster %s: %d of %d voters are up.", print.Visible(c.Cluster), c.Reachable, c.Voters)
}
