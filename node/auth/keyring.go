package auth

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"kv/internal/pki"
	"kv/internal/textfile"
	"kv/internal/wait"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// Files in the data directory of a secured member.
const (
	// KeyFile has the key whose fingerprint is the member's incarnation.
	KeyFile = "member.key"
	// CAFile has the certificate and the key of the CA, unless that is external.
	CAFile = "ca.key"
	// CredentialsFile has the member's current credentials, for operators. The node does not depend on it.
	CredentialsFile = "member.pem"
)

// KeyringConfig describes a member and its certificates.
type KeyringConfig struct {
	Dir  *storage.Dir
	Name string
	// Address is the member's client address, and Hosts are its names and IP addresses.
	Address string
	Hosts   []string
	// External is zero if the cluster has its own CA.
	External storage.TLSFiles
	// CommonNameUsers makes the common name of an external certificate without a URI of kv name a user.
	CommonNameUsers bool
	// Lifetime is that of the certificates that the member issues.
	Lifetime time.Duration
	Now      func() time.Time
	Logger   *slog.Logger
}

// Keyring holds the keys and the certificate of a member. It is safe for concurrent use.
type Keyring struct {
	cfg KeyringConfig
	key crypto.Signer

	refreshing  wait.Mutex
	saved       *pki.Credentials                // those in CredentialsFile; guarded by refreshing
	failure     atomic.Pointer[error]           // of the last Refresh
	ca          atomic.Pointer[CA]              // nil with an external CA, and until SetCA
	credentials atomic.Pointer[pki.Credentials] // nil while there is no CA
	admissions  atomic.Pointer[string]          // see chain
}

// NewKeyring returns the keyring of a node that has no cluster yet. It keeps the key of an earlier attempt to
// join, which may have redeemed the token.
func NewKeyring(cfg KeyringConfig) (*Keyring, error) {
	key, err := readKey(cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		key = pki.NewKey()
		err = cfg.Dir.WriteFile(KeyFile, pki.EncodeKey(key))
	}
	if err != nil {
		return nil, err
	}
	k := &Keyring{cfg: cfg, key: key}
	return k, k.Refresh()
}

// OpenKeyring returns the keyring of a member. It changes no file: the next Refresh writes CredentialsFile. A file of
// the data directory that is missing or invalid gives storage.ErrCorrupt.
func OpenKeyring(cfg KeyringConfig) (_ *Keyring, err error) {
	k := &Keyring{cfg: cfg}
	if k.key, err = readKey(cfg.Dir); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w; %s", storage.ErrCorrupt, err, restoreKey)
	} else if err != nil {
		return nil, err
	}
	if !k.External() {
		data, err := cfg.Dir.ReadFile(CAFile)
		if errors.Is(err, fs.ErrPermission) {
			return nil, fmt.Errorf("read the CA: %w", err)
		}
		ca, invalid := ParseCA(data)
		if err := cmp.Or(err, invalid); err != nil {
			const text = "%w: %w; put a copy of %s into %s; each other member has that file"
			return nil, fmt.Errorf(text, storage.ErrCorrupt, err, CAFile, cfg.Dir.Path())
		}
		k.ca.Store(ca)
	}
	err = k.replace()
	k.failure.Store(new(err))
	return k, cmp.Or(k.readAdmission(), err)
}

const restoreKey = "put back a copy of " + KeyFile +
	"; unless the CA is external, " + CredentialsFile + " has that key, too"

func readKey(dir *storage.Dir) (crypto.Signer, error) {
	data, err := dir.ReadFile(KeyFile)
	if err != nil {
		return nil, fmt.Errorf("read the member's key: %w", err)
	}
	if block, _ := pem.Decode(data); block != nil {
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if signer, ok := key.(crypto.Signer); ok && err == nil {
			return signer, nil
		}
	}
	const text = "%w: %s in %s has no private key; %s"
	return nil, fmt.Errorf(text, storage.ErrCorrupt, KeyFile, dir.Path(), restoreKey)
}

