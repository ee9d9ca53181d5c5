// Package auth decides who may call a member of a secured cluster, and what they may do. It has the CA, TLS on
// both ports, users with their grants, and the audit log. DESIGN.md has the threat model.
package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/node/fsm"

	"kv/node/bounds"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Config connects a Guard to its node. All fields are required unless they say otherwise.
type Config struct {
	Keyring *Keyring
	// Secret makes those who prove it admins. Optional.
	Secret *Secret
	// Users returns the user table as this member has applied it.
	Users func() fsm.Users
	// CatchUp returns when this member has applied all that is committed.
	CatchUp func(context.Context) error
	// AppliedInTerm reports whether this member has applied an entry of its current term.
	AppliedInTerm func() bool
	// Members returns the server IDs of the members that this one knows, with its own.
	Members func() []string
	// AskMembers returns the server IDs of the voters that the leader knows. It blocks for a short time, and
	// fails while this member starts or stops.
	AskMembers func() ([]string, error)
	// Newest returns the newest view among this member's own and those that AskMembers has got.
	Newest func() View
	// Lacks reports whether it is certain that this member's log does not have an entry at which a server ID was a
	// member, and never will.
	Lacks func(index, term uint64, serverID string) bool
	// Forgot is called when this member is shown an admission that it has signed itself, for an entry that it lacks.
	Forgot func(index uint64, serverID string)
	// Refusal returns the error for a call to the client port from a member that this one does not know, or nil for
	// ErrUnauthenticated. It may block.
	Refusal func(context.Context, Peer) error
	// PortRefusal returns what the Raft port or the client port tells a client that gets no handshake.
	PortRefusal func(raftPort bool) dial.Refusal
}

// Guard authenticates the calls to a node. It is safe for concurrent use.
type Guard struct {
	Config
	refusals  *bounds.Logger
	newcomers newcomers
	longChain atomic.Pointer[[]admission] // see admitted
	streams   sync.Map                    // *Caller to the context.CancelCauseFunc of its stream
	onHello   atomic.Pointer[func(*tls.ClientHelloInfo)]
}

// NewGuard returns a Guard. Run must be called, too.
func NewGuard(cfg Config) *Guard {
	return &Guard{Config: cfg, refusals: bounds.NewLogger(cfg.Keyring.cfg.Logger)}
}

// Run renews the member's certificate and ends the idle streams of removed callers, until ctx ends.
func (g *Guard) Run(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { every(ctx, 200*time.Millisecond, g.endStreams) })
	failed := false
	every(ctx, time.Second, func() {
		err := g.Keyring.Refresh()
		if err != nil && !failed {
			g.Keyring.cfg.Logger.Error("cannot renew the certificate", "error", err)
		}
		failed = err != nil
	})
}

