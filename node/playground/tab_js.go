package playground

import (
	"context"
	"net/netip"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node"
	"kv/node/playground/memnet"
)

// The disks of a tab are in memory, so its nodes keep shorter logs than others do.
const (
	tabSnapshotBytes   = 4 << 20
	tabTrailingEntries = 4096
)

// OpenInTab opens a temporary playground in a browser tab, and returns the option with which a client reaches it.
//
// The nodes are connected by memnet. Go's own network for js/wasm does not report ECONNREFUSED, which is how the
// followers learn that a leader has exited.
func OpenInTab(ctx context.Context) (*Cluster, grpc.DialOption, error) {
	host := memnet.New().Host(netip.MustParseAddr(node.DefaultHost))
	cluster, err := Open(ctx, Config{Tune: func(c *node.Config) {
		c.Network, c.SnapshotBytes, c.TrailingEntries = host, tabSnapshotBytes, tabTrailingEntries
	}})
	option := struct {
		grpc.EmptyDialOption
		dial.Network
	}{Network: host}
	return cluster, option, err
}
