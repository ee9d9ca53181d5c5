package join

import (
	"errors"

	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// This file says what to check when a port on another machine does not answer a new node.

// adviseOnClientPort adds advice to the error of an attempt at a client address, if that address was not reached.
func (r Request) adviseOnClientPort(addr string, err error) error {
	if !errors.Is(err, kverr.ErrNodeUnreachable) || kverr.AdviceOf(err) != "" || !r.mayBeRemote(addr) {
		return err
	}
	if portcheck.OnLoopback(addr) {
		return kverr.From(err).WithAdvice(addr + " means this machine. If the cluster is on another machine, " +
			"give -join the address of that machine.")
	}
	return kverr.From(err).WithAdvice(r.meaningOf(addr) + "Check that a member runs there, " +
		"that it was started with -host and the address of its machine, and that the firewall lets this machine in.")
}

// noAnswerFromLeader returns e as an error about the leader's Raft port. problem is that of the connection, or nil.
func (r Request) noAnswerFromLeader(leader *kvv1.Member, e, problem *kverr.Error) error {
	address, why := leader.GetRaftAddress(), e.Text
	if problem != nil {
		why = problem.Text
	}
	e = e.Withf("the leader %q does not answer at its Raft port, %s: %s", leader.GetName(), address, why)
	if portcheck.OnLoopback(address) {
		return e
	}
	return e.WithAdvice(r.meaningOf(address) + "Open that port in the firewall for all members. " +
		"If the address is wrong, start " + leader.GetName() + " with -advertise-raft HOST:PORT.")
}

// meaningOf returns portcheck.Meaning as a sentence, or "".
func (r Request) meaningOf(address string) string {
	meaning := portcheck.Meaning(r.TCP, address)
	if meaning == "" {
		return ""
	}
	return "On this machine, " + meaning + ". "
}
