package members

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"kv/node/consensus"
	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
)

// WarnOfLinks tries the links between this member and the other voters once, in both directions, and logs each port
// that fails. A join needs only some of these links, so a closed port could stay unnoticed until the leader is lost.
//
// Learners are left out, because they may not answer yet. Each of them tries its links when it has become a voter.
func (m *Manager) WarnOfLinks(ctx context.Context) {
	isRemote := func(s consensus.Server) bool { return !portcheck.OnLoopback(s.Address) }
	if !slices.ContainsFunc(m.Consensus.Servers(), isRemote) {
		return
	}
	var voters []string
	var calls sync.WaitGroup
	defer calls.Wait()
	for _, s := range m.roster.Peers() {
		if s.Voter {
			voters = append(voters, s.Name())
			calls.Go(func() { m.logFailures(ctx, s.Name(), m.linksFrom(ctx, s.Name())) })
		}
	}
	m.logFailures(ctx, m.Self.GetName(), m.CheckLinks(ctx, voters))
}

// linksFrom asks another member to try the ports of this member. It returns nothing if that member does not answer.
func (m *Manager) linksFrom(ctx context.Context, name string) []*kvv1.LinkCheck {
	row, _ := m.Machine.Member(name)
	conn, err := m.dialer.dial(row.GetKvAddress())
	if err != nil {
		return nil
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*(portcheck.ConnectWait+portcheck.AnswerWait))
	defer cancel()
	status, _ := kvv1.NewClusterClient(conn).Status(ctx, &kvv1.StatusRequest{CheckLinks: []string{m.Self.GetName()}})
	if status.GetSelf().GetIncarnation() != row.GetIncarnation() {
		return nil
	}
	return status.GetLinks()
}

// logFailures logs the checks of the member with the name caller that have failed.
func (m *Manager) logFailures(ctx context.Context, caller string, checks []*kvv1.LinkCheck) {
	for _, c := range checks {
		if c.GetFailure() == "" || ctx.Err() != nil {
			continue
		}
		port, flag := "Raft port", "-advertise-raft"
		if c.GetClientPort() {
			port, flag = "client port", "-advertise"
		}
		failure := fmt.Sprintf("%s cannot reach the %s of %s at %s: %s",
			caller, port, c.GetMember(), c.GetAddress(), c.GetFailure())
		advice := fmt.Sprintf("If %s runs, open that port in the firewall. If the address is wrong, "+
			"start %[1]s with %s ADDRESS. If a name stands for the wrong machine, correct DNS or /etc/hosts. "+
			"`kv health` tries the links again.", c.GetMember(), flag)
		if portcheck.OnLoopback(c.GetAddress()) {
			advice = fmt.Sprintf("That address is on loopback. Start %s with %s and the address of its machine.",
				c.GetMember(), flag)
		}
		m.Logger.Warn("a link between two members does not work", "error", failure, "advice", advice)
	}
}
