package auth_test

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/internal/pki"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func newClient(t *testing.T, own *pki.Credentials, address string) *client.Client {
	file := filepath.Join(t.TempDir(), "user.pem")
	expect(t, own.Write(file, time.Now()), nil)
	c := must(client.Dial([]string{address}, client.WithCredentials(file), client.WithTimeout(timeout), client.WithDialOptions(testsched.DialOption(t))))
	t.Cleanup(func() { c.Close() })
	return c
}

// served returns the certificate that a member presents.
func (m *member) served(t *testing.T) *x509.Certificate {
	conn := must(dialTLS(t, m.KVAddress(), presenting(nil)))
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

func TestRenewalUnderLoad(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const age = 30 * time.Minute // more than a third of the lifetime
		c := newCluster(t, func(cfg *node.Config) {
			now := cfg.Now
			cfg.CertificateLifetime, cfg.Now = time.Hour, func() time.Time { return now().Add(-age) }
		})
		alice := c.user("alice", readWrite("app/"))
		c.skew.Store(int64(age))
		user, ctx := newClient(t, alice, c.leader().KVAddress()), testContext(t)
		due := func(leaf *x509.Certificate) bool { return time.Until(leaf.NotAfter) < 40*time.Minute }
		if !due(alice.Leaf()) {
			t.Fatal("the first certificate needs no renewal")
		}
		await(t, "all renewals", func() bool {
			_, err := user.Put(ctx, "app/k", nil)
			expect(t, err, nil)
			return !due(user.Credentials().Leaf()) && !slices.ContainsFunc(c.members, func(m *member) bool { return due(m.served(t)) })
		})
		c.skew.Add(int64(40 * time.Minute))
		for _, m := range c.members {
			m.as(t, alice).expect(put("app/k"), kverr.ErrUnauthenticated)
			m.as(t, user.Credentials()).expect(put("app/k"), nil)
		}
	})
}

func TestValidity(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		alice, m := c.user("alice", readWrite("app/")), c.leader()
		part(t, "clock skew", func(t *testing.T) {
			for _, skew := range []time.Duration{10 * time.Minute, -10 * time.Minute} {
				m.as(t, reissue(m.ca(), alice, time.Now().Add(skew))).expect(put("app/k"), nil)
			}
			for _, skew := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
				err := m.as(t, reissue(m.ca(), alice, time.Now().Add(skew))).err(put("app/k"))
				if expect(t, err, kverr.ErrUnauthenticated); !strings.Contains(err.Error(), "the clock of "+m.Name()) {
					t.Errorf("the error does not name the clock: %v", err)
				}
			}
		})
		part(t, "a user cannot pose as a server, also not to clients that ignore the URI", func(t *testing.T) {
			if _, err := pki.Verify(alice.Chain, alice.CAs, x509.ExtKeyUsageServerAuth, time.Now(), ""); err == nil {
				t.Error("the certificate of a user is valid for a server")
			}
		})
		part(t, "open connection", func(t *testing.T) {
			expiring := reissue(m.ca(), alice, time.Now().Add(2*time.Second-time.Hour))
			conn := m.as(t, expiring)
			conn.expect(put("app/k"), nil)
			time.Sleep(time.Until(expiring.Leaf().NotAfter) + time.Second)
			if err := conn.err(put("app/k")); !errors.Is(err, kverr.ErrUnauthenticated) {
				t.Errorf("a connection must not outlast its certificate, but a put has the error %v", err)
			}
		})
		part(t, "fixed lifetime", func(t *testing.T) {
			token := c.do(&kvv1.CreateTokenRequest{User: "alice", ValidMs: hourMs}).(*kvv1.CreateTokenResponse).GetToken()
			fixed := testcluster.Login(t, []string{m.KVAddress()}, token).Credentials
			if left := time.Until(fixed.Leaf().NotAfter); left > time.Hour {
				t.Errorf("a certificate must end when its token says, but one for an hour lasts %v", left)
			}
			m.as(t, fixed).expect(new(kvv1.RenewRequest), kverr.ErrPermissionDenied)
			m.as(t, alice).expect(new(kvv1.RenewRequest), nil)
		})
	})
}

