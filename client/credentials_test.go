package client

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/internal/pki"
	"kv/node/auth"
)

func TestCheckRenewal(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	now, key := time.Now(), pki.NewKey()
	ca, err := auth.NewCA("kv", now)
	other, otherErr := auth.NewCA("kv", now)
	if err != nil || otherErr != nil {
		t.Fatal(err, otherErr)
	}
	issue := func(ca *auth.CA, user string, key any, at time.Duration) *x509.Certificate {
		leaf, err := ca.Issue(auth.Subject{Kind: pki.User, Name: user, Key: key, Lifetime: 90 * day}, now.Add(at))
		if err != nil {
			t.Fatal(err)
		}
		return leaf
	}
	old := &Credentials{Chain: []*x509.Certificate{issue(ca, "alice", key.Public(), -31*day)}, Key: key, CAs: []*x509.Certificate{ca.Certificate}}
	for want, leaf := range map[string]*x509.Certificate{
		"<nil>":                  issue(ca, "alice", key.Public(), time.Minute),
		"not valid before":       issue(ca, "alice", key.Public(), 3*day),
		"expires before the old": issue(ca, "alice", key.Public(), -32*day),
		"expired on":             issue(ca, "alice", key.Public(), -91*day),
		"another cluster":        issue(other, "alice", key.Public(), 0),
		"for user/bob":           issue(ca, "bob", key.Public(), 0),
		"another key":            issue(ca, "alice", pki.NewKey().Public(), 0),
	} {
		if err := checkRenewal(old, leaf); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
	}
}

// The shell finds the latest login by the modification times of the files, and a renewal is no login.
func TestRenewalKeepsTheTimeOfTheFile(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	now, key := time.Now(), pki.NewKey()
	ca, err := auth.NewCA("kv", now)
	must(err)
	alice := auth.Subject{Kind: pki.User, Name: "alice", Key: key.Public(), Lifetime: time.Hour}
	old, err := ca.Issue(alice, now)
	must(err)
	renewed, err := ca.Issue(alice, now.Add(time.Minute))
	must(err)

	f, loggedIn := &credentialsFile{path: filepath.Join(t.TempDir(), "alice.pem")}, time.Unix(1_700_000_000, 0)
	credentials := &Credentials{Chain: []*x509.Certificate{old}, Key: key, CAs: []*x509.Certificate{ca.Certificate}}
	must(credentials.Write(f.path, now))
	must(os.Chtimes(f.path, loggedIn, loggedIn))
	must(f.renew(old, renewed))
	info, err := os.Stat(f.path)
	must(err)
	if saved := f.getSaved().Leaf().Equal(renewed); !saved || !info.ModTime().Equal(loggedIn) {
		t.Errorf("the file has the time %v, want %v; it has the new certificate: %t", info.ModTime(), loggedIn, saved)
	}
}
