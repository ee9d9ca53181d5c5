package auth

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"time"

	"kv/internal/wait"
	"kv/proto/kverr"
)

// DialTLS returns the configuration for a connection to the member with a server ID, or to any member for "".
// Another member may answer, because members can swap their addresses.
func (g *Guard) DialTLS(serverID string) *tls.Config {
	return g.Keyring.ClientTLS(func(p Peer) bool { return p.Is(serverID) || g.knows(p) })
}

// CheckSender returns ErrUnauthenticated unless a call on the Raft port has the certificate of a server ID.
func (g *Guard) CheckSender(ctx context.Context, serverID string) error {
	p, err := peerOf(ctx)
	if err == nil && !p.Is(serverID) {
		err = kverr.ErrUnauthenticated.Withf("the message is from %.100q, but the certificate is not", serverID)
	}
	g.Audit(ctx, nil, err)
	return err
}

// CheckMember returns ErrUntrusted unless a call on the Raft port is from a current member. If the call was forwarded,
// that error makes its client try another member.
func (g *Guard) CheckMember(ctx context.Context) error {
	p, err := peerOf(ctx)
	if err == nil && !g.knows(p) {
		err = g.checkNewcomer(p, shownChain(ctx))
	}
	if err == nil {
		markAuthenticated(ctx)
	} else if errors.Is(err, kverr.ErrUnauthenticated) {
		g.Audit(ctx, nil, err)
		return kverr.ErrUntrusted.Withf("%v", err)
	}
	return err
}

// checkNewcomer returns nil if a peer that this member does not know has joined later than its log ends.
func (g *Guard) checkNewcomer(p Peer, chain []admission) error {
	g.checkOwnAdmissions(chain)
	err := g.newcomers.check(g.Config, p)
	if errors.Is(err, kverr.ErrUnauthenticated) && g.admitted(chain, p) {
		return nil
	}
	return err
}

func (g *Guard) knows(p Peer) bool { return slices.ContainsFunc(g.Members(), p.Is) }

func notMember(name string) error {
	return kverr.ErrUnauthenticated.Withf("%q is not a member of this cluster, or has a different key", name)
}

// newcomers are the members that the others know and this one does not. A member that was down must accept a leader
// that has joined meanwhile: it would otherwise never get the log that says so.
type newcomers struct {
	mu    wait.Mutex // guards what follows, and is held while the others are asked
	ids   []string
	asked time.Time
}

// newcomersTTL is how long the answer of the other members is cached.
const newcomersTTL = 500 * time.Millisecond

// check returns nil if a peer is a newcomer.
func (n *newcomers) check(cfg Config, p Peer) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.asked) > newcomersTTL {
		known := cfg.Members() // left out, so that their removal takes effect at once
		ids, err := cfg.AskMembers()
		if err != nil {
			return err
		}
		n.ids = slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(known, id) })
		n.asked = time.Now()
	}
	if !slices.ContainsFunc(n.ids, p.Is) {
		return notMember(p.Name)
	}
	return nil
}
