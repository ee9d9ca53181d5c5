package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kv/client"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// This file has the findings of `health` about nodes that are not members, but answer at the address of a member or at
// an address in -peers or -join: empty nodes, and those of other clusters.

// checkPeers asks the members that answer what they find at the addresses of their -peers.
func (v view) checkPeers(ctx context.Context, c *client.Client) []command.Answer[*kvv1.PeerCheck] {
	var names []string
	for _, own := range v.Own {
		if own.Err == nil {
			names = append(names, own.Member)
		}
	}
	return command.AskMembers(ctx, names, c.CheckPeers)
}

// outsiders returns the nodes that the members have found, one for each address.
func (v view) outsiders() (all []*kvv1.Outsider) {
	for _, check := range v.peers {
		for _, o := range check.Value.GetOutsiders() {
			if !slices.ContainsFunc(all, func(known *kvv1.Outsider) bool { return known.Address == o.Address }) {
				all = append(all, o)
			}
		}
	}
	return all
}

// isEmpty reports whether a node without a cluster has taken the place of a member. A member that has restarted without
// a leader may not know the others' client addresses, so an empty peer with the member's name counts, too.
func (v view) isEmpty(i int) bool {
	m, own := v.Members[i], v.Own[i]
	if own.Err == nil {
		return condition.IsEmpty(own)
	}
	hasName := func(o *kvv1.Outsider) bool { return o.GetName() == m.Name && o.GetClusterId() == "" }
	return condition.IsEmpty(own) || (m.KVAddress == "" && slices.ContainsFunc(v.outsiders(), hasName))
}

// voterNames returns the voters that are empty, and the others.
func (v view) voterNames() (empty, others []string) {
	for i, m := range v.Members {
		switch {
		case !m.Voter:
		case v.isEmpty(i) && !v.reaches(i), v.isLost(i):
			empty = append(empty, m.Name)
		default:
			others = append(others, m.Name)
		}
	}
	return empty, others
}

// lostMajority reports whether so many voters are empty that all the others together are no majority. A voter that is
// only down may come back, so it is no reason for `kv recover`.
func (v view) lostMajority() bool {
	empty, others := v.voterNames()
	return len(empty) > 0 && len(others) < v.quorum().Needed() && !v.mayListOldVoters()
}

func (v view) judgeLostMajority() finding {
	empty, others := v.voterNames()
	if v.playground != nil {
		return v.judgeWipedMajority(empty)
	}
	detail := fmt.Sprintf("%v; %s have lost their data", v.quorum(), strings.Join(empty, ", "))
	if len(empty) == 1 {
		detail = fmt.Sprintf("%v; %s has lost its data", v.quorum(), empty[0])
	}
	if len(others) == 0 {
		others = condition.Names(v.condition().Learners())
	}
	survivor := strings.Join(others, " or ")
	if len(others) > 1 {
		survivor += ", whichever has the newest log"
	}
	return finding{bad, "majority", detail, "No election can succeed. If the data is only on a volume that is not " +
		"mounted, mount it. Otherwise stop the members, and run `kv recover` on the data directory of " +
		survivor + "."}
}

// judgeAddress returns the finding about a member at whose address another node answers, if that is so.
func (v view) judgeAddress(i int) (_ finding, replaced bool) {
	m, err := v.Members[i], v.Own[i].Err
	const empty = "it runs, but has lost its data: it belongs to no cluster"
	switch {
	case v.reaches(i), v.Faults.Stop(m.Name): // the address is wrong only for this client, or the cause is known
		return finding{}, false
	case v.isEmpty(i) && !m.Voter && !m.StaysLearner:
		return finding{warning, m.Name, "it runs, but has not joined yet",
			v.advise(condition.CauseNotJoined, m.Name)}, true
	case v.isEmpty(i) && v.lostMajority():
		return finding{bad, m.Name, empty, ""}, true
	case v.isEmpty(i):
		return finding{warning, m.Name, empty, v.advise(condition.CauseLostData, m.Name)}, true
	case errors.Is(err, client.ErrClusterMismatch) && kverr.From(err).Advice != "": // `kv recover` has given it up
		refusal := kverr.From(err)
		return finding{bad, m.Name, print.Visible(refusal.Text), print.Visible(refusal.Advice)}, true
	case errors.Is(err, client.ErrClusterMismatch):
		detail := "a node of another cluster answers at " + m.KVAddress
		return finding{bad, m.Name, detail, v.twoClusters(m, twoClusters, condition.TwoClusters)}, true
	case errors.Is(err, client.ErrUntrusted), errors.Is(err, client.ErrUnauthenticated):
		detail := "a node answers at " + m.KVAddress + ", but not as a member: " + print.Describe(err).Error
		advice := "Check its certificate and its clock, and whether it belongs to another cluster. " + twoClusters
		return finding{bad, m.Name, detail, advice}, true
	default:
		return finding{}, false
	}
}

