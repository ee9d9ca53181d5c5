//go:build slow

package target

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"flag"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"kv/cmd/kv/internal/profile"
	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/repl/print"
)

// newAccount gives the test an empty configuration directory and these variables, and no others that choose a cluster.
func newAccount(t *testing.T, variables ...string) {
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "KV_") || strings.HasPrefix(name, "ETCDCTL_") {
			t.Setenv(name, "")
		}
	}
	home := t.TempDir()
	for _, v := range append(variables, "HOME="+home, "XDG_CONFIG_HOME="+home, "AppData="+home) {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
}

// newCredentials returns credentials of a new cluster. The certificate is its own CA.
func newCredentials(t *testing.T, addresses ...string) *pki.Credentials {
	key := pki.NewKey()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "kv"}, URIs: []*url.URL{pki.Identity{Kind: pki.User, Name: "ann"}.URI()}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must.NoError(t, err)
	chain, err := x509.ParseCertificates(der)
	must.NoError(t, err)
	return &pki.Credentials{Chain: chain, Key: key, CAs: chain, Addresses: addresses}
}

func logIn(t *testing.T, ago time.Duration, addresses ...string) profile.Login {
	dir, err := profile.MakeLoginDir()
	must.NoError(t, err)
	l, err := profile.SaveLogin(dir, newCredentials(t, addresses...), time.Now().Add(-ago))
	must.NoError(t, err)
	return l
}

// servers is a network in memory with a TLS server at each address of the map. Other addresses refuse connections.
type servers struct {
	dial.Network
	at map[string]*pki.Credentials
}

func (servers) LookupHost(context.Context, string) ([]string, error) {
	return nil, errors.New("no such host")
}

func (s servers) Dial(_ context.Context, address string) (net.Conn, error) {
	c := s.at[address]
	if c == nil {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	go func() {
		_, _ = io.Copy(io.Discard, tls.Server(far, &tls.Config{Certificates: []tls.Certificate{*c.TLS()}, SessionTicketsDisabled: true}))
	}()
	return near, nil
}

func (s servers) resolve(t *testing.T, flags string) (Cluster, error) {
	target, f := Target{network: s}, new(flag.FlagSet)
	target.Define(f)
	must.NoError(t, f.Parse(strings.Fields(flags)))
	return target.Resolve(time.Minute, io.Discard)
}

func (s servers) expect(t *testing.T, flags, addresses, credentials string) Cluster {
	t.Helper()
	c, err := s.resolve(t, flags)
	if got := strings.Join(c.Addresses, " "); err != nil || got != addresses || c.Credentials != credentials {
		t.Errorf("%q: the addresses %q and the credentials %q, want %q and %q: %v", flags, got, c.Credentials, addresses, credentials, err)
	}
	return c
}

// Each step adds a source of addresses that counts more than all before it.
func TestOrderOfAddresses(t *testing.T) {
	newAccount(t)
	var none servers
	none.expect(t, "", "localhost:8080", "")
	login := logIn(t, time.Hour, "login:1")
	none.expect(t, "", "login:1", login.File)
	for _, name := range []string{"current", "variable", "flag"} {
		must.NoError(t, profile.AddContext(name, profile.Context{Addresses: []string{name + ":1"}}))
	}
	none.expect(t, "", "current:1", "")
	login = logIn(t, -time.Hour, "later:1")
	none.expect(t, "", "later:1", login.File)
	file := filepath.Join(t.TempDir(), "app.pem")
	must.NoError(t, newCredentials(t, "file:1", "file:2").Write(file, time.Now()))
	t.Setenv("KV_CREDENTIALS", file)
	none.expect(t, "", "file:1 file:2", file)
	t.Setenv("KV_CONTEXT", "variable")
	none.expect(t, "", "variable:1", file)
	t.Setenv("KV_CONTEXT", "")
	t.Setenv("KV_ADDR", "a:1, b")
	none.expect(t, "", "a:1 b:8080", file)
	none.expect(t, "-context flag", "flag:1", file)
	none.expect(t, "-addr http://c:1,8081 -credentials other.pem", "c:1 localhost:8081", "other.pem")
}

// The current context of the release with protocol 1 counts only once it is chosen again.
func TestContextOfOldRelease(t *testing.T) {
	newAccount(t)
	dir, err := os.UserConfigDir()
	const text = `{"current": "old", "contexts": {"old": {"addresses": ["old:1"], "prompt": "> "}}}`
	must.NoError(t, err, os.MkdirAll(filepath.Join(dir, "kv"), 0o700))
	must.NoError(t, os.WriteFile(filepath.Join(dir, "kv", "contexts.json"), []byte(text), 0o600))
	if _, err := (servers{}).resolve(t, ""); err == nil || !strings.Contains(err.Error(), "kv context use old") {
		t.Errorf("before the choice: %v", err)
	}
	servers{}.expect(t, "-context old", "old:1", "")
	must.NoError(t, profile.UseContext("old"))
	servers{}.expect(t, "", "old:1", "")
}

// TestUnreadableChoice: a file that cannot be read never sends a command to the cluster that was chosen before.
func TestUnreadableChoice(t *testing.T) {
	garble := func(file string) error { return os.WriteFile(file, []byte(`{"current": "prod",}`), 0o600) }
	toFolder := func(file string) error { return errors.Join(os.Remove(file), os.Mkdir(file, 0o700)) }
	toDeadLink := func(file string) error { return errors.Join(os.Remove(file), os.Symlink(file+".gone", file)) }
	if runtime.GOOS == "windows" { // where a symbolic link takes a privilege
		toDeadLink = toFolder
	}
	for name, damages := range map[string][]func(string) error{
		"contexts.json":         {garble, toFolder, toDeadLink},
		"contexts.json.current": {toFolder, toDeadLink},
		"":                      {garble, toDeadLink}, // the latest login
	} {
		for _, damage := range damages {
			newAccount(t)
			logIn(t, time.Hour, "before:1")
			file := logIn(t, time.Minute, "latest:1").File
			if name != "" {
				must.NoError(t, profile.AddContext("prod", profile.Context{Addresses: []string{"prod:1"}}))
				file = filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "kv", name)
			}
			must.NoError(t, damage(file))
			if c, err := (servers{}).resolve(t, ""); err == nil || !strings.Contains(err.Error(), file) {
				t.Errorf("without %s, a command goes to %q: %v", file, c.Addresses, err)
			}
			servers{}.expect(t, "-addr named:1", "named:1", "")
		}
	}
}

