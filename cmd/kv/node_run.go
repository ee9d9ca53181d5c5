package main

import (
	"context"
	"errors"
	"os"
	"os/signal"

	"kv/cmd/kv/internal/tuning"

	"kv/internal/textfile"
	"kv/internal/words"
	"kv/node"
	"kv/proto/kverr"
)

// This file has the life of the process of `kv node`: it opens the node, waits for its end, and stops it.

// rejoinHint is the variable in which a platform, such as the Helm chart, names the command that gives the node an
// empty data directory. A removed node logs the command, and never runs it. It is not a flag, because the chart also
// runs older releases, which would refuse one.
const rejoinHint = "KV_REJOIN_HINT"

// run runs the node until ctx ends, Ctrl-C is pressed, or the node ends by itself.
func (n *nodeFlags) run(ctx context.Context) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C does not wait for the transfer of leadership
	log, flush := n.startLog()
	defer flush()
	tuning.RaiseTimerSlack()
	limit := tuning.SetMemoryLimit() // before the data is loaded
	n.cfg.Logger, n.cfg.MemoryBytes, n.cfg.WrapListener = log, limit.Bytes, n.markIfOpen
	if n.metricsAddr != "" { // before the data is loaded: a large store must not fail its liveness probe
		server, err := n.serveMetrics()
		if err != nil {
			return err
		}
		defer server.Close()
	}
	if n.pprofAddr != "" {
		stop, err := servePprof(n.pprofAddr, log)
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := textfile.HoldPipes(ctx, n.cfg.SecretFile); err != nil {
		return err
	}
	err := n.serve(ctx, func() { limit.Log(log) }, func() { go tuning.TuneGC(ctx) })
	startAwaited := notifySocket() != "" && n.opened.Load() == nil // systemctl would wait for ever
	if !n.waitsAfter(err) || startAwaited {
		return err
	}
	n.removal.Store(&err)
	log.Warn("waiting until this process is stopped", "why", err)
	if hint := os.Getenv(rejoinHint); hint != "" && errors.Is(err, kverr.ErrRemoved) {
		log.Warn("to join again as a new member, check that the cluster works without this node, "+
			"and then delete its data", "command", hint)
	}
	<-ctx.Done()
	return nil
}

// waitsAfter reports whether the process stays after its node has ended with an error. Whatever runs nodes with -peers
// restarts them without end, and would report a removal as a crash.
func (n *nodeFlags) waitsAfter(err error) bool {
	return len(n.cfg.Peers) > 0 && errors.Is(err, kverr.ErrRemoved)
}

// serve opens the node, and returns when ctx ends or the node does. It calls opened once the node is open: the error
// for a mistake in the flags should be the first line of the output. It calls entered once the node has its data.
func (n *nodeFlags) serve(ctx context.Context, opened, entered func()) error {
	loaded := n.tellIfSlow("the node is loading its data from " + words.ShellWord(n.dataDir()))
	member, err := node.Open(n.cfg)
	loaded()
	if err != nil {
		return n.notOpened(err)
	}
	n.opened.Store(member)
	opened()
	defer n.stop(member)
	err = n.enter(ctx, member)
	if errors.Is(err, kverr.ErrClusterMismatch) && n.wasUsedMeanwhile(member) {
		n.cfg.Logger.Warn("restarting: a client has written to this node's own cluster while it checked -join")
		return n.serve(ctx, func() {}, entered) // a cluster that was used is never stopped for that mistake
	}
	if taken, ok := errors.AsType[nameTaken](err); ok {
		n.cfg.Name = taken.OtherName()
		n.cfg.Logger.Info("restarting with another name: a member on another host has the default name",
			"node", n.cfg.Name)
		n.stop(member)
		return n.serve(ctx, func() {}, entered)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go n.warnOfOtherCluster(ctx, member)
	go n.accompany(ctx, member)
	go n.warnOfVote(ctx, member)
	entered()
	select {
	case <-ctx.Done():
		return nil
	case <-member.Done():
		return advised(member.Err())
	}
}

// nameTaken is the error of a join that can succeed under another default name. A node with a given name never gets it.
type nameTaken interface {
	error
	OtherName() string
}

// wasUsedMeanwhile stops a member that has refused -join because its own cluster was unused, and reports whether it has
// data after all. It has served clients since it was opened, so only now is the answer final.
func (n *nodeFlags) wasUsedMeanwhile(member *node.Node) bool {
	n.stop(member)
	status := member.Stats().Status
	return status.GetHeader().GetRevision() > 1 || status.GetLeases() > 0
}

func (n *nodeFlags) stop(member *node.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), n.stopTimeout)
	defer cancel()
	member.Stop(ctx)
}
