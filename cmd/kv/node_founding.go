package main

import (
	"context"
	"time"

	"kv/node"
	"kv/proto/kverr"
)

// completeFounding waits for the first writes of a node that has created its cluster. In a secured cluster, it then
// creates the first user. The result is false if ctx or the node ends before those writes.
func (n *nodeFlags) completeFounding(ctx context.Context, founder *node.Node) bool {
	err := awaitFirstWrites(ctx, founder)
	isWritten, isSecured := err == nil, founder.CredentialsFile() != ""
	if isSecured && isWritten {
		err = n.welcome(ctx, founder)
	}
	if isSecured && err != nil { // a restart does not create the user
		n.cfg.Logger.Warn("cannot create the first user: run kv user add with -credentials",
			"credentials", founder.CredentialsFile(), "error", err)
	}
	return isWritten
}

// awaitFirstWrites waits until a founder has applied the cluster version, and then its own row of the member table.
// The leader's address comes from that row.
func awaitFirstWrites(ctx context.Context, founder *node.Node) error {
	for founder.Stats().Status.GetHeader().GetLeader().GetAddress() == "" {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-founder.Done():
			return kverr.ErrStopping
		case <-time.After(5 * time.Millisecond):
		}
	}
	return nil
}
