// Package join asks a cluster to add a node that has none. Package members answers at the leader. For a node that
// has a cluster, Target checks that the addresses lead to that cluster.
package join

import (
	"cmp"
	"context"
	"crypto/x509"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v7"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/node/auth"
	"kv/node/fsm"
	"kv/node/portcheck"

	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Request is a node's request to become a member.
type Request struct {
	Self *kvv1.Member
	// OtherName is the name that the node may take if a member on another host has its own; "" for none.
	OtherName string
	// Learner: the node stays a learner.
	Learner bool

	// Keyring and Token are for a secured cluster. Keyring gets the CA and the admission; nil asks an open cluster.
	Keyring *auth.Keyring
	Token   string
	Now     func() time.Time // the clock for certificates

	TCP         *dial.TCP
	DialOptions []grpc.DialOption // for the leader's Raft port

	ElectionTimeout time.Duration // the unit of time for one attempt
	Timeout         time.Duration // for all attempts; 0 for none
	Logger          *slog.Logger
}

// Cluster is the cluster that has added a node, or that the node founds.
type Cluster struct {
	ID, Name string
	Members  []*kvv1.Member

	// See storage.Identity.
	Migrated, Founding bool
	Founders           []string

	// Backup is what a new cluster begins with; nil for nothing.
	Backup *Backup
}

// Backup is the state of a full backup, and when that was made.
type Backup struct {
	State *fsm.Machine
	Time  time.Time
}

// CheckVersion returns ErrUpgrading if a node is to stay a learner, and the cluster version does not allow that.
func CheckVersion(learner bool, clusterVersion uint32) error {
	if learner && clusterVersion < kvv1.Version5 {
		const text = "a permanent learner needs cluster version %d, which the cluster does not have yet"
		return kverr.ErrUpgrading.Withf(text, kvv1.Version5).
			WithAdvice("Upgrade all members. `kv health` says what keeps the version from rising.")
	}
	return nil
}

// Send tries the client addresses in turn until a leader has added the node.
func (r Request) Send(ctx context.Context, addrs []string) (Cluster, error) {
	if r.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	var last error
	rounds := 0
	attempt := func() (Cluster, error) {
		var passing, wrong error
		rounds++ // each has more time: a join takes about ten round trips
		timeout := time.Duration(3*min(rounds, 4)) * r.ElectionTimeout
		for addr := range r.each(ctx, addrs, timeout) {
			resp, err := r.askOne(ctx, addr, timeout)
			if err == nil {
				return resp, nil
			}
			switch e := kverr.FromStatus(err); {
			case temporary(e):
				passing = r.adviseOnClientPort(addr, err)
			case e.Is(kverr.ErrNotKV), e.Is(kverr.ErrUntrusted), e.Is(kverr.ErrClusterMismatch):
				wrong = err // another address may be right
			default:
				last = err
				return Cluster{}, backoff.Permanent(err)
			}
		}
		if passing == nil {
			last = cmp.Or[error](wrong, kverr.ErrInvalid.Withf("no address to join"))
			return Cluster{}, backoff.Permanent(last)
		}
		if last == nil || ctx.Err() == nil { // the error of an ended ctx says nothing about the node
			last = cmp.Or(wrong, passing)
		}
		return Cluster{}, last
	}
	schedule := backoff.NewExponentialBackOff()
	schedule.InitialInterval, schedule.MaxInterval = 100*time.Millisecond, 2*time.Second
	logged := make(map[string]bool)
	resp, err := backoff.Retry(ctx, attempt, backoff.WithBackOff(schedule), backoff.WithMaxElapsedTime(0),
		backoff.WithNotify(func(err error, _ time.Duration) {
			if !logged[err.Error()] {
				logged[err.Error()] = true
				r.logRetry(err)
			}
		}))
	if err != nil && last != nil {
		err = last
	}
	return resp, err
}

// each yields the addresses. In place of a name that stands for several nodes, it yields each of their addresses: the
// first node may be frozen, or be the joining node itself. timeout bounds the wait for a lookup.
func (r Request) each(ctx context.Context, addrs []string, timeout time.Duration) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, addr := range addrs {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			all := r.TCP.Each(ctx, addr)
			cancel()
			for _, one := range all {
				if !yield(one) {
					return
				}
			}
		}
	}
}

