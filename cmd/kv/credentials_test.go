package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/auth"
	"kv/node/playground/slowlink"
	"kv/proto/pki"
)

func readCredentials(t *testing.T, file string) *pki.Credentials {
	t.Helper()
	c, err := pki.ReadCredentials(file)
	must(t, err)
	return c
}

func TestNewCredentialsFileNamesItsLastDay(t *testing.T) {
	t.Parallel()
	admin := newAccount(t)
	admin.bootstrap(t)
	for _, test := range []struct{ line, want string }{
		{"user add bob", "etcd's, do not"}, {"token bob -valid 8760h", "never renewed"}, {"token bob -o json", ""},
	} {
		file := filepath.Join(t.TempDir(), "bob.pem")
		r := admin.kv(t, test.line, "-out", file)
		lastDay := readCredentials(t, file).Leaf().NotAfter.Local().Format("2 Jan 2006")
		isTold := strings.Contains(r.err, lastDay) && strings.Contains(r.err, test.want)
		if r.code != 0 || strings.Contains(r.out, lastDay) || isTold != (test.want != "") {
			t.Errorf("%s: %+v", test.line, r)
		}
	}
}

// From 300 ms away, the first attempt at a renewal always times out, and the members always come after the answer.
// kv does not wait long for either, so a busy machine may need a second command.
func TestDistantCommandUpdatesItsCredentials(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	admin, file := newAccount(t), filepath.Join(t.TempDir(), "bob.pem")
	n1 := admin.bootstrap(t)
	link, err := slowlink.Listen("127.0.0.1:0", n1.address(), 300*time.Millisecond)
	must(t, err)
	defer link.Close()
	admin.kv(t, "user add bob -write k -out", file).expect(t, 0)
	data, err := os.ReadFile(filepath.Join(n1.dir, auth.CAFile))
	must(t, err)
	ca, err := auth.ParseCA(data)
	must(t, err)
	bob := readCredentials(t, file)
	subject := auth.Subject{Identity: bob.Identity(), Key: bob.Key.Public(), Lifetime: 90 * day, Renewable: true}
	bob.Chain[0], err = ca.Issue(subject, time.Now().Add(-89*day))
	must(t, err)
	bob.Addresses = []string{link.Addr()}

	waitFor(t, "one command to renew the certificate and to learn the address of n1", func() (bool, any) {
		must(t, bob.Write(file, time.Now()))
		r := admin.kv(t, "put k v -timeout 30s -credentials", file)
		r.expect(t, 0)
		saved := readCredentials(t, file)
		return time.Until(saved.Leaf().NotAfter) > 80*day && slices.Contains(saved.Addresses, n1.address()), r
	})
}
