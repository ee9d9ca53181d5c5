package auth_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/internal/pki"
	"kv/node"
	"kv/node/auth"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// loginFile adds a user for the keys below app/, logs in at some addresses, and returns the credentials file.
func (c *cluster) loginFile(user string, addresses ...string) string {
	c.do(&kvv1.AddUserRequest{Name: user, Grants: readWrite("app/")})
	return testcluster.Login(c.t, addresses, c.token(user)).File
}

// replaceUser removes a user, adds the user again, and returns a file with the new key.
func (c *cluster) replaceUser(user string) string {
	c.do(&kvv1.RemoveUserRequest{Name: user})
	return c.loginFile(user, c.leader().KVAddress())
}

// removeByClient removes a member as `kv remove` does. Unlike remove, it lets the member run until then.
func (c *cluster) removeByClient(m *member) {
	other := c.members[slices.IndexFunc(c.members, func(other *member) bool { return other != m })]
	admin := newClient(c.t, other.credentials(), other.KVAddress())
	defer admin.Close()
	_, err := admin.RemoveMember(c.t.Context(), m.Name())
	expect(c.t, err, nil)
	c.kill(m)
}

func moveFile(t *testing.T, from, to string) { expect(t, os.Rename(from, to), nil) }

func addressesIn(file string) []string { return must(pki.ReadCredentials(file)).Addresses }

// dialFile returns a client for the addresses in a credentials file.
func dialFile(t *testing.T, file string, options ...grpc.DialOption) *client.Client {
	network := client.WithDialOptions(append(options, testsched.DialOption(t))...)
	c := must(client.Dial(addressesIn(file), client.WithCredentials(file), network))
	t.Cleanup(func() { c.Close() })
	return c
}

// putOnce does what `kv put` does.
func putOnce(t *testing.T, file string, options ...grpc.DialOption) {
	t.Helper()
	c := dialFile(t, file, options...)
	defer c.Close()
	_, err := c.Put(t.Context(), "app/k", nil)
	expect(t, err, nil)
}

// tunnelTo passes connections on to a member.
func tunnelTo(t *testing.T, m *member) net.Listener {
	l := listen(t)
	carry := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // it ends with either connection
		to.Close()
	}
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			far, err := testsched.TCP(t).Dial(t.Context(), m.KVAddress(), 0)
			if err != nil {
				near.Close()
				continue
			}
			go carry(near, far)
			go carry(far, near)
		}
	}()
	return l
}

// around returns an option that lets a function make or replace each unary call of a method. call makes it.
func around(method string, f func(ctx context.Context, reply any, call func() error) error) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, called string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		call := func() error { return invoke(ctx, called, req, reply, conn, options...) }
		if called != method {
			return call()
		}
		return f(ctx, reply, call)
	})
}

func TestLoginKeepsGivenAddressesAndDropsFormerMembers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		var given []string
		for i, m := range c.members {
			tunnel := tunnelTo(t, m)
			given = append(given, tunnel.Addr().String())
			if i == 1 {
				tunnel.Close() // a tunnel that is down stays, too
			}
		}
		file := c.loginFile("alice", given...)
		c.join("n4")
		putOnce(t, file)
		for i, replaced := range []int{1, 0, 3} {
			c.remove(c.members[replaced])
			c.join(fmt.Sprint("n", 5+i))
			putOnce(t, file)
			want := slices.Clone(given)
			for _, m := range c.members {
				want = append(want, m.KVAddress())
			}
			if got := addressesIn(file); !slices.Equal(got, want) {
				t.Fatalf("after replacement %d the login has %v, want %v", i+1, got, want)
			}
		}
		before := must(os.Stat(file))
		putOnce(t, file)
		if !os.SameFile(before, must(os.Stat(file))) {
			t.Error("the file was written without a new address")
		}
	})
}

// The file has the addresses of n1, n2 and n3. A copy of n1 that `kv recover` has made would look like this cluster.
func TestLoginLearnsFromAMinorityOnlyIfAllItsAddressesWereAsked(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t}
		n1 := c.open("n1", "").KVAddress()
		file := c.loginFile("alice", n1, "127.0.0.1:2", "127.0.0.1:3")
		before, n4 := addressesIn(file), c.join("n4").KVAddress()
		network := client.WithDialOptions(testsched.DialOption(t))
		onlyAtN1 := must(client.Dial([]string{n1}, client.WithCredentials(file), network))
		must(onlyAtN1.Members(t.Context()))
		onlyAtN1.Close()
		if got := addressesIn(file); !slices.Equal(got, before) {
			t.Errorf("a look at one address of three has changed the login to %v", got)
		}
		putOnce(t, file)
		if got, want := addressesIn(file), append(before, n4); !slices.Equal(got, want) {
			t.Errorf("the login has %v, want %v", got, want)
		}
	})
}

