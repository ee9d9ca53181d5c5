package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"

	"kv/internal/pki"
	"kv/node/auth"
	"kv/node/fsm"
	"kv/node/members"
	"kv/node/members/safeguard"
	"kv/node/storage"
	"kv/proto/kverr"
)

// secured decides whether the node belongs to a secured cluster, or will. exposed says that it listens beyond loopback.
func (c Config) secured(id storage.Identity, exposed bool) (bool, error) {
	asked := c.Secure || c.Token != "" || c.SecretFile != "" || c.TLS != storage.TLSFiles{}
	switch member := id.ClusterID != ""; {
	case member && id.Secured && id.TLS == storage.TLSFiles{} && c.TLS != id.TLS:
		return false, errors.New("the cluster has its own CA: to use another one, restore a backup into a new cluster")
	case len(c.Peers) > 0 && c.SecretFile == "" && (member && id.Secured || !member && (asked || exposed && !c.AllowAnyone)):
		return false, errors.New("with -peers, a node that is secured or listens beyond loopback needs -secret: " +
			"make the file with `kv secret`, or for an existing cluster with `kv secret -from DATA_DIR`")
	case member && id.Secured:
		return true, nil
	case member && (asked || exposed && !c.AllowAnyone):
		return false, fmt.Errorf("the cluster in %s is open, so it runs only on loopback (-host 127.0.0.1) and without certificates: "+
			"to secure it, restore a backup into a new cluster; to open it to the network, add -insecure-allow-anyone", c.DataDir)
	case asked && c.AllowAnyone:
		return false, errors.New("-insecure-allow-anyone excludes -secure, -secret, -token and -tls-ca")
	case !asked && (!exposed || c.AllowAnyone):
		return false, nil
	case !c.Bootstrap && c.Token == "" && c.SecretFile == "":
		return false, errors.New("a node that is secured or listens beyond loopback needs -join with -token: " +
			"run `kv token` as an admin to get one. -bootstrap is only for the first member of a new cluster. " +
			"For an open cluster, add -insecure-allow-anyone instead of a token")
	}
	return true, nil
}

func exposed(l net.Listener) bool {
	address, ok := l.Addr().(*net.TCPAddr)
	return !ok || !address.IP.IsLoopback()
}

// openKeyring reads the keys of a member, or creates those of a node without a cluster.
func openKeyring(cfg auth.KeyringConfig, id storage.Identity) (*auth.Keyring, error) {
	if id.ClusterID == "" {
		return auth.NewKeyring(cfg)
	}
	keyring, err := auth.OpenKeyring(cfg)
	if err == nil && keyring.Incarnation() != id.Incarnation {
		const text = "%w: %s in %s is not the key of this member; put back a copy of the right one"
		return nil, fmt.Errorf(text, storage.ErrCorrupt, auth.KeyFile, cfg.Dir.Path())
	}
	return keyring, err
}

// hasKeys reports whether a directory has any file that only a secured node writes.
func hasKeys(dir *storage.Dir) bool {
	return slices.ContainsFunc([]string{auth.KeyFile, auth.CredentialsFile, auth.CAFile}, func(name string) bool {
		_, err := dir.ReadFile(name)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// openGuard reads or creates the node's keys.
func (n *Node) openGuard() error {
	keyring, err := openKeyring(n.cfg.keyring(n.dir), n.id)
	if err != nil {
		return err
	}
	if err := n.cfg.adoptCA(n.peers.Secret, keyring, n.id.ClusterID != ""); err != nil {
		return err
	}
	n.guard = auth.NewGuard(auth.Config{
		Keyring: keyring,
		Secret:  n.peers.Secret,
		CatchUp: n.catchUp,
		Users: func() (users fsm.Users) {
			if m := n.member.Load(); m != nil {
				users = m.machine.Users()
			}
			return users
		},
		Members: func() []string {
			ids := []string{members.ServerID(n.self)}
			if m := n.member.Load(); m != nil {
				for _, s := range m.roster.Peers() {
					ids = append(ids, s.ID)
				}
			}
			return ids
		},
		AskMembers:    n.askMembers,
		Newest:        n.newestView,
		Refusal:       n.refuseStranger,
		PortRefusal:   n.portRefusal,
		AppliedInTerm: n.appliedInTerm,
		Lacks: func(index, term uint64, serverID string) bool {
			m := n.member.Load()
			return m != nil && m.forks.Lacks(index, term, serverID)
		},
		Forgot: func(index uint64, serverID string) { n.fail(safeguard.ForgotAdmission(index, serverID)) },
	})
	return nil
}

// askMembers is auth.Config.AskMembers.
func (n *Node) askMembers() ([]string, error) {
	m, err := n.currentMember()
	if err != nil {
		return nil, err
	}
	return m.newcomers.AskVoters(m.ctx), nil
}

// newestView is auth.Config.Newest.
func (n *Node) newestView() auth.View {
	m := n.member.Load()
	if m == nil {
		return auth.View{}
	}
	return m.newcomers.NewestView()
}

// refuseStranger returns ErrRemoved for a former member of this cluster that looks for the others. It returns
// ErrNoLeader while this member starts and knows nobody yet, and ErrWaiting while the node has no cluster.
func (n *Node) refuseStranger(ctx context.Context, p auth.Peer) error {
	m, err := n.currentMember()
	if errors.Is(err, kverr.ErrNoLeader) || errors.Is(err, kverr.ErrWaiting) {
		return err
	}
	if m == nil {
		return nil
	}
	return m.roster.RefuseRemoved(ctx, p)
}

func (n *Node) appliedInTerm() bool {
	m := n.member.Load()
	return m != nil && m.replica.AppliedInTerm()
}

func (c Config) keyring(dir *storage.Dir) auth.KeyringConfig {
	return auth.KeyringConfig{
		Dir: dir, Name: c.Name, Address: c.Advertise, Hosts: c.hosts(),
		External: c.TLS, CommonNameUsers: c.CommonNameUsers,
		Lifetime: c.CertificateLifetime, Now: c.Now, Logger: c.Logger,
	}
}

// keyring returns the node's keys; nil in an open cluster.
func (n *Node) keyring() *auth.Keyring {
	if n.guard == nil {
		return nil
	}
	return n.guard.Keyring
}

// caFingerprint returns the fingerprint of the key of a member's CA, "" in an open cluster.
func (n *Node) caFingerprint() string {
	if n.guard == nil {
		return ""
	}
	return pki.Fingerprint(n.keyring().Credentials().CAs[0].PublicKey)
}

// createCA creates the CA of a new cluster, if that needs one.
func (n *Node) createCA() error {
	if n.guard == nil || n.guard.Keyring.External() {
		return nil
	}
	ca, err := auth.NewCA(n.cfg.ClusterName, n.cfg.Now())
	if err != nil {
		return err
	}
	return n.guard.Keyring.SetCA(ca)
}

// CredentialsFile returns the path of the member's own credentials, which have all rights; "" in an open cluster.
func (n *Node) CredentialsFile() string {
	if n.guard == nil {
		return ""
	}
	return filepath.Join(n.dir.Path(), auth.CredentialsFile)
}
