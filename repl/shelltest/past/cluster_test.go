//go:build slow

package past

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testcluster"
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
	if isSecured {
		secretFile = testcluster.WriteSecret(c.dir)
	}
	nodes := testcluster.StartPeers(t, 3, secretFile)
	_, err := nodes.Init().Run(t.Context())
	c.check(err)
	first := nodes.Admin()
	for _, u := range users {
		own := first
		if isSecured {
			own = nodes.AddUser(u.name, grantsOf(u)).Dial()
		}
		c.shells[u] = repl.New(repl.Config{Client: own})
		t.Cleanup(c.shells[u].Close)
	}
	return c
}

// grantsOf returns grants with which a user may read and write the folder.
func grantsOf(u *user) client.Grants {
	if u.isAdmin {
		return client.Grants{Admin: true}
	}
	return client.Grants{Read: []string{folder}, Write: []string{folder}}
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