func TestCloseWaitsBrieflyForTheMembers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t}
		file := c.loginFile("alice", c.open("n1", "").KVAddress())
		c.join("n2")
		for _, test := range []struct {
			answerAfter, closeWithin time.Duration
			addresses                int
		}{{time.Hour, 1100 * time.Millisecond, 1}, {600 * time.Millisecond, 700 * time.Millisecond, 2}} {
			began := time.Now()
			putOnce(t, file, around(listMembers, func(ctx context.Context, _ any, call func() error) error {
				select {
				case <-time.After(test.answerAfter):
				case <-ctx.Done():
				}
				return call()
			}))
			took, got := time.Since(began), addressesIn(file)
			if took > test.closeWithin || len(got) != test.addresses {
				t.Errorf("%+v: the login has %v after %v", test, got, took)
			}
		}
	})
}

func TestClientLeavesAFileAloneThatIsBeingWritten(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t}
		file := c.loginFile("alice", c.open("n1", "").KVAddress())
		alice := dialFile(t, file)
		c.join("n2")
		const firstPart = "-----BEGIN CERT"
		expect(t, os.WriteFile(file, []byte(firstPart), 0o600), nil)
		must(alice.Members(t.Context()))
		alice.Close()
		if string(must(os.ReadFile(file))) != firstPart {
			t.Error("the client has replaced the file with its old credentials")
		}
	})
}

func TestRefusedClientUsesItsNewKeyAtAllMembers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := newCluster(t, nil), t.Context()
		file := c.loginFile("alice", c.leader().KVAddress())
		alice := dialFile(t, file)
		lease, watch := must(alice.Grant(ctx, time.Hour)).ID, follow(t, alice, "app/k")
		newFile := c.replaceUser("alice")
		watch.expectNext(kverr.ErrUnauthenticated.Reason)
		neverAccepted := dialFile(t, file)
		for _, refused := range []*client.Client{alice, neverAccepted} {
			_, err := refused.Put(ctx, "app/k", nil)
			expect(t, err, kverr.ErrUnauthenticated)
		}

		moveFile(t, newFile, file)
		for _, accepted := range []*client.Client{alice, neverAccepted} {
			_, err := accepted.Put(ctx, "app/k", nil)
			expect(t, err, nil)
		}
		_, err := alice.KeepAlive(ctx, lease)
		expect(t, err, kverr.ErrPermissionDenied)
		c.kill(c.leader())
		if h := must(alice.Health(ctx)); h.Reachable != 2 {
			t.Errorf("%d members accept the client, want 2", h.Reachable)
		}
		_, err = alice.Put(ctx, "app/k", nil)
		expect(t, err, nil)
	})
}

// loseFirstAnswer returns an option that loses the answer to the first unary put, and calls meanwhile.
func loseFirstAnswer(meanwhile func()) grpc.DialOption {
	var wasLost atomic.Bool
	return around(kvv1.KV_Put_FullMethodName, func(_ context.Context, _ any, call func() error) error {
		if err := call(); err != nil || wasLost.Swap(true) {
			return err
		}
		meanwhile()
		return kverr.ErrLostConnection
	})
}

// The store keeps the request IDs of the old and the new user apart, so it would not recognize the second attempt.
func TestWriteWithALostAnswerIsNotRepeatedWithANewKey(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := newCluster(t, nil), t.Context()
		file := c.loginFile("alice", c.leader().KVAddress())
		lose := loseFirstAnswer(func() { moveFile(t, c.replaceUser("alice"), file) })
		alice := dialFile(t, file, lose).Clone(client.WithUnaryCalls())
		defer alice.Close()
		_, err := alice.Put(ctx, "app/k", nil)
		writes := must(alice.Get(ctx, "app/k")).KV.Version
		if writes != 1 || err == nil || client.OutcomeOf(err) != client.Unknown {
			t.Errorf("the put was executed %d times, and returned %v; want once, and an unknown outcome", writes, err)
		}
	})
}

