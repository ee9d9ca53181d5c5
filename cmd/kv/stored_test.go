package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/node"
	"kv/node/nodetest/testsched"
)

const (
	// storedDir is the directory in which the archive was recorded.
	storedDir = "/tmp/kv-secured"
	// storedLogin is the name of alice's login.
	storedLogin = "alice@127.0.0.1:27801"
	oneDay      = 24 * time.Hour
)

// stored is the unpacked archive of testdata/secured, whose README says what it holds.
type stored struct {
	t   *testing.T
	dir string
}

// unpackStored also makes the archive's logins and contexts those of this process, so the test cannot be parallel.
func unpackStored(t *testing.T) stored {
	s := stored{t, t.TempDir()}
	t.Setenv("XDG_CONFIG_HOME", s.file("config"))
	packed, err := os.ReadFile("testdata/secured/4917762.tar.gz")
	must(t, err)
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	for archive := tar.NewReader(plain); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return s
		}
		must(t, err)
		if header.Typeflag == tar.TypeDir {
			must(t, os.MkdirAll(s.file(header.Name), 0o700))
			continue
		}
		data, err := io.ReadAll(archive)
		must(t, err)
		if header.Name == "config/kv/contexts.json" {
			data = bytes.ReplaceAll(data, []byte(storedDir), []byte(filepath.ToSlash(s.dir)))
		}
		must(t, os.WriteFile(s.file(header.Name), data, 0o600))
	}
}

func (s stored) file(name string) string { return filepath.Join(s.dir, name) }

// startStored starts the members when a time has passed since the recording. The test must run in virtual time, whose
// clock begins in the year 2000.
func startStored(t *testing.T, age time.Duration, withSecret bool) stored {
	s := unpackStored(t)
	recorded := readCredentials(t, s.file("brief.pem")).Leaf().NotAfter.Add(-2 * time.Minute)
	time.Sleep(time.Until(recorded.Add(age)))
	for i := 1; i <= 3; i++ {
		cfg := node.Config{
			DataDir: s.file(fmt.Sprint("n", i)), KVPort: 27800 + i, RaftPort: 27810 + i,
			Network: testsched.TCP(t).Network,
		}
		if withSecret {
			cfg.SecretFile = s.file("kv.secret")
			cfg.Peers = []string{"127.0.0.1:27801", "127.0.0.1:27802", "127.0.0.1:27803"}
		}
		n, err := node.Open(cfg)
		must(t, err)
		t.Cleanup(n.Kill)
	}
	// A member knows the users once it has a leader.
	admin := s.dial(target.Target{Credentials: s.file("n1/member.pem")})
	for _, member := range []string{"n1", "n2", "n3"} {
		waitFor(t, "the last write at "+member, func() (bool, any) {
			_, err := admin.Get(t.Context(), "billing/1", client.At(member))
			return err == nil, err
		})
	}
	return s
}

// dial connects as a command does.
func (s stored) dial(to target.Target) *client.Client {
	s.t.Helper()
	cluster, err := to.Resolve(0, s.t.Output())
	must(s.t, err)
	c, err := cluster.Dial(client.WithDialOptions(testsched.DialOption(s.t)))
	must(s.t, err)
	s.t.Cleanup(func() { c.Close() })
	return c
}

// expectKeys fails unless a client may read exactly the given ones of the stored keys.
func (s stored) expectKeys(who string, c *client.Client, readable ...string) {
	s.t.Helper()
	for key, value := range map[string]string{"shared/motd": "hello", "app/1": "by alice", "billing/1": "paid"} {
		got, err := c.Get(s.t.Context(), key)
		if !slices.Contains(readable, key) {
			if !errors.Is(err, client.ErrPermissionDenied) {
				s.t.Errorf("%s must not read %s: %v", who, key, err)
			}
		} else if err != nil || got.KV == nil || string(got.KV.Value) != value {
			s.t.Errorf("%s reads %s as %+v: %v", who, key, got.KV, err)
		}
	}
}

