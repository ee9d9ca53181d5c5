package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/safefile"
	"kv/node/auth"
	"kv/node/members/peers"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// NewSecret returns the contents of a file for Config.SecretFile, with a new join secret. It keeps the CA of from, which is
// such a file or the data directory of a member. If from is "", it has a new CA, or none for a cluster with an external one.
func NewSecret(from string, externalCA bool) ([]byte, error) {
	switch {
	case from != "" && externalCA:
		return nil, errors.New("-external-ca excludes -from: with an external CA there is nothing to keep")
	case externalCA:
		return auth.NewSecret(nil), nil
	case from == "":
		ca, err := auth.NewCA(DefaultCluster, time.Now())
		if err != nil {
			return nil, err
		}
		return auth.NewSecret(ca.Encode()), nil
	}
	if info, err := os.Stat(from); err != nil || !info.IsDir() {
		old, err := auth.ReadSecret(from)
		if err != nil {
			return nil, fmt.Errorf("%w; -from also takes the data directory of a member", err)
		}
		return auth.NewSecret(old.CA), nil
	}
	data, err := safefile.ReadFile(filepath.Join(from, auth.CAFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no %s, so it is not the data directory of a member with the cluster's own CA: "+
			"an open cluster needs no secret, and one with an external CA needs -external-ca instead of -from", from, auth.CAFile)
	} else if err != nil {
		return nil, err
	}
	ca, err := auth.ParseCA(data)
	if err != nil {
		return nil, err
	}
	return auth.NewSecret(ca.Encode()), nil
}

// SecretTLS returns the configuration for client.WithTLS with which the holder of a Config.SecretFile is an admin, at nodes that
// run with that file.
func SecretTLS(file string) (*tls.Config, error) {
	s, err := auth.ReadSecret(file)
	return s.ClientTLS(), err
}

// Init creates the cluster of nodes that run with Config.Peers.
type Init struct {
	// Addresses are the client addresses, HOST:PORT, of one or more of the nodes.
	Addresses []string
	// SecretFile is that of the nodes; "" for an open cluster.
	SecretFile string
	// From yields the parts of a full backup that the cluster begins with, as backup.Reader.Parts does, each time that it is
	// iterated. With it, Run fails with ErrAlreadyMember if a node at Addresses has a cluster, unless an interrupted
	// run has founded it with this backup and it has not served clients yet. If only another peer has a cluster, Run
	// waits and creates none. Optional.
	From iter.Seq2[*kvv1.BackupPart, error]
	// Waiting is called with each new reason to wait. Optional.
	Waiting func(error)
	// Network and DialOptions are as in Config. For tests.
	Network     dial.Network
	DialOptions []grpc.DialOption
}

// Initialized is a cluster that serves clients.
type Initialized struct {
	ClusterID, ClusterName string
	// Address is one of Init.Addresses at which it does.
	Address string
	// Founded is false if the cluster existed.
	Founded bool
	// OtherCA is true if the secret has another CA than the cluster of Init.From had, so that no old credentials work.
	OtherCA bool

	dialer peers.Dialer
}

// Run creates the cluster if every peer answers and is empty, and changes nothing if there is one. It returns when the cluster
// serves clients, and retries until then. Any number of calls, also at the same time, make one cluster. Errors: ErrUntrusted and
// ErrUnauthenticated for the wrong secret, ErrInvalid for nodes with different peers, ErrClusterMismatch if another cluster
// calls them, and the last reason to wait when ctx ends.
func (i Init) Run(ctx context.Context) (_ *Initialized, err error) {
	run := peers.Init{Addresses: i.Addresses, From: i.From, Waiting: i.Waiting}
	run.TCP, run.Options = &dial.TCP{Network: i.Network}, i.DialOptions
	if run.Waiting == nil {
		run.Waiting = func(error) {}
	}
	if len(i.Addresses) == 0 {
		return nil, kverr.ErrInvalid.Withf("no address of a node")
	}
	if i.SecretFile != "" {
		if run.Secret, err = auth.ReadSecret(i.SecretFile); err != nil {
			return nil, err
		}
	}
	r, err := run.Run(ctx)
	if err != nil {
		return nil, err
	}
	return &Initialized{
		ClusterID: r.ID, ClusterName: r.Name, Address: r.Address, Founded: r.Founded,
		OtherCA: hasOtherCA(run.Secret, r.SavedCA), dialer: run.Dialer,
	}, nil
}

// hasOtherCA reports whether a secret has a CA, and a fingerprint is that of another one.
func hasOtherCA(s *auth.Secret, fingerprint string) bool {
	if s == nil || fingerprint == "" {
		return false
	}
	ca, err := auth.ParseCA(s.CA) // it has none with an external CA
	return err == nil && pki.Fingerprint(ca.Certificate.PublicKey) != fingerprint
}

// Login returns new credentials for an admin, and adds that user if necessary. Errors: ErrNotSecured, ErrExternalCA,
// ErrUserExists if the user is no admin, and those of a write.
func (i *Initialized) Login(ctx context.Context, user string) (*pki.Credentials, error) {
	switch s := i.dialer.Secret; {
	case s == nil:
		return nil, kverr.ErrNotSecured
	case s.CA == nil:
		return nil, kverr.ErrExternalCA
	default:
		return i.dialer.Login(ctx, i.Address, user)
	}
}