func TestExternalCA(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		issue := testcluster.NewCA(time.Hour).Issue
		install := func(files node.TLSFiles, name string) *x509.Certificate {
			own := issue(pki.Member, name)
			testcluster.WriteTLS(filepath.Dir(files.CA), own)
			return own.Leaf()
		}
		c := newCluster(t, func(cfg *node.Config) {
			cfg.TLS = testcluster.WriteTLS(t.TempDir(), issue(pki.Member, cfg.Name))
		})
		n1, n2, n3, alice := c.members[0], c.members[1], c.members[2], issue(pki.User, "alice")
		n2.as(t, alice).expect(put("app/k"), kverr.ErrUnauthenticated)
		c.do(&kvv1.AddUserRequest{Name: "alice", Grants: readWrite("app/")})
		n2.as(t, alice).expect(put("app/k"), nil)
		n2.as(t, alice).expect(put("other"), kverr.ErrPermissionDenied)
		n2.as(t, forge(foreignCA(), alice)).expect(put("app/k"), kverr.ErrUnauthenticated)
		n2.as(t, issue(pki.Member, "n9")).expect(put("app/k"), kverr.ErrUnauthenticated)
		n2.raft(t, issue(pki.Member, "n9"), "n9@0").expect(new(kvv1.IdentifyRequest), kverr.ErrUntrusted)
		n2.admin(t).expect(&kvv1.CreateTokenRequest{User: "alice"}, kverr.ErrExternalCA)

		old, next := n2.served(t), install(n1.Config.TLS, "n1")
		install(n2.Config.TLS, "another-name")
		await(t, "the files to be read", func() bool { return n1.served(t).Equal(next) && len(c.log.lines("cannot renew")) > 0 })
		if !n2.served(t).Equal(old) {
			t.Error("n2 uses the certificate of another member")
		}
		expect(t, os.WriteFile(n1.Config.TLS.CA, pki.EncodeCertificates(foreignCA().Certificate), 0o600), nil)
		time.Sleep(2 * time.Second)
		if len(c.log.lines("cannot renew", "as a server and as a client")) == 0 {
			t.Error("n1 has accepted files in which the CA has not issued the certificate")
		}
		c.kill(n3)
		n3.Config.TLS = node.TLSFiles{} // the data directory has the paths
		c.start(n3)
		c.catchUp()
		_, err := newClient(t, alice, n3.KVAddress()).Put(testContext(t), "app/k", nil)
		expect(t, err, nil)
	})
}

func TestClientGivesNoMoreAccessThanWasAskedFor(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := t.Context(), &cluster{t: t}
		n1 := c.open("n1", "")
		c.do(&kvv1.AddUserRequest{Name: "bob"})
		admin := newClient(t, n1.credentials(), n1.KVAddress())
		grants := client.Grants{Read: []string{"r/"}, Write: []string{"w/"}}
		expect(t, admin.AddUser(ctx, "alice", grants), nil)
		expect(t, admin.SetGrants(ctx, "bob", grants), nil)
		for _, user := range must(admin.Users(ctx)) {
			if user.Admin || !slices.Equal(user.Read, grants.Read) || !slices.Equal(user.Write, grants.Write) {
				t.Errorf("a user must have exactly the grants %+v, but is %+v", grants, user)
			}
		}

		request := client.TokenRequest{User: "alice", TTL: time.Second, Valid: time.Hour}
		used, unused := must(admin.CreateToken(ctx, request)), must(admin.CreateToken(ctx, request))
		resp := n1.as(t, nil).expect(login(used), nil).(*kvv1.LoginResponse)
		if left := time.Until(must(x509.ParseCertificate(resp.Certificate)).NotAfter); left > request.Valid {
			t.Errorf("a login must end after %v, but lasts for %v", request.Valid, left)
		}
		time.Sleep(2 * request.TTL)
		n1.as(t, nil).expect(login(unused), kverr.ErrInvalidToken)
	})
}
