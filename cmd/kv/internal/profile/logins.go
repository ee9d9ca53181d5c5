// Package profile keeps what a user has saved about clusters, in the configuration directory: logins, which are
// credentials files, and contexts, which are clusters by name. It connects to nothing; package target chooses among them.
package profile

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"kv/internal/pki"
	"kv/internal/safefile"
)

// Login is a credentials file in the configuration directory.
type Login struct {
	*pki.Credentials
	// File is its path.
	File string
	// At is when the user logged in.
	At time.Time
	// Name is USER@HOST:PORT, followed by a part of the CA's fingerprint if several logins have that. Logins sets it.
	Name string
}

// String returns the user and the first address.
func (l Login) String() string { return l.Identity().Name + " at " + first(l.Addresses) }

// loginBytes is more than the file of a login takes, also with the addresses of many members.
const loginBytes = 4 << 10

// MakeLoginDir creates the directory of the logins, and returns it. A token works once, so this comes before its use,
// and proves by a trial that a login can be saved there.
func MakeLoginDir() (string, error) {
	dir, err := loginDir()
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	trial, temp, err := safefile.TempFile(dir, ".kv-")
	if err != nil {
		return "", err
	}
	defer temp.Remove()
	defer trial.Close()
	if _, err := trial.Write(make([]byte, loginBytes)); err != nil {
		return "", err
	}
	return dir, trial.Sync() // some file systems report a full disk only now
}

// SaveLogin saves credentials in the directory from MakeLoginDir, and returns the login with its name. They replace the
// user's login to the same cluster. Many clusters have the same name, and a restored cluster also has the CA of the
// original one, so the name of the file has a part of the CA's fingerprint and the first address.
func SaveLogin(dir string, c *pki.Credentials, at time.Time) (Login, error) {
	ca, user := c.CAs[0], c.Identity().Name
	file := filepath.Join(dir, fmt.Sprintf("%.64s-%.16s-%s-%.4x.pem", url.PathEscape(ca.Subject.CommonName),
		pki.Fingerprint(ca.PublicKey), user, sha256.Sum256([]byte(first(c.Addresses)))))
	isNew := func(address string) bool { return slices.Contains(c.Addresses, address) }
	for _, old := range Logins() {
		if old.CAs[0].Equal(ca) && old.Identity().Name == user && slices.ContainsFunc(old.Addresses, isNew) {
			file = old.File
			break
		}
	}
	if err := c.Write(file, at); err != nil {
		return Login{}, err
	}
	for _, l := range Logins() {
		if l.File == file {
			return l, nil
		}
	}
	return Login{}, fmt.Errorf("cannot read the new login in %s", file)
}

// Logins returns the logins that can be read, the latest first.
func Logins() (all []Login) {
	dir, err := loginDir()
	if err != nil {
		return nil
	}
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		c, err := pki.ReadCredentials(file)
		if info, statErr := e.Info(); err == nil && statErr == nil && filepath.Ext(file) == ".pem" {
			all = append(all, Login{c, file, info.ModTime(), c.Identity().Name + "@" + first(c.Addresses)})
		}
	}
	slices.SortFunc(all, func(a, b Login) int { return b.At.Compare(a.At) })
	count := make(map[string]int)
	for _, l := range all {
		count[l.Name]++
	}
	for i, l := range all {
		if count[l.Name] > 1 { // one cluster has followed another at this address
			all[i].Name += fmt.Sprintf("/%.8s", pki.Fingerprint(l.CAs[0].PublicKey))
		}
	}
	return all
}

// FindLogin returns the login with a name. No context can have the name of a login.
func FindLogin(name string) (Login, bool) {
	for _, l := range Logins() {
		if l.Name == name {
			return l, true
		}
	}
	return Login{}, false
}

// UseLogin makes a login the latest, and so the choice of commands that name no cluster.
func UseLogin(l Login) error { return os.Chtimes(l.File, time.Time{}, time.Now()) }

// first returns the first address, "" for none.
func first(addresses []string) string {
	if len(addresses) == 0 {
		return ""
	}
	return addresses[0]
}
