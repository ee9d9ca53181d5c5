package join

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/consensus"
	"kv/node/lineage"
	"kv/node/members"
	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Target finds out whether a member is in the cluster that it was told to join. A member does not join again, so a node
// that was once started with -bootstrap by mistake would otherwise serve a cluster of its own unnoticed.
//
// Target only reports. The member may be healthy, and the address may have passed to another cluster since it has
// joined.
type Target struct {
	*members.Replica
	tcp   *dial.TCP
	guard *auth.Guard // nil in an open cluster

	mu     sync.Mutex
	others []string      // guarded by mu; the addresses at which another cluster has answered last
	first  string        // the first such address; set before found is closed
	found  chan struct{} // closed when another cluster has answered for the first time
}

// NewTarget returns a Target that has asked nobody yet.
func NewTarget(r *members.Replica, tcp *dial.TCP, guard *auth.Guard) *Target {
	return &Target{Replica: r, tcp: tcp, guard: guard, found: make(chan struct{})}
}

// answer says whose address a client address is.
type answer int

const (
	noAnswer     answer = iota // no node runs there, or the node does not know its cluster yet
	thisMember                 // a name may lead to another node next time, as that of a load balancer does
	thisCluster                // another member of this cluster
	otherCluster               // a member of another cluster
)

// Watch asks each address until another member of this cluster answers there, or ctx ends.
func (t *Target) Watch(ctx context.Context, addrs []string) {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	for _, addr := range addrs {
		watchers.Go(func() { t.watch(ctx, addr) })
	}
}

func (t *Target) watch(ctx context.Context, addr string) {
	// A member without a leader confirms no writes, and may not know that it was removed.
	if !t.awaitApplied(ctx) {
		return
	}
	for {
		got := t.ask(ctx, addr)
		t.note(addr, got)
		pause := 10 * t.ElectionTimeout // the address may be that of a member that has left for good
		if got == noAnswer && t.alone() {
			pause = t.ElectionTimeout
		}
		if got == thisCluster || !wait.Sleep(ctx, pause) {
			return
		}
	}
}

// note records an answer, and logs it if it is the first one of another cluster at that address.
func (t *Target) note(addr string, got answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if got == thisCluster {
		t.others = slices.DeleteFunc(t.others, func(other string) bool { return other == addr })
	}
	if got != otherCluster || slices.Contains(t.others, addr) {
		return
	}
	t.others = append(t.others, addr)
	t.Logger.Warn("-join leads to another cluster, which does not get the writes of this one",
		"join", addr, "cluster-id", t.Identity.ClusterID)
	if t.first == "" {
		t.first = addr
		close(t.found)
	}
}

// OtherCluster returns an address at which Watch has found another cluster, "" for none.
func (t *Target) OtherCluster() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.others) == 0 {
		return ""
	}
	return t.others[0]
}

// AwaitOtherCluster returns the first address at which Watch finds another cluster, or "" when ctx ends.
func (t *Target) AwaitOtherCluster(ctx context.Context) string {
	select {
	case <-t.found:
		return t.first
	case <-ctx.Done():
		return ""
	}
}

// CheckMistaken returns ErrClusterMismatch if another cluster answers at one of the addresses right now, and nobody can
// depend on this member's own cluster: it has never had a key, a lease, a user or another member.
//
// A secured cluster always passes. It cannot rule out former users, and it cannot verify who answers.
func (t *Target) CheckMistaken(ctx context.Context, addrs []string) error {
	if t.guard != nil || !t.alwaysAlone() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 3*t.ElectionTimeout)
	defer cancel()
	for _, addr := range addrs {
		if t.ask(ctx, addr) == otherCluster && t.awaitApplied(ctx) && t.neverUsed() {
			return kverr.ErrClusterMismatch.Withf("node %q cannot join the cluster at %s, because it has created a "+
				"cluster of its own with -bootstrap", t.Self.GetName(), addr)
		}
	}
	return nil
}

