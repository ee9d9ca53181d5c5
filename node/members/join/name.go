package join

import (
	"context"
	"net"

	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// namesakeError is ErrNameTaken for a node that may join under another name. `kv node` does so by itself.
type namesakeError struct {
	error
	otherName string
}

func (e namesakeError) Unwrap() error { return e.error }

// OtherName returns the name with which the node should be opened again.
func (e namesakeError) OtherName() string { return e.otherName }

// nameTaken offers r.OtherName if the member that has this node's name is on another host, and answers. Otherwise this
// node may be that member without its data, and under a second name it would leave a dead voter in the cluster.
// addr is the client address of any member.
func (r Request) nameTaken(ctx context.Context, refusal *kverr.Error, addr string, leader *kvv1.Member) error {
	if r.OtherName == "" {
		return refusal
	}
	// The list from before the refusal lacks a namesake that has joined at the same time as this node.
	members, err := portcheck.Members(ctx, r.TCP, addr, nil)
	if err != nil {
		return err
	}
	namesake := named(rowsOf(members), r.Self.GetName())
	ownHost, _, _ := net.SplitHostPort(r.Self.GetKvAddress())
	host, _, _ := net.SplitHostPort(namesake.GetKvAddress())
	if namesake == nil || host == ownHost {
		return refusal
	}
	if namesake.GetIncarnation() != leader.GetIncarnation() { // the leader has just answered
		status, _ := portcheck.Status(ctx, r.TCP, namesake.GetKvAddress(), nil)
		if status.GetSelf().GetIncarnation() != namesake.GetIncarnation() {
			return refusal
		}
	}
	return namesakeError{refusal.WithAdvice("Start the new node with -node-id " + r.OtherName + "."), r.OtherName}
}
