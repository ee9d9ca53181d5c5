package peers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/members/join"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// quietTime returns for how long no cluster must have called the peers before one is founded. A leader calls its members
// all the time, and a member without one after at most two election timeouts. A broken connection is opened again within a second.
func (p *Peers) quietTime() time.Duration { return max(5*p.ElectionTimeout, 2*time.Second) }

// Found implements kvv1.PeersServer. Errors that pass: ErrNodeUnreachable, ErrStopping. Others: ErrInvalid,
// ErrClusterMismatch, ErrPermissionDenied, and those of the disk.
func (s *Service) Found(stream grpc.ClientStreamingServer[kvv1.FoundRequest, kvv1.FoundResponse]) error {
	ctx := stream.Context()
	if err := auth.CallerOf(ctx).Authorize(new(kvv1.FoundRequest)); err != nil { // the gate does not see the requests of a stream
		return err
	}
	req, err := stream.Recv()
	if err != nil {
		return kverr.FromStatus(err)
	}
	cluster := join.Cluster{Founding: true}
	cluster.ID, cluster.Name = s.NewCluster()
	if req.GetBackup() != nil {
		err = s.restore(stream, req.GetBackup(), &cluster)
	}
	if err == nil {
		cluster.Founders, err = s.checkPeers(ctx)
	}
	if err == nil {
		err = s.Seeker.enter(func() (join.Cluster, error) { return cluster, nil })
	}
	if err != nil && !errors.Is(err, kverr.ErrAlreadyMember) {
		return err
	}
	return stream.SendAndClose(&kvv1.FoundResponse{Founded: err == nil})
}

// checkPeers returns the names of the peers if this node may found their cluster. It waits until they have been quiet for
// long enough. It returns ErrAlreadyMember if one of them has a cluster.
func (s *Service) checkPeers(ctx context.Context) (names []string, _ error) {
	all, err := s.emptyPeers(ctx)
	if err != nil {
		return nil, err
	}
	if missing := s.quietTime() - quietFor(leastQuiet(all)); missing > 0 {
		if !wait.Sleep(ctx, missing+time.Millisecond) {
			return nil, kverr.From(ctx.Err())
		}
		if all, err = s.emptyPeers(ctx); err != nil {
			return nil, err
		}
	}
	switch a := leastQuiet(all); {
	case quietFor(a) >= s.quietTime():
	case a.GetContact() == "":
		return nil, kverr.ErrNodeUnreachable.Withf("%s has just started again", a.address)
	default:
		return nil, kverr.ErrClusterMismatch.Withf("the peers are empty, but members of cluster %s call %s: "+
			"to keep its data, run `kv health` at one of them, which says whether it needs `kv recover`; "+
			"to discard it, stop them all", a.GetContact(), a.address)
	}
	for _, a := range all {
		name := a.GetSelf().GetName()
		if slices.Contains(names, name) {
			return nil, kverr.ErrInvalid.Withf("two peers are named %q: give each its own -node-id", name)
		}
		names = append(names, name)
	}
	return names, nil
}

func quietFor(a answer) time.Duration { return time.Duration(a.GetQuietMs()) * time.Millisecond }

func leastQuiet(all []answer) answer {
	return slices.MinFunc(all, func(a, b answer) int { return cmp.Compare(a.GetQuietMs(), b.GetQuietMs()) })
}

// emptyPeers returns the answers of all peers in the order of the list, if they are empty, have the same list, and this node
// is the first.
func (s *Service) emptyPeers(ctx context.Context) ([]answer, error) {
	all := slices.SortedFunc(s.survey(ctx, s.List), func(a, b answer) int { return cmp.Compare(a.address, b.address) })
	hasCluster := func(a answer) bool { return a.GetClusterId() != "" && advertises(a.GetSelf(), a.address) }
	switch own, _ := s.Node.Cluster(); { // after the survey: another call may have founded the cluster meanwhile
	case own != "" || slices.ContainsFunc(all, hasCluster):
		return nil, kverr.ErrAlreadyMember
	case s.Seeker == nil:
		return nil, errNoPeers(s.Self)
	}
	for _, a := range all {
		switch {
		case a.err != nil:
			return nil, kverr.ErrNodeUnreachable.Withf("all peers must answer: %v", a.err)
		case !advertises(a.GetSelf(), a.address): // DNS may still have an old address
			return nil, misled(a)
		case !slices.Equal(a.GetPeers(), s.List):
			return nil, kverr.ErrInvalid.Withf("the nodes must have the same -peers, but %q has %q and %q has %q",
				s.Self.GetName(), strings.Join(s.List, ","), a.GetSelf().GetName(), strings.Join(a.GetPeers(), ","))
		}
	}
	if first := all[0]; first.GetSelf().GetIncarnation() != s.Self.GetIncarnation() {
		return nil, kverr.ErrNodeUnreachable.Withf("the cluster is founded at %s, but this is another node, %q", first.address, s.Self.GetName())
	}
	return all, nil
}

func errNoPeers(node *kvv1.Member) error {
	return kverr.ErrInvalid.Withf("node %q runs without -peers: start it with -peers, or with -bootstrap instead of running `kv init`", node.GetName())
}
