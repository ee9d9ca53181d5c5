package auth_test

import (
	"crypto"
	"crypto/x509"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"kv/client"
	"kv/internal/pki"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func secretOf(token string) string { return token[strings.LastIndex(token, ".")+1:] }

func login(token string) *kvv1.LoginRequest {
	return &kvv1.LoginRequest{Secret: secretOf(token), Csr: must(pki.NewCSR(pki.NewKey()))}
}

func enroll(token, name string, key crypto.Signer) *kvv1.EnrollRequest {
	return &kvv1.EnrollRequest{Secret: secretOf(token), Csr: must(pki.NewCSR(key)), Member: row(name, pki.Fingerprint(key.Public()))}
}

// impostor serves with any credentials, and counts the calls that it receives.
func impostor(t *testing.T, own *pki.Credentials) (address string, calls *atomic.Int32) {
	l, calls := listen(t), new(atomic.Int32)
	s := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(own.TLS())), grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		calls.Add(1)
		return kverr.ToStatus(kverr.ErrUnauthenticated)
	}))
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String(), calls
}

func TestTokens(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		alice, n2 := c.user("alice", readWrite("app/")), c.members[1]

		part(t, "used twice", func(t *testing.T) {
			conn, token := n2.as(t, nil), c.token("alice")
			first := login(token)
			conn.expect(first, nil)
			conn.expect(first, nil) // the response may have been lost
			c.unchanged(t, func() {
				conn.expect(login(token), kverr.ErrInvalidToken)
				conn.expect(enroll(n2.Config.Token, "n9", pki.NewKey()), kverr.ErrInvalidToken)
				conn.expect(enroll(n2.Config.Token, "n9", n2.credentials().Key), kverr.ErrInvalidToken)
			})
		})
		part(t, "a lifetime without a user", func(t *testing.T) {
			n2.as(t, n2.credentials()).expect(&kvv1.CreateTokenRequest{ValidMs: 1000}, kverr.ErrInvalid)
		})
		part(t, "in parallel", func(t *testing.T) {
			token, results, logins := c.token("alice"), make(chan error, 9), 0
			for i := range cap(results) {
				conn, req := c.members[i%3].as(t, nil), login(token)
				go func() { results <- conn.err(req) }()
			}
			for range cap(results) {
				if err := <-results; err == nil {
					logins++
				} else {
					expect(t, err, kverr.ErrInvalidToken)
				}
			}
			if logins != 1 {
				t.Errorf("%d logins with one token", logins)
			}
		})
		part(t, "wrong purpose, guessed or expired", func(t *testing.T) {
			conn, forUser, forMember := n2.as(t, nil), c.token("alice"), c.token("")
			c.unchanged(t, func() {
				conn.expect(login(forMember), kverr.ErrInvalidToken)
				conn.expect(enroll(forUser, "n9", pki.NewKey()), kverr.ErrInvalidToken)
				conn.expect(login("guessed"), kverr.ErrInvalidToken)
				conn.expect(enroll(forMember, "n2", pki.NewKey()), kverr.ErrNameTaken)
				c.skew.Store(int64(2 * time.Hour))
				defer c.skew.Store(0)
				conn.expect(login(forUser), kverr.ErrInvalidToken)
				conn.expect(enroll(forMember, "n9", pki.NewKey()), kverr.ErrInvalidToken)
			})
			conn.expect(login(forUser), nil)
		})
		part(t, "a caller must have the key that it registers", func(t *testing.T) {
			unsigned, otherKey := login(c.token("alice")), enroll(c.token(""), "n9", pki.NewKey())
			unsigned.Csr[len(unsigned.Csr)-1] ^= 1
			otherKey.Member.Incarnation = pki.Fingerprint(pki.NewKey().Public())
			n2.as(t, nil).expect(unsigned, kverr.ErrInvalid)
			n2.as(t, nil).expect(otherKey, kverr.ErrInvalid)
		})
		part(t, "a token ends with its user, and at the time that was asked for", func(t *testing.T) {
			c.do(&kvv1.AddUserRequest{Name: "bob"})
			ofEarlierBob := c.token("bob")
			c.do(&kvv1.RemoveUserRequest{Name: "bob"})
			c.do(&kvv1.AddUserRequest{Name: "bob"})
			brief := c.do(&kvv1.CreateTokenRequest{User: "bob", TtlMs: 100}).(*kvv1.CreateTokenResponse).GetToken()
			time.Sleep(101 * time.Millisecond)
			n2.as(t, nil).expect(login(ofEarlierBob), kverr.ErrInvalidToken)
			n2.as(t, nil).expect(login(brief), kverr.ErrInvalidToken)
		})
		part(t, "false server", func(t *testing.T) {
			foreign, disguised := forge(foreignCA(), n2.credentials()), forge(foreignCA(), n2.credentials())
			disguised.CAs = []*x509.Certificate{alice.CAs[0], disguised.CAs[0]}
			token, joining := c.token("alice"), c.open("n9", c.token(""))
			for name, own := range map[string]*pki.Credentials{"member": n2.credentials(), "user": alice, "foreign CA": foreign, "both CAs": disguised} {
				address, calls := impostor(t, own)
				want := kverr.ErrUntrusted
				if name == "member" {
					want = kverr.ErrUnauthenticated
				}
				_, err := client.Login(testContext(t), []string{address}, token, client.WithTimeout(timeout),
					client.WithDialOptions(testsched.DialOption(t)))
				expect(t, err, want)
				expect(t, joining.Join(testContext(t), []string{address}), want)
				_, err = newClient(t, alice, address).Members(testContext(t))
				expect(t, err, want)
				if calls.Load() > 0 != (name == "member") {
					t.Errorf("%s: the server has received %d calls", name, calls.Load())
				}
			}
			address, calls := impostor(t, forge(n2.ca(), n2.credentials()))
			if err := n2.admin(t).err(&kvv1.AddMemberRequest{Address: address}); err == nil || calls.Load() > 0 {
				t.Errorf("a member has called a server with a forged certificate: %v", err)
			}
		})
	})
}
