package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"kv/internal/dial"
	"kv/node"
	"kv/node/nodetest/testcluster"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The actions of operators. Those that return a bool do what is still missing, wait for the result, and
// report whether it is there.

// attemptTime is how long an operator waits for the result of an action.
const attemptTime = 6 * time.Second

// await reports whether a condition holds within a time. The supervisor is at work meanwhile.
func (r *run) await(within time.Duration, cond func() bool) bool {
	for end, pause := time.Now().Add(within), 10*time.Millisecond; !cond(); pause = min(2*pause, 250*time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
		time.Sleep(pause)
		r.supervise()
	}
	return true
}

// connect returns a connection to the client port of a node, with the rights of an admin.
func (r *run) connect(name string) (conn *grpc.ClientConn, err error) {
	err = fmt.Errorf("%q does not run", name)
	r.with(name, func(m *machine) {
		p := m.process
		if p == nil || p.node == nil || p.ctx.Err() != nil {
			return
		}
		if conn, err = p.conn, nil; conn == nil {
			conn, err = r.dial(m.ip, p.node.CredentialsFile())
			p.conn = conn
		}
	})
	return conn, err
}

func (r *run) dial(ip netip.Addr, credentials string) (*grpc.ClientConn, error) {
	config, err := testcluster.ClientTLS(credentials)
	if err != nil {
		return nil, err
	}
	d := &dial.Dialer{TCP: &dial.TCP{Network: r.network.Host(operatorIP)}, TLS: config}
	soon := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Second / 4, MaxDelay: time.Second / 4}, MinConnectTimeout: patience}
	return grpc.NewClient(dial.Target(netip.AddrPortFrom(ip, node.DefaultKVPort).String()), append(d.Options(), grpc.WithConnectParams(soon))...)
}

