package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"kv/cmd/kv/internal/console"
	"kv/internal/quorum"
	"kv/internal/wait"
	"kv/internal/words"
	"kv/node"
	"kv/repl/command"
)

// This file decides whether `kv node` speaks to a person, and tells that person what the node is waiting for.

// isForPerson reports whether a person has typed `kv node`, reads its output on the same terminal, and has not asked
// for a log with the flags in f.
func (n *nodeFlags) isForPerson(ctx context.Context, f *flag.FlagSet) bool {
	args, _ := ctx.Value(argumentsKey{}).([]string)
	inScript := !strings.EqualFold(command.First(args), f.Name()) // in the file of `kv source`
	if inScript || command.Given(f, "log-format") || command.Given(f, "log-level") {
		return false
	}
	return n.typedAs() != "" && isSameFile(n.in, n.out) && isSameFile(n.in, n.err)
}

func isSameFile(a, b any) bool {
	describe := func(stream any) os.FileInfo {
		file, _ := stream.(*os.File)
		info, _ := file.Stat() // nil after an error, which is the same as no file
		return info
	}
	return os.SameFile(describe(a), describe(b))
}

// explain returns the error with which the node has ended, as its reader should get it.
func (n *nodeFlags) explain(err error) error {
	if !n.forPerson {
		return err
	}
	return n.advisor.WrongFolder(err)
}

func (n *nodeFlags) dataDir() string { return cmp.Or(n.cfg.DataDir, node.DefaultDataDir) }

// tellIfSlow tells a person what the node is doing, unless done is called soon.
func (n *nodeFlags) tellIfSlow(doing string) (done func()) {
	if n.console == nil {
		return func() {}
	}
	timer := time.AfterFunc(console.Patience, func() { n.cfg.Logger.Info(doing) })
	return func() { timer.Stop() }
}

// accompany tells a person how the start of a node goes on after the first greeting. It returns when there is no more
// to tell, or when ctx ends.
func (n *nodeFlags) accompany(ctx context.Context, member *node.Node) {
	switch {
	case n.console == nil:
	case n.waitsForJoin:
		n.greetOnceAdded(ctx, member)
	case n.advisor.WasMember():
		n.tellOfMissingLeader(ctx, member)
	}
}

// addedInterval is the time between two looks at a node that waits for `join`.
const addedInterval = 100 * time.Millisecond

func (n *nodeFlags) greetOnceAdded(ctx context.Context, member *node.Node) {
	for member.AwaitRole(ctx) != nil { // it fails at once while the node has no cluster
		if !wait.Sleep(ctx, addedInterval) {
			return
		}
	}
	n.greetMember(member)
	n.warnOfPlayground(member)
}

// tellOfMissingLeader names the voters that a restarted member needs, unless the member soon has a leader.
func (n *nodeFlags) tellOfMissingLeader(ctx context.Context, member *node.Node) {
	if !wait.Sleep(ctx, console.Patience) {
		return
	}
	voters := member.Voters()
	if len(voters) > 1 && member.Stats().Status.GetHeader().GetLeader().GetName() == "" && refusalOf(member) == nil {
		needed := neededVoters(member.Name(), voters)
		n.cfg.Logger.Info(member.Name() + " is waiting for " + needed + " to elect a leader")
	}
}

// neededVoters says which of the other voters a member needs for a majority, as in "n2 or n3".
func neededVoters(self string, voters []string) string {
	others := slices.DeleteFunc(slices.Sorted(slices.Values(voters)), func(name string) bool { return name == self })
	needed := quorum.Majority(len(voters))
	if slices.Contains(voters, self) {
		needed--
	}
	switch needed {
	case len(others):
		return words.List(others)
	case 1:
		return strings.Join(others, " or ")
	default:
		return fmt.Sprintf("%d of %s", needed, words.List(others))
	}
}