func TestWriteWithALostAnswerIsNotRepeatedAfterARefusal(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := &cluster{t: t}, t.Context()
		n1 := c.open("n1", "").KVAddress()
		file := c.loginFile("alice", n1)
		lose := loseFirstAnswer(func() { c.do(&kvv1.RemoveUserRequest{Name: "alice"}) })
		program := dialFile(t, file, lose).Clone(client.WithUnaryCalls())
		defer program.Close()
		must(program.Get(ctx, "app/k"))
		moveFile(t, c.loginFile("bob", n1), file)
		_, err := program.Put(ctx, "app/k", nil)
		if writes := must(program.Get(ctx, "app/k")).KV.Version; writes != 1 {
			t.Errorf("the put was executed %d times, and returned %v", writes, err)
		}
	})
}

func TestWriteIsRepeatedAfterTheSameUserGotAnotherKey(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := newCluster(t, nil), t.Context()
		file := c.loginFile("alice", c.leader().KVAddress())
		alice := dialFile(t, file, loseFirstAnswer(func() {})).Clone(client.WithUnaryCalls())
		defer alice.Close()
		must(alice.Get(ctx, "app/k"))
		expect(t, c.user("alice", readWrite("app/")).Write(file, time.Now()), nil)
		_, err := alice.Put(ctx, "app/k", nil)
		if writes := must(alice.Get(ctx, "app/k")).KV.Version; writes != 1 || err != nil {
			t.Errorf("the put was executed %d times, and returned %v", writes, err)
		}
	})
}

// The renewal in the background begins after a second, and overtakes the caller's.
func TestOvertakenRenewalReportsThatNothingWasSaved(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t, tune: func(cfg *node.Config) { cfg.CertificateLifetime = time.Minute }}
		file := c.loginFile("alice", c.open("n1", "").KVAddress())
		time.Sleep(30 * time.Second)
		var calls atomic.Int32
		delayFirst := around(kvv1.Auth_Renew_FullMethodName, func(_ context.Context, _ any, call func() error) error {
			if calls.Add(1) == 1 {
				time.Sleep(2 * time.Second)
			}
			return call()
		})
		alice := dialFile(t, file, delayFirst)
		expect(t, os.Remove(file), nil)
		expect(t, alice.Renew(t.Context()), os.ErrNotExist)
	})
}

func TestRenewalClosesNoConnection(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t, tune: func(cfg *node.Config) { cfg.CertificateLifetime = time.Minute }}
		file := c.loginFile("alice", c.open("n1", "").KVAddress())
		var dials atomic.Int32
		alice := dialFile(t, file, grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			dials.Add(1)
			return testsched.TCP(t).Dial(ctx, address, 0)
		}))
		first := alice.Credentials().Leaf()
		must(alice.Put(t.Context(), "app/k", nil))
		time.Sleep(30 * time.Second)
		c.do(&kvv1.RemoveUserRequest{Name: "alice"})
		_, err := alice.Put(t.Context(), "app/k", nil)
		expect(t, err, kverr.ErrUnauthenticated)
		if renewed := !alice.SavedCredentials().Leaf().Equal(first); !renewed || dials.Load() != 1 {
			t.Errorf("renewed: %v, with %d connections; want one", renewed, dials.Load())
		}
	})
}

// Another login replaces the file while the answer to a renewal is on its way.
func TestLateRenewalLeavesANewLoginAlone(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t, tune: func(cfg *node.Config) { cfg.CertificateLifetime = 6 * time.Second }}
		n1 := c.open("n1", "").KVAddress()
		file := c.loginFile("alice", n1)
		time.Sleep(3 * time.Second)
		newFile := c.loginFile("bob", n1)
		want := must(os.ReadFile(newFile))
		replace := around(kvv1.Auth_Renew_FullMethodName, func(_ context.Context, _ any, call func() error) error {
			defer moveFile(t, newFile, file)
			return call()
		})
		expect(t, dialFile(t, file, replace).Renew(t.Context()), nil)
		if !slices.Equal(must(os.ReadFile(file)), want) {
			t.Error("the renewal of the old certificate has overwritten the new login")
		}
	})
}

// The only address in the file is down. The cluster at the other address could be a copy that `kv recover` has made.
func TestLoginLearnsNothingUnlessOneOfItsAddressesAnswers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const down = "127.0.0.1:2"
		c := &cluster{t: t}
		n1 := c.open("n1", "").KVAddress()
		file := c.loginFile("alice", n1)
		own := must(pki.ReadCredentials(file))
		own.Addresses = []string{down}
		expect(t, own.Write(file, time.Now()), nil)
		network := client.WithDialOptions(testsched.DialOption(t))
		alice := must(client.Dial([]string{down, n1}, client.WithCredentials(file), network))
		must(alice.Members(t.Context()))
		alice.Close()
		if got := addressesIn(file); !slices.Equal(got, own.Addresses) {
			t.Errorf("a cluster at none of the login's addresses has changed them to %v", got)
		}
	})
}

