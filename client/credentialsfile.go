package client

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/client/internal/route"
	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/quorum"
	"kv/internal/safefile"
	"kv/internal/textfile"
	kvv1 "kv/proto/kv/v1"
)

// advertisedPrefix begins the second line of a file that has learned addresses. That line lists the addresses that
// members advertised at the time, so a person may have given the others. Older releases ignore the line.
const advertisedPrefix = "# advertised by members: "

// savedPatience bounds the wait of SavedCredentials for a named pipe, because that method has no context.
const savedPatience = 2 * time.Second

// credentialsFile is a credentials file and its newest contents. It is safe for concurrent use.
type credentialsFile struct {
	path   string
	dialed []string       // the addresses of Dial
	pipe   *textfile.Pipe // nil unless path is a pipe
	opened time.Time      // when Dial had read the file

	mu      sync.Mutex   // guards what follows
	stored  []byte       // when the file was last read
	saved   *Credentials // in stored
	current *Credentials // newer than saved if the file cannot be written
	key     route.Key    // of current
	// advertised are the addresses of current that came from members; empty if the file does not say.
	advertised []string
}

// rereadPipe reads a named pipe again, except in the client's first second: each read may make a password manager ask
// its user, so a short program reads only once.
func (f *credentialsFile) rereadPipe(patience time.Duration) {
	if f.pipe != nil && time.Since(f.opened) >= time.Second {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		f.pipe.Reread(ctx)
	}
}

func (f *credentialsFile) contents() ([]byte, error) {
	if f.pipe != nil {
		return f.pipe.Contents()
	}
	return safefile.ReadFile(f.path)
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

// readKey reads the file, and describes its key. A renewed certificate keeps its key.
func (f *credentialsFile) readKey() route.Key {
	f.get()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.key
}

func (f *credentialsFile) read() (*Credentials, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	data, err := f.contents()
	if err != nil || (f.current != nil && slices.Equal(data, f.stored)) {
		return f.current, err
	}
	c, err := pki.ParseCredentials(data)
	if err != nil {
		return f.current, fmt.Errorf("%s: %w", f.path, err)
	}
	if f.current != nil && !bytes.Equal(c.Leaf().RawSubjectPublicKeyInfo, f.current.Leaf().RawSubjectPublicKeyInfo) {
		f.key.Version++
		if f.pipe != nil {
			f.key.Written = time.Now()
		} else if info, err := os.Stat(f.path); err == nil {
			f.key.Written = info.ModTime()
		}
	}
	_, rest, _ := strings.Cut(string(data), advertisedPrefix)
	line, _, _ := strings.Cut(rest, "\n")
	f.stored, f.saved, f.current, f.advertised = data, c, c, strings.Fields(line)
	return c, nil
}

// renew replaces a certificate, unless another call or program has done so meanwhile. It returns an error if the file
// lacks the newest certificate afterwards.
func (f *credentialsFile) renew(old, leaf *x509.Certificate) error {
	err := f.update(func(c *Credentials) bool {
		if c.Leaf().Equal(old) {
			c.Chain = []*x509.Certificate{leaf}
		}
		return !c.Leaf().Equal(f.saved.Leaf())
	})
	if err != nil && !f.getSaved().Leaf().Equal(f.get().Leaf()) {
		return fmt.Errorf("cannot save the new certificate: %w", err)
	}
	return nil
}

// learn saves the addresses of the members if there are new ones. It drops those of former members, because each
// command would ask them. The first address stays, because it names the login. So do addresses that no member has
// advertised, such as those of tunnels: they may be the only ones that this machine reaches. A new file does not
// say yet which addresses are advertised, so the first answer records them, and drops no address. That alone
// is no reason to change a file that its owner has edited or made read-only.
func (f *credentialsFile) learn(members *kvv1.MembersResponse, reached []string) {
	var advertised []string
	for _, m := range members.GetMembers() {
		advertised = append(advertised, strings.Fields(m.GetMember().GetKvAddress())...) // none while it moves
	}
	_ = f.update(func(c *Credentials) bool { // the file may be read-only
		isOutdated := (len(f.advertised) == 0 && f.isUntouched()) || len(missing(advertised, c.Addresses)) > 0
		if !isOutdated || !pki.IsRenewable(c.Leaf()) || !f.isOwnCluster(advertised, reached) {
			return false
		}
		former := missing(f.advertised, slices.Concat(advertised, reached))
		kept := slices.Concat(c.Addresses[:1], missing(c.Addresses[1:], former))
		c.Addresses, f.advertised = slices.Concat(kept, missing(advertised, kept)), advertised
		return true
	})
}

// isUntouched reports whether a new file is still as kv has written it, and its owner may write to it. f.mu is held.
func (f *credentialsFile) isUntouched() bool {
	if f.pipe != nil {
		return false
	}
	info, err := os.Stat(f.path)
	return err == nil && info.Mode()&0o200 != 0 && bytes.Equal(f.stored, f.saved.Encode())
}

// isOwnCluster reports whether a cluster is that of the file. A cluster that `kv recover` has made from a copy accepts
// the same credentials, and a look at it must not send later commands there. So the cluster must have answered at an
// address of the file. A copy of n3 may run at the address of n3 while n1 and n2 go on, so half of the file's addresses
// must also be the cluster's own or those of Dial, at which the client would have noticed two clusters. f.mu is held.
func (f *credentialsFile) isOwnCluster(advertised, reached []string) bool {
	own := canonical(f.current.Addresses)
	hasAnswered := len(missing(own, canonical(reached))) < len(own)
	unchecked := missing(own, canonical(slices.Concat(advertised, f.dialed)))
	return hasAnswered && len(unchecked) < quorum.Majority(len(own))
}

// canonical returns addresses in a form in which they can be compared.
func canonical(addresses []string) (out []string) {
	for _, a := range addresses {
		out = append(out, strings.Replace(dial.Address(a), "localhost:", "127.0.0.1:", 1))
	}
	return out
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
	if f.pipe != nil {
		return fmt.Errorf("%s is not a regular file", f.path)
	}
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // a pipe would take the data and keep nothing
		return fmt.Errorf("%s is not a regular file", f.path)
	}
	options := safefile.WriteOptions{ModTime: info.ModTime(), SameOwner: true, LastCheck: f.checkUnchanged}
	return safefile.WriteFile(f.path, options, f.write)
}

// write writes the new contents of the file. f.mu is held.
func (f *credentialsFile) write(w io.Writer) error {
	text := string(f.current.Encode())
	if len(f.advertised) > 0 {
		text = strings.Replace(text, "\n", "\n"+advertisedPrefix+strings.Join(f.advertised, " ")+"\n", 1)
	}
	_, err := io.WriteString(w, text)
	return err
}

// checkUnchanged returns an error if the file has changed since it was read: it may hold a new key now. f.mu is held.
func (f *credentialsFile) checkUnchanged() error {
	data, err := safefile.ReadFile(f.path)
	if err == nil && !bytes.Equal(data, f.stored) {
		return fmt.Errorf("another program has changed %s", f.path)
	}
	return err
}

func (f *credentialsFile) verifyServer(chain []*x509.Certificate) error {
	_, err := pki.VerifyServer(chain, f.get().CAs, time.Now())
	if err != nil {
		f.rereadPipe(0) // it may have another CA for the next handshake
	}
	return err
}
