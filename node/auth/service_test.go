//go:build slow

package auth

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/internal/pki"
	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// newService returns the service of n1, with its own CA and without Raft.
func newService(t *testing.T) *Service {
	m, k := fsmtest.New(t), newSigner("n1").Keyring
	k.cfg = KeyringConfig{Name: "n1", Lifetime: time.Hour, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}
	ca, err := NewCA("kv", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	k.ca.Store(ca)
	if err := k.replace(); err != nil {
		t.Fatal(err)
	}
	return &Service{
		Guard:   NewGuard(Config{Keyring: k, CatchUp: func(context.Context) error { return nil }}),
		Machine: m.Machine,
		Self:    &kvv1.Member{Name: "n1", Incarnation: "i", Version: "0.11.0"},
		Write:   func(_ context.Context, c *kvv1.Command) error { return m.Try(c).Err },
		Header:  func() *kvv1.Header { return nil },
	}
}

// contestedToken returns the secret of a new token. Another key redeems the token just before the caller's write,
// which is after the service has found the token unused.
func contestedToken(t *testing.T, s *Service, user string) string {
	resp, err := s.CreateToken(t.Context(), &kvv1.CreateTokenRequest{User: user})
	token, invalid := pki.ParseToken(resp.GetToken(), kindOf(user))
	if err := cmp.Or(err, invalid); err != nil {
		t.Fatal(err)
	}
	write := s.Write
	s.Write = func(ctx context.Context, c *kvv1.Command) error {
		rival := proto.CloneOf(c)
		rival.GetRedeemToken().Key = pki.Fingerprint(pki.NewKey().Public())
		if err := write(ctx, rival); err != nil {
			t.Fatal(err)
		}
		return write(ctx, c)
	}
	return token.Secret
}

func TestTokenAdmitsOneOfTwoCallersThatOverlap(t *testing.T) {
	ctx, key := t.Context(), pki.NewKey()
	csr, err := pki.NewCSR(key)
	if err != nil {
		t.Fatal(err)
	}
	s := newService(t)
	if _, err := s.AddUser(ctx, &kvv1.AddUserRequest{Name: "alice"}); err != nil {
		t.Fatal(err)
	}
	_, err = s.Login(ctx, &kvv1.LoginRequest{Secret: contestedToken(t, s, "alice"), Csr: csr})
	if !errors.Is(err, fsm.ErrTokenUsed) {
		t.Errorf("the second login with a token must be refused, but the error is %v", err)
	}

	s = newService(t)
	s.Join = func(_ context.Context, _ *kvv1.JoinRequest, admit func() error) error { return admit() }
	n2 := &kvv1.Member{Name: "n2", Incarnation: pki.Fingerprint(key.Public())}
	_, err = s.Enroll(ctx, &kvv1.EnrollRequest{Secret: contestedToken(t, s, ""), Csr: csr, Member: n2})
	if !errors.Is(err, fsm.ErrTokenUsed) {
		t.Errorf("the second node with a token must be refused, but the error is %v", err)
	}
}

// After all members were stopped for an upgrade, a node may join before the leader has updated its own row. That node
// would refuse a leader of 0.4.0.
func TestEnrollNamesTheReleaseThatTheLeaderRuns(t *testing.T) {
	ctx, s, key := t.Context(), newService(t), pki.NewKey()
	s.Join = func(ctx context.Context, req *kvv1.JoinRequest, _ func() error) error {
		set := &kvv1.SetMemberCommand{Member: req.GetMember()}
		return s.Write(ctx, &kvv1.Command{Op: &kvv1.Command_SetMember{SetMember: set}})
	}
	rowErr := s.Join(ctx, &kvv1.JoinRequest{Member: &kvv1.Member{Name: "n1", Incarnation: "i", Version: "0.4.0"}}, nil)
	created, err := s.CreateToken(ctx, new(kvv1.CreateTokenRequest))
	token, invalid := pki.ParseToken(created.GetToken(), pki.Member)
	csr, csrErr := pki.NewCSR(key)
	if err := cmp.Or(rowErr, err, invalid, csrErr); err != nil {
		t.Fatal(err)
	}
	n2 := &kvv1.Member{Name: "n2", Incarnation: pki.Fingerprint(key.Public()), Version: "0.11.0"}
	resp, err := s.Enroll(ctx, &kvv1.EnrollRequest{Secret: token.Secret, Csr: csr, Member: n2})
	if err != nil {
		t.Fatal(err)
	}
	if rows := resp.GetMembers(); len(rows) != 2 || !proto.Equal(rows[0], s.Self) || !proto.Equal(rows[1], n2) {
		t.Errorf("got the members %v, want %v and %v", rows, s.Self, n2)
	}
}

// With an admission that is newer than its removal, n2 would pass for a member at each member that is behind.
func TestNodeThatIsRemovedWhileItJoinsGetsNoAdmission(t *testing.T) {
	_, err := newService(t).admit(&kvv1.Member{Name: "n2", Incarnation: "key"})
	if !errors.Is(err, kverr.ErrRemoved) {
		t.Errorf("a node that is no member must get no admission, but the error is %v", err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestInvalidRequestsChangeNothing(t *testing.T) {
	ctx, s, key := t.Context(), newService(t), pki.NewKey()
	resp, err := s.CreateToken(ctx, new(kvv1.CreateTokenRequest))
	token, invalid := pki.ParseToken(resp.GetToken(), pki.Member)
	slowKey, keyErr := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	csr, csrErr := pki.NewCSR(key)
	slowCSR, slowErr := pki.NewCSR(slowKey)
	if err := cmp.Or(err, invalid, keyErr, csrErr, slowErr); err != nil {
		t.Fatal(err)
	}
	errAccepted := errors.New("accepted")
	s.Write = func(context.Context, *kvv1.Command) error { return errAccepted }
	s.Join = func(context.Context, *kvv1.JoinRequest, func() error) error { return errAccepted }
	add := func() error { return errAccepted }

	large, unknown := &kvv1.Grants{Read: [][]byte{make([]byte, maxGrantBytes)}}, new(kvv1.Grants)
	unknown.ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	longToken := &kvv1.CreateTokenRequest{TtlMs: uint64(maxTokenTTL.Milliseconds()) + 1}
	longLogin := &kvv1.CreateTokenRequest{User: "a", ValidMs: uint64(maxValid.Milliseconds()) + 1}
	n2 := &kvv1.Member{Name: "n2", Incarnation: pki.Fingerprint(key.Public())}
	external := &kvv1.EnrollRequest{Secret: token.Secret, Csr: csr, Member: n2, ExternalCa: true}
	for name, err := range map[string]error{
		"an @ in a name":           errorOf(s.AddUser(ctx, &kvv1.AddUserRequest{Name: "a@1"})),
		"too many grants":          errorOf(s.AddUser(ctx, &kvv1.AddUserRequest{Name: "a", Grants: large})),
		"an unknown kind of grant": errorOf(s.SetGrants(ctx, &kvv1.SetGrantsRequest{Name: "a", Grants: unknown})),
		"a token for too long":     errorOf(s.CreateToken(ctx, longToken)),
		"a login for too long":     errorOf(s.CreateToken(ctx, longLogin)),
		"a key of another curve":   errorOf(s.Login(ctx, &kvv1.LoginRequest{Csr: slowCSR})),
		"another CA, with a token": errorOf(s.Enroll(ctx, external)),
		"another CA, by secret":    errorOf(s.Admit(ctx, &kvv1.AdmitRequest{Member: n2, ExternalCa: true}, add)),
	} {
		if !errors.Is(err, kverr.ErrInvalid) {
			t.Errorf("%s: got error %v, want %v", name, err, kverr.ErrInvalid)
		}
	}
}

func TestTokenLastsAnHourByDefault(t *testing.T) {
	s := newService(t)
	s.Write = func(_ context.Context, c *kvv1.Command) error {
		add := c.GetAddToken()
		if lasts := millis(uint64(add.GetToken().GetExpiresMs() - add.GetNowMs())); lasts != time.Hour {
			t.Errorf("a token lasts %v", lasts)
		}
		return nil
	}
	if _, err := s.CreateToken(t.Context(), new(kvv1.CreateTokenRequest)); err != nil {
		t.Fatal(err)
	}
}

func TestNoUserIsListedWithoutAMajority(t *testing.T) {
	s := newService(t)
	s.Guard.CatchUp = func(context.Context) error { return kverr.ErrNoQuorum }
	if resp, err := s.ListUsers(t.Context(), new(kvv1.ListUsersRequest)); !errors.Is(err, kverr.ErrNoQuorum) {
		t.Errorf("a member that may lack a change of the users has answered: %v, %v", resp, err)
	}
}

func TestGuardForgetsAStreamThatHasEnded(t *testing.T) {
	g := new(Guard)
	_, stop := (&Caller{guard: g}).Watch(t.Context())
	stop()
	for range g.streams.Range {
		t.Error("the guard keeps the caller of a stream that has ended")
	}
}