// logRetry logs why an attempt has failed, with the advice of the error: a person can act while the node still tries.
func (r Request) logRetry(err error) {
	facts := []any{"error", err}
	if advice := kverr.AdviceOf(err); advice != "" {
		facts = append(facts, "advice", advice)
	}
	r.Logger.Warn("cannot join yet, retrying", facts...)
}

// temporary reports whether a join may succeed when it is retried.
func temporary(e *kverr.Error) bool {
	return e.Code == codes.Unavailable || e.Outcome == kverr.Unknown ||
		e.Is(kverr.ErrNodeUnreachable) || e.Is(kverr.ErrWaiting) || e.Is(kverr.ErrOverloaded)
}

// askOne asks the member at a client address for the leader, and the leader to add this node. A join may
// be repeated, so an unknown outcome does no harm.
func (r Request) askOne(ctx context.Context, addr string, timeout time.Duration) (Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if r.Keyring != nil {
		return r.enroll(ctx, addr)
	}
	leader, rows, err := r.findLeader(ctx, addr)
	if err != nil {
		return Cluster{}, err
	}
	resp, err := r.askLeader(ctx, leader, addr)
	if err != nil {
		return Cluster{}, err
	}
	return Cluster{
		ID: resp.GetClusterId(), Name: resp.GetClusterName(), Members: rows, Migrated: resp.GetMigrated(),
	}, nil
}

// findLeader asks the member at a client address for its leader, and for all members.
func (r Request) findLeader(ctx context.Context, addr string) (leader *kvv1.Member, rows []*kvv1.Member, err error) {
	status, err := portcheck.Status(ctx, r.TCP, addr, nil)
	if err != nil {
		return nil, nil, err
	}
	members, err := portcheck.Members(ctx, r.TCP, addr, nil)
	if err != nil {
		return nil, nil, err
	}
	rows = rowsOf(members)
	leader = named(rows, members.GetHeader().GetLeader().GetName())
	if leader == nil {
		return nil, nil, kverr.ErrNoLeader.Withf("the member at %s cannot reach a leader", addr)
	}
	if members.GetHeader().GetClusterId() == "" && r.Learner { // its version rises with the entry that names it
		return nil, nil, kverr.ErrNoLeader.Withf("the cluster is still being created")
	}
	if err := CheckVersion(r.Learner, members.Version()); err != nil {
		return nil, nil, err
	}
	isDoubtful := r.mayBeRemote(addr) && portcheck.OnLoopback(leader.GetRaftAddress())
	if isDoubtful && !r.findsOpen(ctx, leader.GetRaftAddress(), members.GetHeader().GetClusterId()) {
		return nil, nil, r.leaderOnLoopback(leader, status.GetSelf().GetName(), addr)
	}
	return leader, rows, nil
}

// askLeader asks the leader, at its Raft port, to add this node. The member at addr has named that leader.
func (r Request) askLeader(ctx context.Context, leader *kvv1.Member, addr string) (*kvv1.JoinResponse, error) {
	dialer := &dial.Dialer{TCP: r.TCP}
	options := append(dialer.Options(), r.DialOptions...)
	req := &kvv1.JoinRequest{Member: r.Self, Learner: r.Learner}
	resp, err := transport.Join(ctx, leader.GetRaftAddress(), req, options...)
	switch e := kverr.FromStatus(err); {
	case err == nil:
		return resp, nil
	case e.Is(kverr.ErrNameTaken):
		return nil, r.nameTaken(ctx, e, addr, leader)
	case e.Is(kverr.ErrLostConnection), e.Is(kverr.ErrTimeout), e.Is(kverr.ErrNotKV):
		return nil, r.noAnswerFromLeader(leader, e, dialer.Problem())
	default:
		return nil, e
	}
}

