package client

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/owner"
	"kv/proto/pki"
)

// advertisedPrefix begins the second line of a file that has learned addresses. That line lists the addresses that
// members advertised at the time, so all others were given by a person. Other programs and older releases ignore it.
const advertisedPrefix = "# advertised by members: "

// credentialsFile is a credentials file and its newest contents. It is safe for concurrent use.
type credentialsFile struct {
	path       string
	keyVersion atomic.Uint64 // see route.KeyFile

	mu      sync.Mutex   // guards what follows
	stored  []byte       // when the file was last read
	saved   *Credentials // in stored
	current *Credentials // newer than saved if the file cannot be written
	// advertised are the addresses of current that came from members; empty if the file does not say.
	advertised []string
}

// get returns the newest credentials. While the file cannot be read, they stay the same.
func (f *credentialsFile) get() *Credentials {
	c, _ := f.read()
	return c
}

// getSaved returns the credentials that the file had when it could last be read.
func (f *credentialsFile) getSaved() *Credentials {
	f.get()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.saved
}

// KeyVersion implements route.KeyFile.
func (f *credentialsFile) KeyVersion() uint64 { return f.keyVersion.Load() }

// ReadKeyVersion implements route.KeyFile.
func (f *credentialsFile) ReadKeyVersion() uint64 {
	f.get()
	return f.KeyVersion()
}

// learns reports whether learn may change the file. A file with a fixed lifetime is never written.
func (f *credentialsFile) learns() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return pki.IsRenewable(f.current.Leaf())
}

func (f *credentialsFile) read() (*Credentials, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	data, err := owner.ReadFile(f.path)
	if err != nil || (f.current != nil && slices.Equal(data, f.stored)) {
		return f.current, err
	}
	c, err := pki.ParseCredentials(data)
	if err != nil {
		return f.current, fmt.Errorf("%s: %w", f.path, err)
	}
	if f.current != nil && !bytes.Equal(c.Leaf().RawSubjectPublicKeyInfo, f.current.Leaf().RawSubjectPublicKeyInfo) {
		f.keyVersion.Add(1)
	}
	_, rest, _ := strings.Cut(string(data), advertisedPrefix)
	line, _, _ := strings.Cut(rest, "\n")
	f.stored, f.saved, f.current, f.advertised = data, c, c, strings.Fields(line)
	return c, nil
}

// renew replaces a certificate, unless another program has done so meanwhile.
func (f *credentialsFile) renew(old, leaf *x509.Certificate) error {
	err := f.update(func(c *Credentials) bool {
		unchanged := c.Leaf().Equal(old)
		c.Chain = []*x509.Certificate{leaf}
		return unchanged
	})
	if err != nil && f.get().Leaf().Equal(leaf) { // otherwise another program was quicker
		return fmt.Errorf("cannot save the new certificate: %w", err)
	}
	return nil
}

// learn saves the addresses of the members if there are new ones.
//
// It learns only from a cluster that was reached at an address of the file. A cluster that `kv recover` has made from a
// copy accepts the same credentials, and a single look at it must not send later commands there.
func (f *credentialsFile) learn(members *kvv1.MembersResponse, reached []string) {
	var addresses []string
	for _, m := range members.GetMembers() {
		addresses = append(addresses, strings.Fields(m.GetMember().GetKvAddress())...) // none while it moves
	}
	isReached := func(a string) bool { return slices.Contains(reached, dial.Address(a)) }
	_ = f.update(func(c *Credentials) bool { // the file may be read-only
		isOwn := slices.ContainsFunc(c.Addresses, isReached)
		if !isOwn || !pki.IsRenewable(c.Leaf()) || len(missing(addresses, c.Addresses)) == 0 {
			return false
		}
		// The first address names the login. Given addresses, such as those of tunnels, may be the only ones that this
		// machine reaches. Those of former members must go, because each command would ask them.
		former := slices.DeleteFunc(missing(f.learnedAddresses(addresses), addresses), isReached)
		kept := slices.Concat(c.Addresses[:1], missing(c.Addresses[1:], former))
		c.Addresses, f.advertised = slices.Concat(kept, missing(addresses, kept)), addresses
		return true
	})
}

// learnedAddresses returns the addresses of the file that came from members. If the file does not say, they begin with
// the first one that a member advertises now, because Login lists the given addresses first. f.mu is held.
func (f *credentialsFile) learnedAddresses(advertisedNow []string) []string {
	if len(f.advertised) > 0 {
		return f.advertised
	}
	for i, a := range f.current.Addresses {
		if slices.Contains(advertisedNow, a) {
			return f.current.Addresses[i:]
		}
	}
	return nil
}

// update changes a copy of the credentials, and keeps it if change returns true. The file keeps its modification
// time, by which the shell finds the latest login.
func (f *credentialsFile) update(change func(*Credentials) bool) error {
	f.get()
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.current
	if !change(&next) {
		return nil
	}
	f.current = &next
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // a pipe would take the data and keep nothing
		return fmt.Errorf("%s is not a regular file", f.path)
	}
	return owner.WriteFile(f.path, owner.WriteOptions{ModTime: info.ModTime(), SameOwner: true}, f.writeUnlessChanged)
}

// writeUnlessChanged writes the new contents of the file. It fails if the file has changed since it was read, because
// it may hold a new key by now. WriteFile notices a change that comes later. f.mu is held.
func (f *credentialsFile) writeUnlessChanged(w io.Writer) error {
	data, err := owner.ReadFile(f.path)
	if err != nil {
		return err
	}
	if !bytes.Equal(data, f.stored) {
		return fmt.Errorf("another program has changed %s", f.path)
	}
	text := string(f.current.Encode())
	if len(f.advertised) > 0 {
		text = strings.Replace(text, "\n", "\n"+advertisedPrefix+strings.Join(f.advertised, " ")+"\n", 1)
	}
	_, err = io.WriteString(w, text)
	return err
}

func (f *credentialsFile) verifyServer(chain []*x509.Certificate) error {
	_, err := pki.VerifyServer(chain, f.get().CAs, time.Now())
	return err
}
