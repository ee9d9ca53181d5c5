package advice

import (
	"context"
	"errors"
	"flag"
	"slices"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/syntax"
)

// This file gives an error of the cluster the advice that the condition of the cluster calls for.

// adviseLeaderless returns an error with better advice, if there is any.
func (l *Line) adviseLeaderless(err error) error {
	if err == nil {
		return nil
	}
	if c, _ := condition.In(l.Env).Recent(quorumWait); !c.IsUnready() { // an unready member is the better explanation
		err = adviseStale(l.Flags, err)
	}
	if l.Origin == nil || kverr.AdviceOf(err) != "" {
		return err
	}
	if !errors.Is(err, client.ErrNoLeader) {
		return kverr.Advise(err, l.adviceOnNodes(err))
	}
	c := l.condition()
	cause, advice := c.Cause("")
	if cause == "" || c.Voters == 0 || c.Outlook() > condition.NoLeader {
		return err
	}
	return kverr.Advise(err, c.Quorum.String()+". "+c.Sentence(cause)+" "+advice)
}

// adviceOnNodes returns the advice for an error that a missing node of a playground explains, or else "". It is about
// the node that the line names or, if that one is well, about the first that is not.
func (l *Line) adviceOnNodes(err error) string {
	is := func(kinds ...error) bool {
		return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
	}
	isAboutAny := is(client.ErrUnreachable, client.ErrNodeUnreachable, kverr.ErrUnsafeRemoval)
	named := slices.DeleteFunc(syntax.Texts(l.Words), func(word string) bool { return !command.IsNodeName(word) })
	isAboutNamed := len(named) > 0 && is(client.ErrTimeout, client.ErrMemberNotFound, kverr.ErrLostConnection)
	mayPlay := len(named) > 0 || l.Env.Playground != nil // otherwise a look would only delay the error
	if !mayPlay || (!isAboutAny && !isAboutNamed) {
		return ""
	}
	c := l.condition()
	suspects := named
	if isAboutAny {
		suspects = slices.Concat(named, condition.Names(c.Members))
	}
	if len(suspects) == 0 { // no node has answered yet
		suspects = l.Env.Playground.Names()
	}
	for _, name := range suspects {
		if c.Plays(name) && c.IsMissing(name) {
			return c.AdviceOn(name)
		}
	}
	if c.Plays() && is(client.ErrNodeUnreachable) {
		return c.Advise(condition.CauseCutOff)
	}
	return ""
}

// quorumWait bounds the time by which the count of the voters delays an error. With -timeout, the bound is
// lateQuorumWait, because the command has used up its time. That still lets a distant member answer.
const quorumWait, lateQuorumWait = 1500 * time.Millisecond, time.Second

// condition returns the condition of the cluster, as far as it can be found out within quorumWait.
func (l *Line) condition() condition.Condition {
	if l.Env.Client == nil {
		return condition.Condition{}
	}
	wait := quorumWait
	if _, isGiven := l.Env.Client.Timeout(); isGiven {
		wait = lateQuorumWait
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	c, _ := condition.In(l.Env).Glance(ctx, l.Env) // the condition says if no member answers
	return c
}

// adviseStale keeps a read with -stale that fails for lack of a leader from the usual advice, which is -stale.
func adviseStale(flags *flag.FlagSet, err error) error {
	if flags == nil || (!errors.Is(err, client.ErrNoLeader) && !errors.Is(err, client.ErrNoQuorum)) {
		return err
	}
	if f := flags.Lookup("stale"); f == nil || f.Value.String() != "true" {
		return err
	}
	return kverr.Advise(err, "Even a stale read needs a leader here, as for a login to etcd. See `health`.")
}