// twoClusters is the advice about a node of another cluster. Either cluster may have the data that counts.
const twoClusters = "Keep the data of both clusters. If `kv recover` or a restore has replaced one of them, stop the " +
	"members of the old one. If the node began empty and needed -join instead of -bootstrap, its log says what to do."

// twoClusters chooses the advice about two clusters. For a person whose member is on loopback, and in a playground, the
// likely cause is a wrong folder, and not a recovery.
func (v view) twoClusters(m client.MemberStatus, forOperator, forNewcomer string) string {
	if (v.forPerson && v.isTyped && onLoopback(m.KVAddress)) || v.condition().Plays(m.Name) {
		return forNewcomer
	}
	return forOperator
}

// judgeJoin returns the finding about a member whose -join leads to another cluster. It is only a warning, because a
// healthy cluster may have outlived the node at that address.
func (v view) judgeJoin(m client.MemberStatus, address string) finding {
	detail := "it was started with -join " + address + ", but another cluster answers there: " +
		"the two do not share their keys"
	advice := "If " + m.Name + " should be in that cluster, its output says how to move it. " +
		"If the two clusters should stay separate, start " + m.Name + " without -join."
	return finding{warning, m.Name, print.Visible(detail), v.twoClusters(m, advice, condition.TwoClusters)}
}

// judgePeers returns the findings about the members' -peers, and about other clusters that they have heard.
func (v view) judgePeers() (found []finding) {
	for _, o := range v.outsiders() {
		// A member has its own finding. It may also have another secret than the rest, while that is being changed.
		isMember := func(m client.MemberStatus) bool { return strings.EqualFold(m.KVAddress, o.GetAddress()) }
		if i := slices.IndexFunc(v.Members, isMember); i >= 0 {
			if _, replaced := v.judgeAddress(i); replaced || v.Own[i].Err == nil || v.reaches(i) {
				continue
			}
		}
		const advice = "If -peers lists the address by mistake, correct the list. "
		switch {
		case o.GetClusterId() != "":
			detail := fmt.Sprintf("node %s of another cluster, %s, answers at the listed address %s",
				o.GetName(), o.GetClusterId(), o.GetAddress())
			found = append(found, finding{bad, "peers", print.Visible(detail), advice + twoClusters})
		case o.GetRefusal() != "":
			detail := "a node that may belong to another cluster answers at a listed address: " + o.GetRefusal()
			found = append(found, finding{bad, "peers", print.Visible(detail),
				"If the node is empty and should join, give it the -secret of the members. " + advice + twoClusters})
		}
	}
	return slices.Concat(found, v.judgeList(), v.judgeOtherClusters())
}

// judgeList warns if a member's -peers are not a majority of the voters. `kv init` asks only the listed nodes, so it
// would create a second cluster if they lost their data while the other voters are cut off.
func (v view) judgeList() []finding {
	if !v.FromLeader { // the members may not know each other's addresses
		return nil
	}
	var addresses []string
	for _, m := range v.Members {
		if !m.StaysLearner {
			addresses = append(addresses, m.KVAddress)
		}
	}
	voters := v.Voters()
	for _, check := range v.peers {
		isUnlisted := func(name string) bool { return !slices.Contains(check.Value.GetListed(), name) }
		listed := len(slices.DeleteFunc(slices.Clone(voters), isUnlisted))
		if check.Value != nil && listed < v.quorum().Needed() {
			detail := fmt.Sprintf("-peers of %s lists %d of %s, which is not a majority",
				check.Member, listed, words.Count(len(voters), "voter"))
			return []finding{{warning, "peers", detail, "Restart the nodes one at a time with -peers " +
				words.ShellWord(strings.Join(addresses, ",")) + ". Until then, do not run `kv init`: " +
				"if the listed nodes have lost their data, it may create a second cluster."}}
		}
	}
	return nil
}