func every(ctx context.Context, interval time.Duration, do func()) {
	for tick := time.Tick(interval); ; do() {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (g *Guard) endStreams() {
	for caller, cancel := range g.streams.Range {
		if err := caller.(*Caller).Err(); err != nil {
			cancel.(context.CancelCauseFunc)(err)
		}
	}
}

// Authenticate returns the caller of a call. On the Raft port, CheckMember must have accepted the call.
// Errors: ErrUnauthenticated, and those of CatchUp and Refusal.
func (g *Guard) Authenticate(ctx context.Context) (*Caller, error) {
	if c := connOf(ctx); c != nil && c.listener.membersOnly {
		return g.forwarded(ctx)
	}
	if method, _ := grpc.Method(ctx); method == kvv1.Auth_Login_FullMethodName || method == kvv1.Auth_Enroll_FullMethodName {
		return &Caller{guard: g}, nil
	}
	p, err := peerOf(ctx)
	if err != nil {
		return nil, err
	}
	if p.Identity == secretHolder {
		return &Caller{guard: g, peer: p}, nil
	}
	if p.Kind == pki.Member {
		c := &Caller{guard: g, peer: p}
		err := c.Err()
		if err != nil {
			err = cmp.Or(g.Refusal(ctx, p), err)
		}
		return c, err
	}
	return g.user(ctx, p, p.isUser)
}

// The metadata of a forwarded call. It is trusted only on the Raft port.
const (
	userKey   = "kv-user"   // NAME@ID
	clientKey = "kv-client" // the address of a token's holder, for the audit log
)

func userRef(u *kvv1.User) string { return fmt.Sprintf("%s@%x", u.GetName(), u.GetId()) }

// Forward adds the caller of a call to the calls that are made for it.
func Forward(ctx context.Context) context.Context {
	c := CallerOf(ctx)
	if c != nil && c.user != nil {
		return metadata.AppendToOutgoingContext(ctx, userKey, userRef(c.user))
	}
	if conn := connOf(ctx); conn != nil && !c.Admin() {
		return metadata.AppendToOutgoingContext(ctx, clientKey, conn.RemoteAddr().String())
	}
	return ctx
}

// forwarded returns the user of a call that a member has forwarded to the Raft port, or nil if the
// call has the rights of that member.
func (g *Guard) forwarded(ctx context.Context) (*Caller, error) {
	ref := metadata.ValueFromIncomingContext(ctx, userKey)
	if len(ref) == 0 {
		return nil, nil
	}
	name, _, _ := strings.Cut(ref[0], "@")
	return g.user(ctx, Peer{Kind: pki.User, Name: name}, func(u *kvv1.User) bool { return userRef(u) == ref[0] })
}

// user returns a peer as a caller if the user table has a matching row with its name.
func (g *Guard) user(ctx context.Context, p Peer, matches func(*kvv1.User) bool) (*Caller, error) {
	u := g.Users().User(p.Name)
	if u == nil || !matches(u) { // the user may have just logged in at another member
		if err := g.CatchUp(ctx); err != nil {
			return nil, cannotCheck(p.Name, kverr.From(err)).WithOutcome(kverr.NotDone)
		}
		u = g.Users().User(p.Name)
	}
	switch {
	case u == nil:
		return nil, kverr.ErrUnauthenticated.Withf("user %q does not exist or was removed", p.Name)
	case !matches(u):
		return nil, kverr.ErrUnauthenticated.Withf("this certificate of user %q was revoked", p.Name)
	}
	markAuthenticated(ctx)
	return &Caller{guard: g, peer: p, user: u}, nil
}

// Caller is the sender of a call: a user, a member, or the holder of a token or of the secret. A nil Caller, as in an open cluster,
// may do everything. It is safe for concurrent use.
type Caller struct {
	guard *Guard
	peer  Peer       // zero for the holder of a token
	user  *kvv1.User // at the start of the call; nil unless the caller is a user
}

type callerKey struct{}

// CallerOf returns the caller that Caller.Context has added to a context.
func CallerOf(ctx context.Context) *Caller {
	c, _ := ctx.Value(callerKey{}).(*Caller)
	return c
}

// Context adds the caller to a context.
func (c *Caller) Context(ctx context.Context) context.Context {
	if c == nil {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, c)
}

// Watch returns a context that ends soon after Err begins to fail, with that error as its cause. It may be called
// once for each Caller.
func (c *Caller) Watch(ctx context.Context) (_ context.Context, stop func()) {
	if c == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	c.guard.streams.Store(c, cancel)
	return ctx, func() {
		c.guard.streams.Delete(c)
		cancel(nil)
	}
}

// Err returns ErrUnauthenticated if the caller was removed since the call began, and ErrGrantsChanged if the caller
// has other grants now. Data must be read first, and sent only if Err then returns nil.
func (c *Caller) Err() error {
	switch {
	case c == nil:
	case c.user != nil:
		now := c.guard.Users().User(c.user.GetName())
		if now.GetId() != c.user.GetId() {
			return kverr.ErrUnauthenticated.Withf("user %q was removed", c.user.GetName())
		}
		if now.GetVersion() != c.user.GetVersion() {
			return kverr.ErrGrantsChanged
		}
	case c.peer.Kind == pki.Member && !c.guard.knows(c.peer):
		return notMember(c.peer.Name)
	}
	return nil
}

// ErrAtLeader is Err for a request that this member executes as the leader. It returns ErrNoLeader until the entries
// of earlier terms are applied, because they may remove the user.
func (c *Caller) ErrAtLeader() error {
	if c.ID() != 0 && !c.guard.AppliedInTerm() {
		return kverr.ErrNoLeader.Withf("leader %q was just elected and is not ready yet", c.guard.Keyring.cfg.Name)
	}
	return c.Err()
}

// ID returns the ID of a user, and 0 for other callers.
func (c *Caller) ID() uint64 {
	if c == nil {
		return 0
	}
	return c.user.GetId()
}

// Admin reports whether the caller may do everything.
func (c *Caller) Admin() bool {
	return c == nil || c.peer.Kind == pki.Member || c.peer.Identity == secretHolder || c.user.GetGrants().GetAdmin()
}

// MayUse reports whether the caller may use a lease.
func (c *Caller) MayUse(l fsm.Lease) bool { return c.Admin() || l.Owner == c.ID() }
