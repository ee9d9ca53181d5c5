package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"

	"kv/node/auth"
	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/pki"
)

// secured decides whether the node belongs to a secured cluster, or will. exposed says that it listens beyond loopback.
func (c Config) secured(id storage.Identity, exposed bool) (bool, error) {
	asked := c.Secure || c.Token != "" || c.TLS != storage.TLSFiles{}
	switch member := id.ClusterID != ""; {
	case member && id.Secured && id.TLS == storage.TLSFiles{} && c.TLS != id.TLS:
		return false, errors.New("the cluster has its own CA: to use another one, restore a backup into a new cluster")
	case member && id.Secured:
		return true, nil
	case member && (asked || exposed && !c.AllowAnyone):
		return false, fmt.Errorf("the cluster in %s is open, so it runs only on loopback (-host 127.0.0.1) and without certificates: "+
			"to secure it, restore a backup into a new cluster; to open it to the network, add -insecure-allow-anyone", c.DataDir)
	case asked && c.AllowAnyone:
		return false, errors.New("-insecure-allow-anyone excludes -secure, -token and -tls-ca")
	case !asked && (!exposed || c.AllowAnyone):
		return false, nil
	case !c.Bootstrap && c.Token == "":
		return false, errors.New("a node that is secured or listens beyond loopback needs -bootstrap, or -join with -token: run `kv token` as an admin to get one")
	}
	return true, nil
}

func exposed(l net.Listener) bool {
	address, ok := l.Addr().(*net.TCPAddr)
	return !ok || !address.IP.IsLoopback()
}

// openGuard reads or creates the node's keys.
func (n *Node) openGuard() error {
	open := auth.OpenKeyring
	if n.id.ClusterID == "" {
		open = auth.NewKeyring
	}
	keyring, err := open(n.cfg.keyring(n.dir))
	if err != nil {
		return err
	}
	n.guard = auth.NewGuard(auth.Config{
		Keyring: keyring,
		CatchUp: n.Ready,
		Users: func() (users fsm.Users) {
			if m := n.member.Load(); m != nil {
				users = m.machine.Users()
			}
			return users
		},
		Members: func() []string {
			ids := []string{memberID(n.self)}
			if m := n.member.Load(); m != nil {
				for _, s := range m.peers() {
					ids = append(ids, s.ID)
				}
			}
			return ids
		},
		AskMembers:    n.askMembers,
		Newest:        n.newestView,
		Refusal:       n.refuseStranger,
		AppliedInTerm: n.appliedInTerm,
	})
	return nil
}

func (n *Node) appliedInTerm() bool {
	m := n.member.Load()
	return m != nil && m.appliedInTerm()
}

// appliedInTerm reports whether this member has applied an entry of its current term, and so all earlier ones.
func (m *member) appliedInTerm() bool {
	_, term := m.machine.Applied()
	return term == m.consensus.Term()
}

func (c Config) keyring(dir *storage.Dir) auth.KeyringConfig {
	return auth.KeyringConfig{
		Dir: dir, Name: c.Name, Address: c.Advertise, Hosts: c.hosts(),
		External: c.TLS, Lifetime: c.CertificateLifetime, Now: c.Now, Logger: c.Logger,
	}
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

// peers returns the other members. Until the log has the entry that added this one, they are the seed peers:
// older entries name members that may have been removed since.
func (m *member) peers() []consensus.Server {
	servers, self := m.consensus.Servers(), memberID(m.self)
	isSelf := func(s consensus.Server) bool { return s.ID == self }
	if !slices.ContainsFunc(servers, isSelf) && len(m.id.SeedPeers) > 0 {
		servers = nil
		for _, p := range m.id.SeedPeers {
			servers = append(servers, consensus.Server{ID: p.ID, Address: p.Address})
		}
	}
	return slices.DeleteFunc(servers, isSelf)
}

// memberTLS returns the configuration for the client port of another member; nil in an open cluster.
func (m *member) memberTLS() *tls.Config {
	if m.guard == nil {
		return nil
	}
	return m.guard.DialTLS("")
}

// enroll asks the member at a client address to add this node, with its token.
func (n *Node) enroll(ctx context.Context, addr string) (joined, error) {
	keyring := n.guard.Keyring
	token, err := pki.ParseToken(n.cfg.Token, pki.Member)
	if err != nil {
		return joined{}, err
	}
	req, err := keyring.EnrollRequest(token, n.self)
	if err != nil {
		return joined{}, err
	}
	conn, err := dialKV(n.tcp, addr, pki.ClientTLS(nil, func(chain []*x509.Certificate) error {
		if keyring.External() {
			_, err := pki.VerifyServer(chain, keyring.Credentials().CAs, n.cfg.Now())
			return err
		}
		return token.VerifyServer(chain, n.cfg.Now())
	}))
	if err != nil {
		return joined{}, err
	}
	defer conn.Close()
	resp, err := kvv1.NewAuthClient(conn).Enroll(ctx, req)
	if err != nil {
		return joined{}, conn.explain(err)
	}
	if !keyring.External() {
		ca, err := auth.ParseCA(resp.GetCa())
		if err == nil {
			err = keyring.SetCA(ca)
		}
		if err != nil {
			return joined{}, kverr.ErrInternal.Withf("%v", err).WithOutcome(kverr.NotDone)
		}
	}
	if err := keyring.SetAdmission(resp.GetAdmission()); err != nil {
		return joined{}, kverr.ErrInternal.Withf("%v", err).WithOutcome(kverr.NotDone)
	}
	return joined{id: resp.GetHeader().GetClusterId(), name: resp.GetClusterName(), members: resp.GetMembers()}, nil
}

// authService returns the service Auth. Errors: ErrNotSecured, and those of currentMember.
func (n *Node) authService() (any, error) {
	if n.guard == nil {
		return nil, kverr.ErrNotSecured
	}
	m, err := n.currentMember()
	if err != nil {
		return nil, err
	}
	return &auth.Service{
		Guard:   n.guard,
		Machine: m.machine,
		Write:   m.write,
		Header:  func() *kvv1.Header { return m.header(m.machine.Revision()) },
		Join: func(ctx context.Context, row *kvv1.Member, admit func() error) error {
			_, err := m.membership.join(ctx, &kvv1.JoinRequest{Member: row}, admit)
			return err
		},
	}, nil
}