func (t *Target) alone() bool { return len(t.Consensus.Servers()) == 1 }

// alwaysAlone reports whether this member knows of no other one, neither now nor in the past.
func (t *Target) alwaysAlone() bool {
	past := t.Consensus.Lineage()
	return t.alone() && len(t.Identity.SeedPeers)+len(past.GetFormer())+len(past.GetPredecessors()) == 0
}

// neverUsed reports whether it is certain that the cluster has never had a key, a lease or another member.
func (t *Target) neverUsed() bool {
	terms := t.Consensus.Lineage().GetTerms()
	knowsWholeLog := len(terms) > 0 && terms[0].GetFirstIndex() <= 1
	return knowsWholeLog && t.alwaysAlone() && t.Unused() && t.Machine.Stats().LastGrant == 0
}

// awaitApplied waits until the member has a leader and has applied its log. It reports false if ctx ends first.
func (t *Target) awaitApplied(ctx context.Context) bool {
	for t.Consensus.Leader().ID == "" || !t.AppliedInTerm() {
		if !wait.Sleep(ctx, t.HeartbeatTimeout/20) {
			return false
		}
	}
	return true
}

// ask asks the node at a client address for its cluster. That cluster may be open although this one is secured, and
// the reverse.
func (t *Target) ask(ctx context.Context, addr string) answer {
	ctx, cancel := context.WithTimeout(ctx, 3*t.ElectionTimeout)
	defer cancel()
	first, second := t.askOpen, t.askSecured
	if t.guard != nil {
		first, second = second, first
	}
	if got := first(ctx, addr); got != noAnswer {
		return got
	}
	return second(ctx, addr)
}

func (t *Target) askOpen(ctx context.Context, addr string) answer {
	status, _ := portcheck.Status(ctx, t.tcp, addr, nil) // without a status there is no answer
	return t.answerIn(status)
}

// askSecured accepts the certificate of any member of any cluster. It sends nothing but the request for the status.
func (t *Target) askSecured(ctx context.Context, addr string) answer {
	var own func() *pki.Credentials
	if t.guard != nil {
		own = t.guard.Keyring.Credentials
	}
	var stranger atomic.Bool
	status, err := portcheck.Status(ctx, t.tcp, addr, pki.ClientTLS(own, func(chain []*x509.Certificate) error {
		id, _ := pki.IdentityOf(chain[0]) // TLS has refused an empty chain
		if id.Kind != pki.Member {
			return errors.New("it is not a member of a cluster")
		}
		stranger.Store(!t.knows(id.Name, chain[0]))
		return nil
	}))
	if errors.Is(err, kverr.ErrUnauthenticated) && stranger.Load() { // neither of the two knows the other
		return otherCluster
	}
	return t.answerIn(status)
}

// knows reports whether a certificate may be that of a current or former member, even if it has expired.
func (t *Target) knows(name string, certificate *x509.Certificate) bool {
	if t.guard == nil {
		return false
	}
	id := consensus.ServerID(name, pki.Fingerprint(certificate.PublicKey))
	isOwner := func(s consensus.Server) bool { return s.ID == id }
	if t.guard.Keyring.External() { // such a CA may replace keys
		issuer := t.guard.Keyring.Credentials().Leaf().RawIssuer
		isOwner = func(s consensus.Server) bool {
			return s.Name() == name && bytes.Equal(certificate.RawIssuer, issuer)
		}
	}
	return slices.ContainsFunc(t.Consensus.Servers(), isOwner) || lineage.Former(t.Consensus.Lineage(), id) != nil
}

// answerIn returns what the status of a node says; status may be nil.
func (t *Target) answerIn(status *kvv1.StatusResponse) answer {
	switch cluster := status.GetHeader().GetClusterId(); {
	case cluster == "":
		return noAnswer
	case cluster != t.Identity.ClusterID:
		return otherCluster
	case status.GetSelf().GetIncarnation() == t.Self.GetIncarnation():
		return thisMember
	default:
		return thisCluster
	}
}
