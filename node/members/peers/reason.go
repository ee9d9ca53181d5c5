package peers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"kv/internal/quorum"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// reason is why a Seeker has no cluster yet.
type reason struct {
	why    string // a clause about "it", the node; for the log, /readyz and errors
	advice string // sentences for the person whose command has failed
}

const adviseHealth = "Use the address of a member. `kv health` there says what the cluster needs."

// adviseInit is the advice of a node that does not know whether its peers have a cluster.
func (p *Peers) adviseInit() string {
	return "If there is no cluster yet, start all peers and run " + p.howToInit()
}

// howToInit ends a sentence with the command that creates the cluster, and says how to begin with a backup.
func (p *Peers) howToInit() string {
	line := "kv init " + words.ShellWord(p.Self.GetKvAddress())
	if p.Secret != nil {
		line += " -secret FILE"
	}
	return "`" + line + "`. To restore a full backup, add -from BACKUP to that command."
}

// explain returns why the node must wait, given the members that have not added it, the peers that have not answered,
// and the nodes that have no cluster.
func (s *Seeker) explain(ctx context.Context, refused, silent []answer, empty []*kvv1.Member) reason {
	first := func(all []answer) answer {
		return slices.MinFunc(all, func(a, b answer) int { return cmp.Compare(a.address, b.address) })
	}
	contact, quiet := s.quiet()
	called := contact != "" && quiet < s.quietTime()
	switch {
	case len(refused) > 0:
		return s.explainRefusal(ctx, first(refused), empty)
	case len(silent) > 0 && called:
		const format = "members of cluster %s call it, but it cannot ask a peer to add it: %v"
		return reason{fmt.Sprintf(format, contact, first(silent).err), adviseHealth}
	case len(silent) > 0:
		const format = "it waits for a peer that has a cluster, or for all peers and `kv init`: %v"
		return reason{fmt.Sprintf(format, first(silent).err), s.adviseInit()}
	case called: // that cluster may be healthy: a leader without -peers invites nobody
		const format = "its peers are empty, but members of cluster %s call it; run `kv health` at one of them"
		return reason{fmt.Sprintf(format, contact), adviseHealth}
	default:
		return reason{"all its peers are empty, so it waits for `kv init`",
			"To create the cluster, run " + s.howToInit()}
	}
}

// explainRefusal returns why a member has not added the node. ErrNoLeader has many causes, so it asks the member about
// its cluster. It names `kv recover` only if it has seen that too many voters are empty.
func (s *Seeker) explainRefusal(ctx context.Context, a answer, empty []*kvv1.Member) reason {
	cluster := fmt.Sprintf("cluster %q at %s", a.GetClusterName(), a.address)
	if !errors.Is(a.err, kverr.ErrNoLeader) && !errors.Is(a.err, kverr.ErrNoQuorum) {
		return reason{fmt.Sprintf("%s has not added it: %v", cluster, a.err), adviseHealth}
	}
	members := s.members(ctx, a.address)
	if lost := lostMajority(members, empty); lost != nil {
		const format = "%s cannot elect a leader, because too many voters have lost their data (%s); " +
			"unless that data can be brought back, run `kv recover` on a member that still has its data"
		return reason{fmt.Sprintf(format, cluster, strings.Join(lost, ", ")), adviseHealth}
	}
	return reason{fmt.Sprintf("it waits until %s has a leader and a majority", cluster), adviseHealth}
}

// members returns the members that the member at an address knows, or nil if it does not answer.
func (s *Seeker) members(ctx context.Context, address string) (resp *kvv1.MembersResponse) {
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	_ = s.call(address, func(conn grpc.ClientConnInterface) (err error) {
		resp, err = kvv1.NewClusterClient(conn).Members(ctx, new(kvv1.MembersRequest))
		return err
	})
	return resp
}

// lostMajority returns the names of the voters that are empty, if the other voters are no majority.
func lostMajority(members *kvv1.MembersResponse, empty []*kvv1.Member) (lost []string) {
	voters := 0
	for _, m := range members.GetMembers() {
		if !m.GetVoter() {
			continue
		}
		voters++
		row := m.GetMember()
		hasReplaced := func(node *kvv1.Member) bool { // a member that has restarted may not know the address
			address := cmp.Or(row.GetKvAddress(), node.GetKvAddress())
			return node.GetName() == row.GetName() && advertises(node, canonical(address))
		}
		if !m.GetReachable() && slices.ContainsFunc(empty, hasReplaced) {
			lost = append(lost, row.GetName())
		}
	}
	if voters-len(lost) >= quorum.Majority(voters) {
		return nil
	}
	slices.Sort(lost)
	return lost
}
