package auth

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"kv/internal/pki"
	kvv1 "kv/proto/kv/v1"
)

// A member stops if another one shows that its log has forked, or that its cluster was replaced. This file decides whom
// it believes. A certificate alone proves nothing, because a removed member keeps the CA.

// checkOwnAdmissions calls Forgot if the chain has an admission that this member has signed, for an entry that it
// lacks. A member signs only for an entry on its own disk. So whoever shows that admission, the disk is an old copy.
func (g *Guard) checkOwnAdmissions(chain []admission) {
	if len(chain) == 0 {
		return
	}
	self, clusterID := []string{"@" + g.Keyring.Incarnation()}, g.Newest().ClusterID
	for _, a := range chain {
		if a.signedBy(self, clusterID) && g.Lacks(a.Index, a.Term, a.Member) {
			g.Forgot(a.Index, a.Member)
			return
		}
	}
}

// Verifies reports whether the sender of a summary is a member according to this member's log, has joined later than
// that log ends, or has joined in a fork of it. The sender must have shown the certificate of summary.Member. Verifies
// may block for a short time.
func (g *Guard) Verifies(summary *kvv1.LogSummary) bool {
	name, incarnation, _ := strings.Cut(summary.GetMember(), "@")
	p := Peer{Kind: pki.Member, Name: name, key: incarnation}
	if g.knows(p) {
		return true
	}
	chain := parseUpTo(maxWholeChain, summary.GetAdmissions())
	if g.checkNewcomer(p, chain) != nil {
		return slices.Contains(g.joinedInFork(chain), summary.GetMember())
	}
	if len(chain) > maxChain && slices.Contains(g.view().with(chain), summary.GetMember()) {
		g.longChain.Store(&chain)
	}
	return true
}

// joinedInFork returns the server IDs that one of this member's members has admitted at an entry that this member
// lacks, and those that they have admitted in turn. None of them was removed according to this member's log.
func (g *Guard) joinedInFork(chain []admission) (joined []string) {
	members, clusterID := g.Members(), g.Newest().ClusterID
	for _, a := range chain {
		if a.signedBy(joined, clusterID) || (a.signedBy(members, clusterID) && g.Lacks(a.Index, a.Term, a.Member)) {
			joined = append(joined, a.Member)
		}
	}
	return joined
}

// predecessorDigest returns what the survivor of a cluster signs. Nothing else that a member's key signs begins with
// this text.
func predecessorDigest(p *kvv1.Predecessor, successorID string) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "kv predecessor\n%q\n%q\n%q", p.GetClusterId(), p.GetSurvivor(), successorID))
	return sum[:]
}

// SignPredecessor signs that this member was recovered from a cluster into the one with successorID, and has given up
// the other voters.
func (k *Keyring) SignPredecessor(p *kvv1.Predecessor, successorID string) (err error) {
	p.Signer, p.Signature, err = k.sign(predecessorDigest(p, successorID))
	return err
}

// ProvesSuccessor reports whether the survivor has signed the statement about a predecessor, and the sender of the
// summary is that survivor or has joined after the recovery. later are the IDs of the clusters since, the oldest first.
func ProvesSuccessor(summary *kvv1.LogSummary, p *kvv1.Predecessor, later []string) bool {
	members := []string{p.GetSurvivor()}
	if !verify(members, p.GetSigner(), predecessorDigest(p, later[0]), p.GetSignature()) {
		return false
	}
	// Only the first ID is signed. An admission for that cluster is what no removed member of the predecessor has.
	for _, a := range parseUpTo(maxWholeChain, summary.GetAdmissions()) {
		continues := func(clusterID string) bool { return a.signedBy(members[1:], clusterID) }
		if a.signedBy(members, later[0]) || slices.ContainsFunc(later[1:min(len(later), maxChain)], continues) {
			members = append(members, a.Member)
		}
	}
	return slices.Contains(members, summary.GetMember())
}
