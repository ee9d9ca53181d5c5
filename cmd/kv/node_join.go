package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"

	"kv/cmd/kv/internal/target"

	"kv/internal/words"
	"kv/node"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

// This file brings an open node into its cluster.

// enter brings an open node into its cluster as the flags say, and announces it.
func (n *nodeFlags) enter(ctx context.Context, member *node.Node) error {
	log := n.cfg.Logger
	if err := n.checkJoin(member); err != nil {
		return err
	}
	// A join, a majority and `kv init` depend on other machines, which may start only after this one.
	if err := notifyReady(); err != nil {
		log.Warn("cannot tell systemd that the node has started", "error", err)
	}
	n.note(slog.LevelWarn, n.containerWarning(member))
	if n.lacksAdvertise(member) {
		log.Warn("other machines cannot reach the advertised address: "+
			"pass -advertise with this machine's name or address", "advertised", member.KVAddress())
	}
	n.note(slog.LevelWarn, n.advisor.Hidden(member.KVAddress()))
	if n.join != "" {
		if err := n.joinCluster(ctx, member); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
	}
	if member.Created() && !n.completeFounding(ctx, member) {
		return nil // serve reports why the node has ended
	}
	if cluster, _ := member.Cluster(); cluster == "" && len(n.cfg.Peers) > 0 {
		n.awaitPeers(ctx, member)
	} else {
		n.announce(member)
		n.adviseRunning(member)
	}
	return nil
}

// checkJoin returns an error for flags with which a node without a cluster can never join one.
func (n *nodeFlags) checkJoin(member *node.Node) error {
	switch cluster, _ := member.Cluster(); {
	case cluster != "":
		return nil
	case n.cfg.Token != "" && n.join == "":
		return command.Misuse("-token needs -join and the client address of a member")
	case n.advisor.JoinsItself():
		own := fmt.Errorf("-join %s is this node's own address, but -join needs the client address of a member", n.join)
		return kverr.Advise(own, n.advisor.OwnAddress())
	}
	return nil
}

// lacksAdvertise reports whether a node is meant for other machines, but advertises no address that they can reach.
func (n *nodeFlags) lacksAdvertise(member *node.Node) bool {
	advertised, _, _ := net.SplitHostPort(member.KVAddress())
	// -advertise :PORT is right for a container whose port is mapped to the loopback address of its host.
	lacksHost := n.cfg.Advertise == "" || (n.forPerson && strings.HasPrefix(n.cfg.Advertise, ":"))
	byDefault := net.ParseIP(n.cfg.Host).IsUnspecified() && lacksHost
	return (byDefault && target.IsLoopback(member.KVAddress())) || net.ParseIP(advertised).IsUnspecified()
}

// joinCluster joins and waits for a vote, unless the node stays a learner. So the next node can be started, or
// another one stopped, at once.
func (n *nodeFlags) joinCluster(ctx context.Context, member *node.Node) error {
	defer n.tellIfSlow(member.Name() + " is waiting to join the cluster at " + n.join)()
	if err := member.Join(ctx, target.Addresses(n.join)); err != nil && ctx.Err() == nil {
		return kverr.Advise(fmt.Errorf("join %s: %w", n.join, err), n.advisor.NotJoined(err))
	}
	promoting, cancel := context.WithTimeout(ctx, n.cfg.JoinTimeout)
	defer cancel()
	if err := member.AwaitRole(promoting); err != nil && ctx.Err() == nil {
		n.cfg.Logger.Warn("joined as a learner, not yet a voter", "error", err)
	}
	return nil
}

// awaitPeers announces a node with -peers once it has joined.
func (n *nodeFlags) awaitPeers(ctx context.Context, member *node.Node) {
	secret := ""
	if n.cfg.SecretFile != "" {
		secret = " " + n.secretFlag(words.ShellWord)
	}
	if n.console != nil {
		n.greetPeer(member)
	} else {
		const text = "%s joins the cluster of its peers. If there is none yet, start them all, and run: kv init %s%s\n"
		fmt.Fprintf(n.out, text, member.Name(), words.ShellWord(member.KVAddress()), secret)
	}
	go func() {
		if member.AwaitRole(ctx) == nil {
			n.announce(member)
		}
	}()
}

// announce prints the name of the cluster, and what to do next.
func (n *nodeFlags) announce(member *node.Node) {
	if n.console != nil {
		n.greet(member)
		return
	}
	id, name := member.Cluster()
	if id == "" {
		fmt.Fprintf(n.out, "%s waits to be added to a cluster. In the shell of a member, type: join %s\n",
			member.Name(), member.KVAddress())
		return
	}
	if refusal := refusalOf(member); refusal != nil && !member.Created() {
		fmt.Fprintf(n.out, "%s runs, but %s.\n%s\n", member.Name(), print.Visible(refusal.Text), refusal.Advice)
		return
	}
	n.cfg.Logger.Info("ready", "node", member.Name(), "cluster", name, "cluster-id", id,
		"clients", member.KVAddress(), "raft", member.RaftAddress())
	fmt.Fprintf(n.out, "%s is a member of cluster %s. Open a shell with: kv repl %s\n",
		member.Name(), print.Visible(name), words.ShellWord(member.KVAddress()))
}

// refusalOf returns why a member refuses all clients, as one does that `kv recover` has given up; nil if it does not.
func refusalOf(member *node.Node) *kverr.Error {
	ended, cancel := context.WithCancel(context.Background())
	cancel() // it must not wait for a leader
	if err := member.Ready(ended); errors.Is(err, kverr.ErrClusterMismatch) {
		return kverr.From(err)
	}
	return nil
}