func (s stored) expectUsers(admin *client.Client) {
	s.t.Helper()
	users, err := admin.Users(s.t.Context())
	must(s.t, err)
	var got []string
	for _, u := range users {
		got = append(got, fmt.Sprintf("%s: admin %t, read %v, write %v", u.Name, u.Admin, u.Read, u.Write))
	}
	want := []string{
		"admin: admin true, read [], write []",
		"alice: admin false, read [shared/ app/], write [app/]",
		"billing: admin false, read [billing/], write [billing/]",
		"boss: admin true, read [], write []",
		"carol: admin false, read [shared/], write []",
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the users are %q, want %q", got, want)
	}
}

func (s stored) expectRefusal(to target.Target, reason string) {
	s.t.Helper()
	_, err := s.dial(to).Get(s.t.Context(), "billing/1")
	if err == nil || !strings.Contains(err.Error(), reason) {
		s.t.Errorf("%s%s: got %v, want an error with %q", to.Context, to.Credentials, err, reason)
	}
}

func TestStoredSecuredClusterOpens(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startStored(t, 10*time.Second, false)
		all := []string{"shared/motd", "app/1", "billing/1"}
		for file, readable := range map[string][]string{
			"boss.pem": all, "n2/member.pem": all, "billing.pem": {"billing/1"}, "brief.pem": {"billing/1"},
		} {
			s.expectKeys(file, s.dial(target.Target{Credentials: s.file(file)}), readable...)
		}
		for name, readable := range map[string][]string{
			storedLogin: {"shared/motd", "app/1"}, "mine": {"shared/motd", "app/1"}, "billing": {"billing/1"},
			"files": all,
		} {
			s.expectKeys(name, s.dial(target.Target{Context: name}), readable...)
		}
		s.expectUsers(s.dial(target.Target{Context: "files"}))
		s.expectRefusal(target.Target{Credentials: s.file("gone.pem")}, `user "gone"`)
		s.expectRefusal(target.Target{Context: "misnamed"}, "other.example")

		_, err := s.dial(target.Target{Context: storedLogin}).Put(t.Context(), "app/2", nil)
		must(t, err)
		token, err := os.ReadFile(s.file("carol.token"))
		must(t, err)
		network := client.WithDialOptions(testsched.DialOption(t))
		_, err = client.Login(t.Context(), []string{"127.0.0.1:27802"}, strings.TrimSpace(string(token)), network)
		must(t, err)
	})
}

func TestStoredLoginIsRenewed(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startStored(t, 60*oneDay, false)
		alice := s.dial(target.Target{Context: storedLogin})
		s.expectKeys("alice", alice, "shared/motd", "app/1")
		if left := time.Until(alice.SavedCredentials().Leaf().NotAfter); left < 89*oneDay {
			t.Errorf("the saved login expires in %v", left)
		}
	})
}

// A client can use the secret only if the members run with it.
func TestStoredSecretOpens(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startStored(t, time.Hour, true)
		s.expectUsers(s.dial(target.Target{Context: "operator"}))
	})
}

// The members issue new certificates for themselves. Users need a new token, which member.pem can give them.
func TestStoredSecuredClusterOpensAfterYears(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startStored(t, 10*365*oneDay, false)
		admin := s.dial(target.Target{Credentials: s.file("n1/member.pem")})
		s.expectKeys("member.pem", admin, "shared/motd", "app/1", "billing/1")
		s.expectUsers(admin)
		s.expectRefusal(target.Target{Context: "billing"}, "expired")
	})
}

func TestStoredContextsOutliveAChange(t *testing.T) {
	unpackStored(t)
	call(t, "", "context", "add", "new", "127.0.0.1:27801").expect(t, 0)
	r := call(t, "", "context", "list", "-o", "json")
	r.expect(t, 0)
	var contexts []struct {
		Name, User, CA, Output string
		ServerName             string `json:"server_name"`
		Used                   bool
	}
	must(t, json.Unmarshal([]byte(r.out), &contexts))
	var got []string
	for _, c := range contexts {
		_, ca := filepath.Split(c.CA)
		got = append(got, strings.Join([]string{c.Name, fmt.Sprint(c.Used), c.User, c.Output, ca, c.ServerName}, ","))
	}
	want := []string{
		"billing,true,billing,json,,", "files,false,,,ca.crt,localhost", "mine,false,alice,,,",
		"misnamed,false,,,ca.crt,other.example", "new,false,,,,", "operator,false,,,,",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the contexts are %q, want %q", got, want)
	}
}
