package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

var noteOwnEndpoints sync.Once

// connectionTo returns the connection of a session that uses a client of a cluster.
func connectionTo(cluster target.Cluster, c *client.Client) script.Connection {
	return script.Connection{
		Client: c, Name: cluster.Name(),
		NoNode: func() string { return noNodeAdvice(cluster, "run `kv repl %s`.") },
		Variables: func(inherit bool) []string {
			if own := target.OwnEndpoints(); inherit && own != "" {
				noteOwnEndpoints.Do(func() {
					fmt.Fprintf(streams{err: os.Stderr}.remarks(), "note: ETCDCTL_ENDPOINTS is set, "+
						"so kv leaves etcdctl's variables alone: etcdctl uses %s\n", print.Visible(own))
				})
			}
			return cluster.Variables(c.Addresses(), inherit)
		},
	}
}

// switcher is the cluster of `kv repl`, which commands can change. It owns the client.
type switcher struct {
	session *script.Session // nil before attach
	cluster target.Cluster
	client  *client.Client
	last    lastResult
}

func (s *switcher) attach(session *script.Session) {
	s.session = session
	session.Connect(connectionTo(s.cluster, s.client))
}

// rename shows the cluster under the name of a context, or of none.
func (s *switcher) rename(context string) {
	s.cluster.Context = context
	s.attach(s.session)
}

// switchTo moves the shell to another cluster, if that answers. A page that shows the one before ends.
func (s *switcher) switchTo(ctx context.Context, env *command.Env, next target.Target) (connected, error) {
	if running := env.State.Status(); len(running) > 0 {
		return connected{}, fmt.Errorf("[%s] is running on this cluster; end it first, a load with `load stop`", strings.Join(running, "] ["))
	}
	cluster, err := next.During(ctx).Resolve(s.cluster.Timeout, io.Discard)
	if err != nil {
		return connected{}, err
	}
	dialed, err := cluster.Dial()
	if err != nil {
		return connected{}, err
	}
	h, err := repl.Switch(ctx, s.session, connectionTo(cluster, dialed))
	if err != nil {
		dialed.Close()
		return connected{}, err
	}
	defer s.client.Close()
	s.cluster, s.client = cluster, dialed
	return connected{h.ClusterName, h.Quorum, h.Reachable, h.Voters, h.Leader.Name, h.Leader.Address}, nil
}

// connected is the cluster that the shell has switched to.
type connected struct {
	Cluster       string `json:"cluster"`
	Quorum        bool   `json:"quorum"`
	Reachable     int    `json:"reachable_voters"`
	Voters        int    `json:"voters"`
	Leader        string `json:"leader,omitempty"`
	LeaderAddress string `json:"leader_address,omitempty"`
}

// Draw implements print.Drawer.
func (c connected) Draw(width int) string {
	text := fmt.Sprintf("Cluster %s: %d of %d voters are up.", print.Visible(c.Cluster), c.Reachable, c.Voters)
	return print.Wrap(text, width, 0)
}
