package peers

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// describeTimeout bounds how long Init waits for a node to describe itself.
	describeTimeout = 10 * time.Second
	// retryAfter is the time between the attempts of Init.
	retryAfter = 500 * time.Millisecond
)

// Init is one run of `kv init`.
type Init struct {
	Dialer
	// Addresses are client addresses of some nodes. Their -peers count, not these.
	Addresses []string
	// Waiting is called with each new reason to wait.
	Waiting func(error)
	// From is the backup that the cluster begins with; nil for none.
	From Backup

	head     *kvv1.BackupHead // of From
	unopened string           // the ID of a cluster that this run has seen before it served clients
	exists   bool             // a peer has had a cluster, so this run founds none, whatever happens to that
	founded  bool
}

// Result is a cluster that serves clients.
type Result struct {
	ID, Name string
	// Address is the one of Init.Addresses at which it does.
	Address string
	// Founded is false if it existed, or if the answer to the request that founded it was lost.
	Founded bool
	// SavedCA is the CA in the head of Init.From.
	SavedCA string
}

// Run founds the cluster unless there is one, and returns when it serves clients at one of the addresses. If ctx ends first, it
// returns the last reason to wait.
func (i *Init) Run(ctx context.Context) (Result, error) {
	// The call that founds has no deadline: its time depends on the nodes' election timeout.
	i.Options = append(slices.Clip(i.Options), grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: describeTimeout, Timeout: describeTimeout}))
	if i.From != nil {
		var err error
		if i.head, err = headOf(i.From); err != nil {
			return Result{}, err
		}
	}
	var last error
	for {
		var waiting error
		for _, address := range i.Addresses {
			result, err := i.attempt(ctx, address)
			if err == nil || !passes(err) {
				return result, err
			}
			waiting = cmp.Or(waiting, err)
		}
		if ctx.Err() == nil && (last == nil || last.Error() != waiting.Error()) {
			last = waiting
			i.Waiting(last)
		}
		if !wait.Sleep(ctx, retryAfter) {
			return Result{}, cmp.Or(last, waiting)
		}
	}
}

// passes reports whether an error may go away without a change to the nodes' command lines.
func passes(err error) bool {
	e := kverr.From(err)
	return e.Outcome == kverr.Unknown || e.Is(kverr.ErrNodeUnreachable) || e.Is(kverr.ErrWaiting) || e.Is(kverr.ErrNoLeader) ||
		e.Is(kverr.ErrStopping) || e.Is(kverr.ErrOverloaded)
}

// attempt takes the next step with the node at an address.
func (i *Init) attempt(ctx context.Context, address string) (Result, error) {
	describing, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	node, err := i.describe(describing, address, &kvv1.DescribeRequest{CheckReady: true})
	if err != nil {
		return Result{}, err
	}
	if i.From != nil {
		if err := i.checkRestored(ctx, address, node); err != nil {
			return Result{}, err
		}
	}
	notReady := kverr.ErrWaiting.Withf("%s: %s", address, node.GetNotReady())
	i.exists = i.exists || node.GetClusterId() != ""
	isInvited := i.founded && founderOf(node, address) != address // the new cluster is about to add the node
	switch {
	case node.GetNotReady() == "":
		return Result{ID: node.GetClusterId(), Name: node.GetClusterName(), Address: address, Founded: i.founded, SavedCA: i.head.GetCa()}, nil
	case i.exists && node.GetClusterId() == "" && !isInvited:
		const text = "%v. This command has seen a cluster, so it will not create one. " +
			"If that cluster is gone, run the command again."
		return Result{}, kverr.ErrWaiting.Withf(text, notReady)
	case i.exists:
		return Result{}, notReady
	case len(node.GetPeers()) == 0:
		return Result{}, errNoPeers(node.GetSelf())
	}
	if err := i.found(ctx, founderOf(node, address)); err != nil {
		return Result{}, err
	}
	return Result{}, kverr.ErrWaiting.Withf("%s has not joined the cluster of its peers yet", address)
}

// founderOf returns the address of the first peer of the node at an address. If the node is that peer or has no peers,
// it is the same address, which may be the only way there, as through a forwarded port.
func founderOf(node *kvv1.DescribeResponse, address string) string {
	if peers := node.GetPeers(); len(peers) > 0 && !advertises(node.GetSelf(), peers[0]) {
		return peers[0]
	}
	return address
}

// found asks the first of the peers to found the cluster.
func (i *Init) found(ctx context.Context, founder string) error {
	return i.call(founder, func(conn grpc.ClientConnInterface) error {
		stream, err := kvv1.NewPeersClient(conn).Found(ctx)
		if err != nil {
			return err
		}
		if err = stream.Send(&kvv1.FoundRequest{Backup: i.head}); err == nil && i.From != nil {
			err = sendBackup(stream, i.From)
		}
		if err != nil && !errors.Is(err, io.EOF) { // after EOF, the response has the error
			return err
		}
		resp, err := stream.CloseAndRecv()
		i.exists, i.founded = err == nil, resp.GetFounded()
		return err
	})
}
