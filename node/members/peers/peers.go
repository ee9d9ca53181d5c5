// Package peers forms a cluster of nodes that all run the same command, `kv node -peers`. DESIGN.md has the argument.
//
//   - Seeker is a node without a cluster. It joins one if it finds one, and never creates one by itself.
//   - Init is `kv init`. It asks the first of the peers to found the cluster.
//   - Service answers both: it founds a cluster, and adds or replaces members.
//   - Opening keeps clients out of a new cluster until a majority of the peers vote.
//   - Peers.Invite lets a leader tell the peers where it is.
//   - Peers.Check tells `kv health` what answers at the listed addresses.
package peers

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node/auth"
	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Peers is a node's -peers, and how it reaches them.
type Peers struct {
	Dialer
	// List is the result of Sorted; empty for a node without -peers.
	List            []string
	Self            *kvv1.Member
	Learner         bool // the node joins as a permanent learner
	ElectionTimeout time.Duration
	Logger          *slog.Logger
}

// CheckNewcomer returns an error if a node without a cluster must not start with its list and the client address that
// it advertises. `kv init` makes all peers voters, and the new cluster would wait for the learner's vote.
func (p *Peers) CheckNewcomer(address string) error {
	if own := canonical(address); p.Learner && slices.Contains(p.List, own) {
		return kverr.ErrInvalid.Withf("a learner is not one of its peers: take its address %s out of -peers", own)
	}
	return nil
}

// Sorted returns addresses HOST:PORT in a form that is the same for all nodes that list the same peers.
func Sorted(addresses []string) []string {
	var list []string
	for _, address := range addresses {
		list = append(list, canonical(address))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// canonical returns one spelling of HOST:PORT. Nodes advertise localhost as 127.0.0.1 by default.
func canonical(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return net.JoinHostPort(ip.String(), port)
	}
	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(strings.ToLower(host), port)
}

// advertises reports whether a node has an address of a list. That does not depend on DNS.
func advertises(node *kvv1.Member, listed string) bool {
	return canonical(node.GetKvAddress()) == listed
}

// patience returns how long a peer may take to describe itself.
func (p *Peers) patience() time.Duration { return 3 * max(p.ElectionTimeout, time.Second) }

// answer is the result of Describe at an address.
type answer struct {
	*kvv1.DescribeResponse
	address string
	err     error
}

// misled returns the error for an answer from a node that advertises another address than the one that was asked.
func misled(a answer) error {
	return kverr.ErrNodeUnreachable.Withf("%s leads to node %q, which advertises %s: -peers must list what the nodes have as -advertise",
		a.address, a.GetSelf().GetName(), a.GetSelf().GetKvAddress())
}

// survey asks all addresses at once, and yields the answers as they arrive.
func (p *Peers) survey(ctx context.Context, addresses []string) iter.Seq[answer] {
	return func(yield func(answer) bool) {
		var calls sync.WaitGroup
		defer calls.Wait()
		ctx, cancel := context.WithTimeout(ctx, p.patience())
		defer cancel()
		answers := make(chan answer, len(addresses))
		for _, address := range addresses {
			calls.Go(func() {
				resp, err := p.describe(ctx, address, new(kvv1.DescribeRequest))
				answers <- answer{resp, address, err}
			})
		}
		for range addresses {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// Dialer reaches the client ports of nodes that have the same secret.
type Dialer struct {
	Secret  *auth.Secret // nil in an open cluster
	TCP     *dial.TCP
	Options []grpc.DialOption
}

// call makes calls on a new connection, so that names are looked up again, and explains their error.
func (d Dialer) call(address string, calls func(grpc.ClientConnInterface) error) error {
	conn, err := portcheck.Dial(d.TCP, address, d.Secret.ClientTLS(), d.Options...)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err = calls(conn); err == nil {
		return nil
	}
	if e := kverr.FromStatus(err); e.Is(kverr.ErrClusterMismatch) { // the answer of Found, not a sign of the wrong port
		return e
	}
	switch err = conn.Explain(err); {
	case errors.Is(err, kverr.ErrInvalidToken) && d.Secret == nil:
		return kverr.ErrUnauthenticated.Withf("the node at %s is secured, so this needs -secret", address)
	case errors.Is(err, kverr.ErrUntrusted):
		return kverr.ErrUntrusted.Withf("%s: %v", address, err)
	case errors.Is(err, kverr.ErrTimeout):
		return kverr.ErrTimeout.Withf("%s does not answer in time", address)
	default:
		return err
	}
}

// describe asks the node at an address to describe itself. It returns ErrVersion if that node is too old.
func (d Dialer) describe(ctx context.Context, address string, req *kvv1.DescribeRequest) (resp *kvv1.DescribeResponse, err error) {
	err = d.call(address, func(conn grpc.ClientConnInterface) error {
		resp, err = kvv1.NewPeersClient(conn).Describe(ctx, req)
		if !resp.GetSelf().Supports(kvv1.OldestProtocol) {
			resp, err = nil, kverr.OldRelease("the node at "+address)
		}
		return err
	})
	return resp, err
}
