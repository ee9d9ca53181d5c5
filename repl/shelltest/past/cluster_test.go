package past

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl"
	"kv/repl/script"
)

// This file starts three real nodes, and gives each user a shell. After that, the test reaches kv only through those.

// cluster is the kv that a run tests.
type cluster struct {
	t      *testing.T
	dir    string
	shells map[*user]*script.Session
}

// answer is what a user gets for a line.
type answer struct {
	code        int
	out, errors string
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func startCluster(t *testing.T, isSecured bool) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), shells: make(map[*user]*script.Session)}
	var secretFile string
	var asAdmin []client.Option
	if isSecured {
		secretFile = filepath.Join(c.dir, "secret")
		secret, err := node.NewSecret("", false)
		c.check(err)
		c.check(os.WriteFile(secretFile, secret, 0o600))
		tls, err := node.SecretTLS(secretFile)
		c.check(err)
		asAdmin = append(asAdmin, client.WithTLS(tls))
	}
	addresses := c.startNodes(secretFile)
	first := c.dial(addresses, asAdmin...)
	for _, u := range users {
		own := first
		if isSecured {
			own = c.login(first, u)
		}
		c.shells[u] = repl.New(repl.Config{Client: own})
		t.Cleanup(c.shells[u].Close)
	}
	return c
}

// startNodes founds a cluster, and returns its addresses. Without a secret, the cluster is open.
func (c *cluster) startNodes(secretFile string) (addresses []string) {
	tcp := testsched.TCP(c.t)
	configs := make([]node.Config, 3)
	for i := range configs {
		kv, err := tcp.Listen("127.0.0.1:0")
		c.check(err)
		raft, err := tcp.Listen("127.0.0.1:0")
		c.check(err)
		name := fmt.Sprint("n", i+1)
		configs[i] = node.Config{
			Name: name, DataDir: filepath.Join(c.dir, name), SecretFile: secretFile, Network: tcp.Network,
			KVListener: kv, RaftListener: raft, SegmentBytes: testsched.SegmentBytes,
		}
		addresses = append(addresses, kv.Addr().String())
	}
	for _, cfg := range configs {
		cfg.Peers = addresses
		n, err := node.Open(cfg)
		c.check(err)
		c.t.Cleanup(n.Kill)
	}
	_, err := node.Init{Addresses: addresses, SecretFile: secretFile, Network: tcp.Network}.Run(c.t.Context())
	c.check(err)
	return addresses
}

func (c *cluster) dial(addresses []string, options ...client.Option) *client.Client {
	own, err := client.Dial(addresses, append(options, client.WithDialOptions(testsched.DialOption(c.t)))...)
	c.check(err)
	c.t.Cleanup(func() { own.Close() })
	return own
}

// login adds a user who may read and write the folder, and returns a client of that user.
func (c *cluster) login(admin *client.Client, u *user) *client.Client {
	ctx, file := c.t.Context(), filepath.Join(c.dir, u.name+".pem")
	grants := client.Grants{Read: []string{folder}, Write: []string{folder}}
	if u.isAdmin {
		grants = client.Grants{Admin: true}
	}
	c.check(admin.AddUser(ctx, u.name, grants))
	token, err := admin.CreateToken(ctx, client.TokenRequest{User: u.name})
	c.check(err)
	credentials, err := client.Login(ctx, admin.Addresses(), token, client.WithDialOptions(testsched.DialOption(c.t)))
	c.check(err)
	c.check(credentials.Write(file, time.Now()))
	return c.dial(admin.Addresses(), client.WithCredentials(file))
}

// run runs a line as a script of a user does.
func (c *cluster) run(u *user, line string) answer {
	var out, errors strings.Builder
	shell := c.shells[u]
	shell.Out.Out, shell.Err.Out = &out, &errors
	code, _ := shell.Run(c.t.Context(), line)
	return answer{code, strings.TrimSpace(out.String()), strings.TrimSpace(errors.String())}
}

// read runs a line as the admin, and decodes its answer.
func (c *cluster) read(line string, to any) {
	a := c.run(admin, line+" -o json")
	if a.code != exitDone {
		c.t.Fatalf("%s: %s", line, a.errors)
	}
	c.check(json.Unmarshal([]byte(a.out), to))
}

// revision returns the revision of the store.
func (c *cluster) revision() uint64 {
	var count struct{ Revision uint64 }
	c.read("list -count", &count)
	return count.Revision
}

// storedKey is a key as `list` shows it.
type storedKey struct {
	Key, Value string
	Lease      uint64
}

func (c *cluster) keys() (all []storedKey) {
	c.read("list", &all)
	return all
}

// leases returns the time that each lease has left, by its ID. A key with a TTL has a lease of its own.
func (c *cluster) leases() map[uint64]time.Duration {
	var all []struct {
		Lease     uint64
		Remaining float64 `json:"remaining_ms"`
	}
	c.read("lease list", &all)
	left := make(map[uint64]time.Duration)
	for _, l := range all {
		left[l.Lease] = time.Duration(l.Remaining) * time.Millisecond
	}
	return left
}