func TestLoginTrustsOnlyTheCAOfItsToken(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, other := &cluster{t: t}, foreignCA()
		n1 := c.open("n1", "").KVAddress()
		c.do(&kvv1.AddUserRequest{Name: "alice"})
		swap := around(kvv1.Auth_Login_FullMethodName, func(_ context.Context, reply any, call func() error) error {
			if err := call(); err != nil {
				return err
			}
			resp := reply.(*kvv1.LoginResponse)
			leaf := must(x509.ParseCertificate(resp.Certificate))
			subject := auth.Subject{Identity: must(pki.IdentityOf(leaf)), Key: leaf.PublicKey, Lifetime: time.Hour}
			resp.Certificate, resp.Ca = must(other.Issue(subject, time.Now())).Raw, other.Certificate.Raw
			return nil
		})
		network := client.WithDialOptions(swap, testsched.DialOption(t))
		_, err := client.Login(t.Context(), []string{n1}, c.token("alice"), network)
		if !errors.Is(err, kverr.ErrUntrusted) {
			t.Errorf("a login must refuse a CA that its token does not name, but the error is %v", err)
		}
	})
}

// A new file has the addresses of all members, and does not say that the members have advertised them.
func TestNewLoginDropsAReplacedMember(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const tunnel = "127.0.0.1:2"
		c := newCluster(t, nil)
		n1, n2, n3 := c.members[0].KVAddress(), c.members[1].KVAddress(), c.members[2].KVAddress()
		file := c.loginFile("alice", n1, n2, n3, tunnel)
		putOnce(t, file)
		if got, want := addressesIn(file), []string{n1, n2, n3, tunnel}; !slices.Equal(got, want) {
			t.Errorf("after the first command the login has %v, want %v", got, want)
		}
		c.remove(c.members[2])
		n4 := c.join("n4").KVAddress()
		putOnce(t, file)
		if got, want := addressesIn(file), []string{n1, n2, tunnel, n4}; !slices.Equal(got, want) {
			t.Errorf("after the replacement the login has %v, want %v", got, want)
		}
	})
}

func TestEditedOrReadOnlyFileChangesOnlyForANewAddress(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t}
		n1 := c.open("n1", "").KVAddress()
		edited, readOnly := c.loginFile("alice", n1), c.loginFile("bob", n1)
		expect(t, os.WriteFile(edited, append(must(os.ReadFile(edited)), "# of team billing\n"...), 0o600), nil)
		expect(t, os.Chmod(readOnly, 0o400), nil)
		for _, file := range []string{edited, readOnly} {
			before := must(os.ReadFile(file))
			putOnce(t, file)
			if !slices.Equal(before, must(os.ReadFile(file))) {
				t.Errorf("%s was rewritten", file)
			}
		}

		n2 := c.join("n2").KVAddress()
		putOnce(t, edited)
		if got := addressesIn(edited); !slices.Equal(got, []string{n1, n2}) {
			t.Errorf("after %s has joined, the file has the addresses %q", n2, got)
		}
	})
}

func TestCloneHasTheIdentityThatItIsGiven(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := &cluster{t: t}, t.Context()
		n1 := c.open("n1", "").KVAddress()
		alice, bob := dialFile(t, c.loginFile("alice", n1)), client.WithCredentials(c.loginFile("bob", n1))
		for name, tt := range map[string]struct {
			options []client.Option
			user    string // "" for ErrInvalid
		}{
			"no option":      {nil, "alice"},
			"another file":   {[]client.Option{bob}, "bob"},
			"an empty name":  {[]client.Option{client.WithCredentials("")}, ""},
			"a missing file": {[]client.Option{client.WithCredentials(filepath.Join(t.TempDir(), "none"))}, ""},
			"two identities": {[]client.Option{bob, client.WithTLS(new(tls.Config))}, ""},
		} {
			clone := alice.Clone(tt.options...)
			users, err := clone.Users(ctx)
			clone.Close()
			if tt.user == "" {
				expect(t, err, client.ErrInvalid)
			} else if len(users) != 1 || users[0].Name != tt.user {
				t.Errorf("%s: the clone is %v, %v", name, users, err)
			}
		}
	})
}
