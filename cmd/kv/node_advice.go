package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"

	"kv/cmd/kv/internal/console"
	"kv/cmd/kv/internal/startadvice"
	"kv/internal/safefile"
	"kv/internal/wait"
	"kv/node"
	"kv/node/storage"
	"kv/proto/kverr"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
)

// This file connects `kv node` to package startadvice, which says what to type after a mistake.

// argumentsKey is the key of a context's value that has the arguments of kv.
type argumentsKey struct{}

// newAdvisor returns the advisor for the flags in f, which were read from the arguments in ctx.
func (n *nodeFlags) newAdvisor(ctx context.Context, f *flag.FlagSet) *startadvice.Advisor {
	c := n.cfg
	typed := startadvice.Line{
		KVPort: c.KVPort, RaftPort: c.RaftPort, DataDir: c.DataDir,
		Name: c.Name, Bootstrap: c.Bootstrap, Join: n.join, HasToken: c.Token != "",
	}
	// Most flags do not keep their text, so the arguments are read again.
	again := flag.NewFlagSet(f.Name(), flag.ContinueOnError)
	f.VisitAll(func(defined *flag.Flag) {
		keep := func(value string) error {
			switch defined.Name {
			case "kv-port", "raft-port", "data-dir":
				typed.AsFlags = true
			case "node-id", "bootstrap", "join", "token":
			default:
				typed.Flags = append(typed.Flags, strings.TrimSuffix("-"+defined.Name+"="+value, "=true"))
			}
			return nil
		}
		if command.IsSwitch(defined) {
			again.BoolFunc(defined.Name, "", keep)
		} else {
			again.Func(defined.Name, "", keep)
		}
	})
	args, _ := ctx.Value(argumentsKey{}).([]string)
	_, _ = command.SetFlags(again, args) // they were accepted before
	return startadvice.New(typed, c.Host, c.Network)
}

// advises reports whether the node gets advice about its command. With -peers or advertised addresses it is not one of
// several nodes that a person has started on one machine, and other ports would need other changes.
func (n *nodeFlags) advises() bool {
	return len(n.cfg.Peers) == 0 && n.cfg.Advertise == "" && n.cfg.AdvertiseRaft == ""
}

// notOpened adds what to do to an error of node.Open.
func (n *nodeFlags) notOpened(err error) error {
	err = safefile.Explain(err, "data directory "+n.dataDir())
	switch {
	case notifySocket() != "" && errors.Is(err, syscall.EROFS):
		return kverr.Advise(err, "The unit must allow that directory with ReadWritePaths=. See "+servicesPage+".")
	case len(n.cfg.Peers) > 0:
		return advised(err)
	case !n.advises():
		return kverr.Advise(advised(err), n.advisor.LeavesLoopback())
	case errors.Is(err, storage.ErrLocked), errors.Is(err, syscall.EADDRINUSE):
		return kverr.Advise(err, n.advisor.Blocked())
	default:
		return kverr.Advise(advised(err), n.advisor.NotOpened())
	}
}

// nameHolder adds to an error on a terminal how to stop the node that has caused it, if another node has.
func (s streams) nameHolder(advisor *startadvice.Advisor, err error) error {
	if !repl.Terminal(s.err, s.err) {
		return err
	}
	return advisor.NameHolder(err, func(args []string) bool {
		ordered, _ := s.nameFirst(args)
		return ordered[0] == "node"
	})
}

// advised adds what to do about an error that a person can fix.
func advised(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%w; free some space, but delete nothing in the data directory, and start the node again: "+
			"it has every confirmed write", err)
	}
	return err
}

// adviseRunning prints advice if a node that has just started is probably not what was meant.
func (n *nodeFlags) adviseRunning(member *node.Node) {
	if !n.advises() {
		return
	}
	n.warnOfPlayground(member)
	switch cluster, _ := member.Cluster(); {
	case cluster != "":
		n.note(slog.LevelWarn, n.advisor.Member(len(member.Voters())))
	case notifySocket() != "": // nobody can press Ctrl-C, and the start before this one may have failed to join
		n.note(slog.LevelWarn, "this node has no cluster: restart it with -join. "+
			"-bootstrap is only for the first member of a new cluster. See "+servicesPage+".")
	default:
		n.note(slog.LevelInfo, n.advisor.Waiting())
	}
}

// warnOfPlayground warns a person whose node has joined a playground, or is about to.
func (n *nodeFlags) warnOfPlayground(member *node.Node) {
	if n.forPerson {
		n.note(slog.LevelWarn, n.advisor.NearPlayground(member.Cluster()))
	}
}

// warnOfVote says so if a node with -learner votes all the same, because the cluster's record counts.
func (n *nodeFlags) warnOfVote(ctx context.Context, member *node.Node) {
	for n.cfg.Learner && wait.Sleep(ctx, addedInterval) {
		if member.Ready(ctx) != nil { // before that, the node may not have its whole log
			continue
		}
		if slices.Contains(member.Voters(), member.Name()) && !member.StaysLearner() {
			n.cfg.Logger.Warn("-learner has no effect, because the cluster has "+member.Name()+" as a voter",
				"advice", "Leave the flag out, or take its vote with `kv demote "+member.Name()+"`.")
		}
		return
	}
}

// warnOfOtherCluster prints a warning once -join has led to another cluster. It returns then, or when ctx ends.
func (n *nodeFlags) warnOfOtherCluster(ctx context.Context, member *node.Node) {
	address := member.AwaitOtherCluster(ctx)
	switch voters := len(member.Voters()); {
	case address == "":
	case n.console != nil && voters > 1: // the console has short words for this
		n.cfg.Logger.Warn("-join leads to another cluster", "address", address, "error", kverr.ErrClusterMismatch)
	default:
		n.note(slog.LevelWarn, n.advisor.OtherCluster(address, voters))
	}
}

// note prints advice between the lines of the log, unless it is empty. In a log for programs it is an entry.
func (n *nodeFlags) note(level slog.Level, advice string) {
	switch {
	case advice == "":
	case n.console != nil && level == slog.LevelWarn:
		n.cfg.Logger.Warn(advice)
	case n.console != nil:
		n.console.Say(console.Paragraph{Text: advice})
	case n.logFormat != "text":
		n.cfg.Logger.Log(context.Background(), level, "check the command of this node", "advice", advice)
	case level == slog.LevelWarn:
		fmt.Fprintln(n.remarks(), "warning: "+print.Visible(advice))
	default:
		fmt.Fprintln(n.remarks(), print.Visible(advice))
	}
}