// External reports whether certificates come from an external CA.
func (k *Keyring) External() bool { return k.cfg.External != storage.TLSFiles{} }

// Incarnation returns the fingerprint of the member's key.
func (k *Keyring) Incarnation() string { return pki.Fingerprint(k.key.Public()) }

// Credentials returns the member's current credentials; nil until it has a CA.
func (k *Keyring) Credentials() *pki.Credentials { return k.credentials.Load() }

// SetCA saves the CA of the cluster that the node has created or joined, and issues the member's certificate.
func (k *Keyring) SetCA(ca *CA) error {
	if err := k.cfg.Dir.WriteFile(CAFile, ca.Encode()); err != nil {
		return fmt.Errorf("save the CA: %w", err)
	}
	k.ca.Store(ca)
	return k.Refresh()
}

// Refresh renews the member's certificate if that is due, or reads the files of the external CA again. If it
// cannot, the old certificate stays in use. It also fails for as long as CredentialsFile cannot be brought up to date.
func (k *Keyring) Refresh() error {
	k.refreshing.Lock()
	defer k.refreshing.Unlock()
	err := cmp.Or(k.replace(), k.save())
	k.failure.Store(&err)
	return err
}

// Err returns the error of the last Refresh.
func (k *Keyring) Err() error { return *k.failure.Load() }

func (k *Keyring) replace() error {
	next := k.renewed
	if k.External() {
		next = k.reloaded
	}
	c, err := next(k.Credentials())
	if c == nil {
		return err
	}
	k.credentials.Store(c)
	k.cfg.Logger.Info("using a new certificate", "expires", c.Leaf().NotAfter)
	return nil
}

func (k *Keyring) save() error {
	c := k.Credentials()
	if c == k.saved {
		return nil
	}
	if err := k.cfg.Dir.WriteFile(CredentialsFile, c.Encode()); err != nil {
		return fmt.Errorf("save %s: %w", CredentialsFile, err)
	}
	k.saved = c
	return nil
}

// renewed returns credentials with a new certificate, or nil if the old ones will do. The member cannot tell whether its
// clock is right, so the new certificate is valid whenever the old one is: it has the same beginning, and a later end.
func (k *Keyring) renewed(old *pki.Credentials) (*pki.Credentials, error) {
	ca, now := k.ca.Load(), k.cfg.Now()
	if ca == nil || old != nil && old.Leaf().NotAfter.Sub(now) > k.cfg.Lifetime/3*2 {
		return nil, nil
	}
	leaf, err := ca.Issue(Subject{Identity: k.identity(), Key: k.key.Public(), Hosts: k.cfg.Hosts, Lifetime: k.cfg.Lifetime}, now)
	if err != nil {
		return nil, err
	}
	return &pki.Credentials{Chain: []*x509.Certificate{leaf}, Key: k.key, CAs: []*x509.Certificate{ca.Certificate}, Addresses: []string{k.cfg.Address}}, nil
}

// reloaded returns the credentials in the files of the external CA, or nil if they are the old ones.
func (k *Keyring) reloaded(old *pki.Credentials) (*pki.Credentials, error) {
	files := k.cfg.External
	cert, certErr := textfile.ReadFile(files.Cert)
	key, keyErr := textfile.ReadFile(files.Key)
	cas, caErr := textfile.ReadFile(files.CA)
	c, invalid := pki.ParseCredentials(bytes.Join([][]byte{cert, key, cas}, []byte("\n")))
	if err := cmp.Or(certErr, keyErr, caErr, invalid); err != nil {
		return nil, fmt.Errorf("read -tls-cert, -tls-key and -tls-ca: %w", err)
	}
	if c.Addresses = []string{k.cfg.Address}; old != nil && bytes.Equal(c.Encode(), old.Encode()) {
		return nil, nil
	}
	id, err := pki.IdentityOf(c.Leaf())
	if err != nil {
		return nil, fmt.Errorf("%s lacks the URI %s among its subject alternative names", files.Cert, k.identity().URI())
	}
	if p := k.peer(id, c.Leaf()); !p.Is(k.cfg.Name) {
		return nil, fmt.Errorf("%s has the URI %s, but this node needs %s", files.Cert, p.URI(), k.identity().URI())
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if _, err := pki.Verify(c.Chain, c.CAs, usage, k.cfg.Now(), "this machine"); err != nil {
			return nil, fmt.Errorf("cannot use %s as a server and as a client: %w", files.Cert, err)
		}
	}
	if host, _, _ := net.SplitHostPort(k.cfg.Address); c.Leaf().VerifyHostname(host) != nil {
		k.cfg.Logger.Warn("the certificate lacks the advertised host among its subject alternative names, so etcdctl and curl will reject it",
			"file", files.Cert, "host", host)
	}
	return c, nil
}

