package cluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/internal/pki"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/users"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

const day = 24 * time.Hour

func check[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// secured is a secured cluster whose first member leads.
type secured struct {
	*testcluster.Cluster
	t      *testing.T
	clocks [3]atomic.Int64 // how far each is ahead
	admin  *script.Session
}

// startSecured starts up to three members. tune may be nil.
func startSecured(t *testing.T, members int, tune func(*node.Config)) *secured {
	c := &secured{t: t}
	clocks := map[string]*atomic.Int64{"n1": &c.clocks[0], "n2": &c.clocks[1], "n3": &c.clocks[2]}
	c.Cluster = testcluster.Start(t, members, func(cfg *node.Config) {
		ahead := clocks[cfg.Name]
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}, tune)
	c.Addresses = c.Addresses[:1] // each client begins at the leader
	c.admin = c.session(c.Nodes[0].CredentialsFile())
	return c
}

func (c *secured) session(credentials string) *script.Session {
	dialed := c.Dial(client.WithCredentials(credentials))
	s := script.New(&command.Env{Client: dialed, Host: &command.Host{}}, append(table(), command.Table{{Title: "Users", Commands: users.Commands}}...),
		&print.Printer{Out: io.Discard, Format: print.Table}, &print.Printer{Out: io.Discard, Format: print.Table})
	c.t.Cleanup(s.Close)
	return s
}

// dueLogin returns the file of an admin whose certificate has 59 days left.
func (c *secured) dueLogin() string {
	c.clocks[0].Store(int64(-31 * day))
	defer c.clocks[0].Store(0)
	return c.AddUser("alice", client.Grants{Admin: true}).File
}

func output(t *testing.T, s *script.Session, line string) string {
	var out strings.Builder
	s.Out.Out, s.Err.Out = &out, &out
	s.Run(t.Context(), line)
	return out.String()
}

// narrowListener loses large packets, after which nothing else arrives on their connection.
type narrowListener struct {
	net.Listener
	narrow *atomic.Bool
}

func (l narrowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return narrowConn{conn, l.narrow}, nil
}

type narrowConn struct {
	net.Conn
	narrow *atomic.Bool
}

func (c narrowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 4000 && c.narrow.Load() {
		_, err = io.Copy(io.Discard, c.Conn)
		return 0, errors.Join(err, io.EOF)
	}
	return n, err
}

func TestHealthWhenLargePacketsAreLost(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var narrow atomic.Bool
		c := startSecured(t, 3, func(cfg *node.Config) {
			if cfg.Name != "n1" {
				cfg.WrapListener = func(l net.Listener) net.Listener { return narrowListener{l, &narrow} }
			}
		})
		reader := c.session(c.AddUser("reader", client.Grants{}).File)
		expectHealth(t, reader, 0, "not tested", "1 more failure tolerated")
		narrow.Store(true)
		if _, err := c.admin.Env.Client.Put(t.Context(), "k", make([]byte, 100_000)); err == nil {
			t.Fatal("a large write has committed")
		}
		for _, s := range []*script.Session{c.admin, reader} {
			expectHealth(t, s, 5, "Each write waits for n2 or n3",
				"2 of them confirmed no entry", "large packets")
		}
	})
}

func TestHealthOfClocks(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := startSecured(t, 3, nil)
		for _, test := range []struct {
			seconds [3]time.Duration
			want    string
		}{
			{[3]time.Duration{0, 2, -2}, ""},
			{[3]time.Duration{0, 0, 30}, "n3         its clock is 30.0 s ahead of that of n2"},
			{[3]time.Duration{-30, 0, 0}, "n1         its clock is 30.0 s behind that of n2"},
			{[3]time.Duration{30, 30, 30}, "client     its clock is 30.0 s behind that of n2"},
		} {
			for i, seconds := range test.seconds {
				c.clocks[i].Store(int64(seconds * time.Second))
			}
			if got := output(t, c.admin, "health"); !strings.Contains(got, test.want) || strings.Count(got, "its clock") != min(len(test.want), 1) {
				t.Errorf("want only %q:\n%s", test.want, got)
			}
		}
	})
}

func TestRenewalWithAWrongClock(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := startSecured(t, 1, nil)
		file := c.dueLogin()
		before, alice := check(os.ReadFile(file)), c.session(file)
		c.clocks[0].Store(int64(3 * day))
		expectHealth(t, alice, 0, "was not renewed: cannot use the new certificate from n1", "not valid before")
		if !bytes.Equal(check(pki.ReadCredentials(file)).Encode(), before) { // only a comment may be new
			t.Error("the credentials were replaced")
		}
		check(0, c.Admin().AddUser(t.Context(), "bob", client.Grants{}))
		network := client.WithDialOptions(testsched.DialOption(t))
		_, err := client.Login(t.Context(), c.Addresses, c.Token("bob"), network)
		if !strings.Contains(fmt.Sprint(err), "not valid before") {
			t.Errorf("a login: %v", err)
		}

		// The member's own certificate stays valid for others, whether its clock jumps ahead or back.
		for _, jump := range []time.Duration{40 * day, -100 * day} {
			c.clocks[0].Store(int64(jump))
			time.Sleep(2 * time.Second)
			own := check(pki.ReadCredentials(c.Nodes[0].CredentialsFile()))
			if err := own.Verify(time.Now()); err != nil || time.Until(own.Leaf().NotAfter) < 129*day {
				t.Errorf("after a jump of %v, the certificate ends on %v: %v", jump, own.Leaf().NotAfter, err)
			}
		}
	})
}

func TestRenewalThatIsNotSaved(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var readOnly atomic.Bool
		c := startSecured(t, 1, func(cfg *node.Config) {
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if readOnly.Load() && filepath.Base(op.To) == "member.pem" {
					return os.ErrPermission
				}
				return nil
			})
		})
		file := c.dueLogin()
		old, alice := check(pki.ReadCredentials(file)), c.session(file)
		time.Sleep(time.Millisecond)
		check(0, os.Rename(file, file+".away")) // permissions would not stop root
		expectHealth(t, alice, 0, "expires in 58 days and was not renewed: cannot save")
		want := old.Leaf().NotAfter.Local().Format("2 Jan 2006 15:04") + " and not renewed: cannot save"
		if got := output(t, alice, "whoami"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		check(0, os.Rename(file+".away", file))
		if got := output(t, alice, "whoami"); !strings.Contains(got, "renewed with use") || check(pki.ReadCredentials(file)).Leaf().Equal(old.Leaf()) {
			t.Errorf("the renewal was not saved later: %s", got)
		}

		readOnly.Store(true)
		c.clocks[0].Store(int64(31 * day))
		time.Sleep(5 * time.Second)
		expectHealth(t, alice, 0, "it cannot renew its certificate: save member.pem")
		readOnly.Store(false)
		time.Sleep(2 * time.Second)
		if got := output(t, alice, "health"); strings.Contains(got, "cannot renew") {
			t.Errorf("member.pem was not saved later:\n%s", got)
		}
	})
}

// Any user sees the state of Raft. The log has the values of all keys, and so is for admins.
func TestRaftStateNeedsNoGrant(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := startSecured(t, 1, nil)
		user := c.session(c.AddUser("bob", client.Grants{Read: []string{"app/"}}).File)
		if got := output(t, user, "status n1 -o json"); !strings.Contains(got, `"voted_for":"n1"`) {
			t.Error(got)
		}
		if l, err := user.Env.Client.Log(t.Context(), "n1", &kvv1.LogEntriesRequest{Details: true}); !errors.Is(err, client.ErrPermissionDenied) {
			t.Errorf("the log: %v, %v", l, err)
		}
	})
}