// invoke makes a unary call to a node.
func (r *run) invoke(name string, timeout time.Duration, method string, req, resp any) error {
	conn, err := r.connect(name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	if err := conn.Invoke(ctx, method, req, resp); err != nil {
		return kverr.FromStatus(err)
	}
	return nil
}

// command makes an operator's call to the leader, once there is one.
func (r *run) command(what, method string, req, resp any) error {
	r.await(attemptTime, func() bool { return r.leader() != "" })
	r.story.tell("operator: %s", what)
	err := r.invoke(r.leader(), attemptTime, method, req, resp)
	r.story.tell("operator: %s: %v", what, outcome(err))
	return err
}

// outcome is how a story tells the result of an action.
func outcome(err error) any { return cmp.Or[any](err, "done") }

// members returns the members according to the leader, nil if there is none.
func (r *run) members() []*kvv1.MemberStatus {
	resp := new(kvv1.MembersResponse)
	if r.invoke(r.leader(), time.Second, kvv1.Cluster_Members_FullMethodName, new(kvv1.MembersRequest), resp) != nil || !resp.GetFromLeader() {
		return nil
	}
	return resp.GetMembers()
}

// bootstrap creates the cluster at n1.
func (r *run) bootstrap() bool {
	if !r.is("n1", exists) {
		r.newMachine("n1")
		r.with("n1", func(m *machine) { m.founds = true })
	}
	return r.writes(attemptTime)
}

// grow creates the cluster and adds its voters.
func (r *run) grow() bool {
	grown := r.bootstrap()
	for i := 2; grown && i <= r.voters; i++ {
		grown = r.add(nth(i))
	}
	return grown
}

// add has a new node join, and waits until it votes. It replaces a machine of that name that is lost.
func (r *run) add(name string) bool { return r.addAs(name, false) }

// addAs is add. With learner, it waits until the node is a permanent learner instead.
func (r *run) addAs(name string, learner bool) bool {
	if missing := !r.is(name, func(m *machine) bool { return !m.lost }); missing && r.peers != nil {
		r.newMachine(name)
	} else if missing {
		token := new(kvv1.CreateTokenResponse)
		if r.secured() && r.command("token", kvv1.Auth_CreateToken_FullMethodName, new(kvv1.CreateTokenRequest), token) != nil {
			return false
		}
		r.newMachine(name)
		r.with(name, func(m *machine) {
			m.seeks, m.token = true, token.GetToken()
			m.learner, m.neverVotes = learner, learner
		})
	}
	return r.await(attemptTime, func() bool {
		r.retell(name)
		leader, n := r.node(r.leader()), r.node(name)
		if learner {
			return n != nil && n.StaysLearner()
		}
		return leader != nil && n != nil && slices.Contains(leader.Voters(), name) && slices.Contains(n.Voters(), name)
	})
}

// retell restarts a node that has not joined yet if the addresses of its -join are no longer right.
func (r *run) retell(name string) {
	outdated := r.is(name, func(m *machine) bool {
		if m.process == nil || m.process.node == nil || r.peers != nil {
			return false
		}
		id, _ := m.process.node.Cluster()
		return id == "" && !slices.Equal(m.process.told, r.clientAddresses(m))
	})
	if outdated {
		r.halt(sigkill, name)()
	}
}

// remove removes a member.
func (r *run) remove(name string) bool {
	r.with(name, func(m *machine) { m.dismissed = true })
	err := r.command("remove "+name, kvv1.Cluster_RemoveMember_FullMethodName, &kvv1.RemoveMemberRequest{Name: name}, new(kvv1.RemoveMemberResponse))
	if err == nil {
		r.checkRemoved(name)
	}
	return err == nil || errors.Is(err, kverr.ErrMemberNotFound)
}

// promote gives a learner a vote.
func (r *run) promote(name string) bool {
	r.with(name, func(m *machine) { m.neverVotes = false })
	req, resp := &kvv1.PromoteMemberRequest{Name: name}, new(kvv1.PromoteMemberResponse)
	return r.command("promote "+name, kvv1.Cluster_PromoteMember_FullMethodName, req, resp) == nil
}

// demote makes a member a permanent learner.
func (r *run) demote(name string) bool {
	req, resp := &kvv1.DemoteMemberRequest{Name: name}, new(kvv1.DemoteMemberResponse)
	err := r.command("demote "+name, kvv1.Cluster_DemoteMember_FullMethodName, req, resp)
	if err == nil {
		r.checkRemoved(name)
	}
	return err == nil
}

// transfer makes a member the leader.
func (r *run) transfer(name string) bool {
	req := &kvv1.TransferLeadershipRequest{Name: name}
	return r.command("transfer to "+name, kvv1.Cluster_TransferLeadership_FullMethodName, req, new(kvv1.TransferLeadershipResponse)) == nil
}

// snapshot has nodes take a snapshot, and keep as little of their logs as they can.
func (r *run) snapshot(names ...string) {
	for _, name := range names {
		err := r.invoke(name, attemptTime, kvv1.Cluster_Snapshot_FullMethodName, &kvv1.SnapshotRequest{KeepEntries: 1}, new(kvv1.SnapshotResponse))
		r.story.tell("operator: snapshot of %s: %v", name, outcome(err))
	}
}

// recoverFrom runs `kv recover` on a machine that is held down, and reports whether the machine can be started.
func (r *run) recoverFrom(name string) bool {
	err := r.recover(name)
	return err == nil || strings.Contains(err.Error(), "nothing to recover") // the advice is to start it
}

// recover runs `kv recover` on a machine that is held down.
func (r *run) recover(name string) error {
	result := fmt.Errorf("%s is lost", name)
	var p *process
	r.with(name, func(m *machine) {
		if m.lost {
			return
		}
		p = r.spawn(m, func(p *process, cfg node.Config) error {
			recovery, err := cfg.OpenRecovery(p.ctx)
			if err == nil {
				err = errors.Join(recovery.Run(), recovery.Close())
			}
			r.story.tell("operator: recover %s: %v", name, outcome(err))
			result = err
			return nil
		})
	})
	if p != nil {
		<-p.ended
	}
	return result
}
