package auth

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/pki"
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
	s.Join = func(_ context.Context, _ *kvv1.Member, admit func() error) error { return admit() }
	n2 := &kvv1.Member{Name: "n2", Incarnation: pki.Fingerprint(key.Public())}
	_, err = s.Enroll(ctx, &kvv1.EnrollRequest{Secret: contestedToken(t, s, ""), Csr: csr, Member: n2})
	if !errors.Is(err, fsm.ErrTokenUsed) {
		t.Errorf("the second node with a token must be refused, but the error is %v", err)
	}
}

// With an admission that is newer than its removal, n2 would pass for a member at each member that is behind.
func TestNodeThatIsRemovedWhileItJoinsGetsNoAdmission(t *testing.T) {
	_, err := newService(t).admit(&kvv1.Member{Name: "n2", Incarnation: "key"})
	if !errors.Is(err, kverr.ErrRemoved) {
		t.Errorf("a node that is no member must get no admission, but the error is %v", err)
	}
}