func rowsOf(members *kvv1.MembersResponse) (rows []*kvv1.Member) {
	for _, s := range members.GetMembers() {
		rows = append(rows, s.GetMember())
	}
	return rows
}

// named returns the member with a name, or nil.
func named(rows []*kvv1.Member, name string) *kvv1.Member {
	for _, row := range rows {
		if row.GetName() == name {
			return row
		}
	}
	return nil
}

// enroll asks the member at a client address to add this node, with its token.
func (r Request) enroll(ctx context.Context, addr string) (Cluster, error) {
	keyring := r.Keyring
	token, err := pki.ParseToken(r.Token, pki.Member)
	if err != nil {
		return Cluster{}, err
	}
	req, err := keyring.EnrollRequest(token, r.Self)
	if err != nil {
		return Cluster{}, err
	}
	verify := func(chain []*x509.Certificate) error {
		if keyring.External() {
			_, err := pki.VerifyServer(chain, keyring.Credentials().CAs, r.Now())
			return err
		}
		return token.VerifyServer(chain, r.Now())
	}
	var asked atomic.Pointer[pki.Identity] // of the member at addr
	conn, err := portcheck.Dial(r.TCP, addr, pki.ClientTLS(nil, func(chain []*x509.Certificate) error {
		id, _ := pki.IdentityOf(chain[0]) // TLS has refused an empty chain
		asked.Store(&id)
		return verify(chain)
	}))
	if err != nil {
		return Cluster{}, err
	}
	defer conn.Close()
	req.Learner = r.Learner
	if r.Learner {
		if err := checkVersionAt(ctx, conn, req); err != nil {
			return Cluster{}, conn.Explain(err)
		}
	}
	// DialOptions may have a dialer with its own way to the leader, which findsSecured cannot use.
	req.CheckLoopback = r.mayBeRemote(addr) && len(r.DialOptions) == 0
	resp, err := kvv1.NewAuthClient(conn).Enroll(ctx, req)
	if leader := resp.GetLoopbackLeader(); leader != nil {
		if !r.findsSecured(ctx, leader.GetRaftAddress(), verify) {
			return Cluster{}, r.leaderOnLoopback(leader, asked.Load().Name, addr)
		}
		req.CheckLoopback = false
		resp, err = kvv1.NewAuthClient(conn).Enroll(ctx, req)
	}
	if err != nil {
		return Cluster{}, conn.Explain(err)
	}
	// A node without a certificate may not ask for the status, so it learns the leader's release only from this answer.
	leader := named(resp.GetMembers(), resp.GetHeader().GetMember())
	if !leader.Supports(kvv1.OldestProtocol) {
		return Cluster{}, kverr.OldRelease("the leader at " + leader.GetKvAddress())
	}
	if !keyring.External() {
		ca, err := auth.ParseCA(resp.GetCa())
		if err == nil {
			err = keyring.SetCA(ca)
		}
		if err != nil {
			return Cluster{}, kverr.ErrInternal.Withf("%v", err).WithOutcome(kverr.NotDone)
		}
	}
	err = cmp.Or(keyring.SetLeaderAdmissions(resp.GetLeaderAdmissions()), keyring.SetAdmission(resp.GetAdmission()))
	if err != nil {
		return Cluster{}, kverr.ErrInternal.Withf("%v", err).WithOutcome(kverr.NotDone)
	}
	return Cluster{ID: resp.GetHeader().GetClusterId(), Name: resp.GetClusterName(), Members: resp.GetMembers()}, nil
}

// checkVersionAt is CheckVersion for a learner that has only its token, and so may not ask for the members.
func checkVersionAt(ctx context.Context, conn grpc.ClientConnInterface, req *kvv1.EnrollRequest) error {
	resp, err := kvv1.NewAuthClient(conn).Enroll(ctx, &kvv1.EnrollRequest{Secret: req.GetSecret(), Csr: req.GetCsr()})
	// A leader that is too old answers ErrInvalid. It must not get the request: it would make the node a voter.
	if err != nil && !kverr.FromStatus(err).Is(kverr.ErrInvalid) {
		return err
	}
	return CheckVersion(true, resp.GetClusterVersion())
}