func (k *Keyring) identity() pki.Identity { return pki.Identity{Kind: pki.Member, Name: k.cfg.Name} }

// EnrollRequest returns the request by which the node joins with a token.
func (k *Keyring) EnrollRequest(token pki.Token, self *kvv1.Member) (*kvv1.EnrollRequest, error) {
	csr, err := pki.NewCSR(k.key)
	return &kvv1.EnrollRequest{Secret: token.Secret, Csr: csr, Member: self, ExternalCa: k.External()}, err
}

// Peer is the owner of a verified certificate. If members share one of an external CA, Name has all their names, with commas.
type Peer struct {
	pki.Identity
	certificate *x509.Certificate
	// key is the fingerprint of the certificate's key. It is "" with an external CA, which may replace keys.
	key string
}

func (k *Keyring) peer(id pki.Identity, certificate *x509.Certificate) Peer {
	if !k.External() {
		return Peer{id, certificate, cmp.Or(pki.Fingerprint(certificate.PublicKey), "unknown")}
	}
	if id.Kind == pki.Member {
		id.Name = strings.Join(pki.MembersOf(certificate), ",")
	}
	return Peer{Identity: id, certificate: certificate}
}

// verifyCaller returns the owner of the certificates that a caller has presented.
func (k *Keyring) verifyCaller(chain []*x509.Certificate, now time.Time) (pki.Identity, error) {
	id, err := pki.Verify(chain, k.Credentials().CAs, x509.ExtKeyUsageClientAuth, now, k.cfg.Name)
	if !errors.Is(err, pki.ErrNoIdentity) || !k.External() {
		return id, err
	}
	if !k.cfg.CommonNameUsers {
		return id, fmt.Errorf("%w, and %s runs without -tls-cn-users", err, k.cfg.Name)
	}
	if id, err = pki.CommonNameUser(chain[0]); err != nil {
		return id, fmt.Errorf("%w, and %w", pki.ErrNoIdentity, err)
	}
	return id, nil
}

// Is reports whether the peer is the member with a server ID. The key must match, too: a removed member still has
// the CA, and can issue certificates for any name.
func (p Peer) Is(serverID string) bool {
	name, incarnation, _ := strings.Cut(serverID, "@")
	for own := range strings.SplitSeq(p.Name, ",") {
		if own == name {
			return p.Kind == pki.Member && (p.key == "" || p.key == incarnation)
		}
	}
	return false
}

// isUser reports whether the peer is a user, who may be nil.
func (p Peer) isUser(u *kvv1.User) bool {
	return p.Kind == pki.User && p.Name == u.GetName() && (p.key == "" || slices.Contains(u.GetKeys(), p.key))
}

// ClientTLS returns the configuration for connections to the members that trusted accepts.
func (k *Keyring) ClientTLS(trusted func(Peer) bool) *tls.Config {
	return pki.ClientTLS(k.Credentials, func(chain []*x509.Certificate) error {
		id, err := pki.VerifyServer(chain, k.Credentials().CAs, k.cfg.Now())
		if err != nil {
			return err
		}
		if p := k.peer(id, chain[0]); !trusted(p) {
			return fmt.Errorf("%q is not a member, or has a different key", p.Name)
		}
		return nil
	})
}