func TestLoginForAddress(t *testing.T) {
	newAccount(t)
	remote, local := logIn(t, time.Hour, "db1:1"), logIn(t, time.Minute, "127.0.0.1:1")
	network := servers{at: map[string]*pki.Credentials{"127.0.0.1:2": remote.Credentials, "127.0.0.1:3": local.Credentials, "127.0.0.1:4": newCredentials(t)}}
	for address, want := range map[string]string{
		"DB1:1":       remote.File, // although nobody answers there with TLS
		"127.0.0.1:1": local.File,
		"127.0.0.1:2": remote.File,
		"127.0.0.1:3": local.File,
		"127.0.0.1:4": "",
	} {
		network.expect(t, "-addr "+address, address, want)
	}
	network.expect(t, "-addr db1:1 -user root:secret", "db1:1", "")
	if c, err := (Target{Addr: "db1:1", Foreign: true, network: network}).Resolve(0, io.Discard); err != nil || c.Credentials != "" {
		t.Errorf("a foreign cluster gets the credentials %q: %v", c.Credentials, err)
	}
}

func TestLoginComesBeforeSecretVariable(t *testing.T) {
	newAccount(t, "KV_SECRET_FILE="+filepath.Join(t.TempDir(), "none"))
	login := logIn(t, time.Hour, "db1:1")
	servers{}.expect(t, "", "db1:1", login.File)
	for _, address := range []string{"db2:1", "127.0.0.1:1"} {
		if _, err := (servers{}).resolve(t, "-addr "+address); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s does not get the secret: %v", address, err)
		}
	}
}

func TestFlagsOverrideTheContext(t *testing.T) {
	newAccount(t)
	file := filepath.Join(t.TempDir(), "app.pem")
	must.NoError(t, newCredentials(t).Write(file, time.Now()))
	must.NoError(t, profile.AddContext("one", profile.Context{
		Addresses: []string{"db1:1"}, Output: print.JSON, CA: "missing", Cert: file, Key: file, ServerName: "db",
	}))
	c := servers{}.expect(t, "-cacert "+file, "db1:1", "")
	want := profile.TLSFiles{CA: file, Cert: file, Key: file, ServerName: "db"}
	if c.Target.tls != want || c.Format != print.JSON {
		t.Errorf("%+v and the format %q", c.Target.tls, c.Format)
	}
}

func TestMisuse(t *testing.T) {
	newAccount(t, "ETCDCTL_CACERT="+filepath.Join(t.TempDir(), "none"))
	for flags, want := range map[string]string{
		"-credentials a.pem -cert b.pem":   "not both",
		"-credentials a.pem -user root":    "give one of them",
		"-addr http://db1:1 -password a":   "needs -user",
		"-addr 127.0.0.1:1 -user root:sec": "unencrypted",
	} {
		_, err := servers{}.resolve(t, flags)
		if _, misuse := errors.AsType[*print.UsageError](err); !misuse || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", flags, err, want)
		}
	}
}

// The CA of the variable does not exist, so it is an error wherever the variable counts.
func TestVariablesOfEtcdctlCountOnlyForTLS(t *testing.T) {
	newAccount(t, "ETCDCTL_CACERT="+filepath.Join(t.TempDir(), "none"))
	network := servers{at: map[string]*pki.Credentials{"127.0.0.1:2": newCredentials(t)}}
	for address, counts := range map[string]bool{"127.0.0.1:1": false, "https://127.0.0.1:1": true, "127.0.0.1:2": true, "http://127.0.0.1:2": false} {
		if _, err := network.resolve(t, "-addr "+address); errors.Is(err, os.ErrNotExist) != counts || (err != nil) != counts {
			t.Errorf("%s: %v", address, err)
		}
	}
}
