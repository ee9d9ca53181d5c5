//go:build unix

package pki_test

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"kv/internal/pki"
)

// The file of a service is renewed through a symbolic link and, if the test runs as root, by another user.
func TestWriteKeepsOwnerModeAndLink(t *testing.T) {
	t.Parallel()
	ca := issued{}.issue(t, "root", x509.Certificate{})
	app := ca.issue(t, "app", withURI("kv:user/app"))
	c := &pki.Credentials{Chain: []*x509.Certificate{app.Certificate}, Key: app.key, CAs: []*x509.Certificate{ca.Certificate}}
	file, link := filepath.Join(t.TempDir(), "app.pem"), filepath.Join(t.TempDir(), "link.pem")
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 {
		uid, gid = 65532, 2000
	}
	if err := errors.Join(c.Write(file, time.Now()), os.Chown(file, uid, gid), os.Chmod(file, 0o440), os.Symlink(file, link)); err != nil {
		t.Fatal(err)
	}
	c.Addresses = []string{"n2:8080"}
	if err := c.Write(link, time.Now()); err != nil {
		t.Fatal(err)
	}
	if got, err := pki.ReadCredentials(file); err != nil || len(got.Addresses) != 1 {
		t.Errorf("the target of the link was not written: %v", err)
	}
	var stat syscall.Stat_t
	if err := syscall.Stat(file, &stat); err != nil || int(stat.Uid) != uid || int(stat.Gid) != gid || stat.Mode&0o777 != 0o440 {
		t.Errorf("the file belongs to %d:%d, with the mode %o: %v", stat.Uid, stat.Gid, stat.Mode, err)
	}
}
