package server

import (
	"context"
	"strconv"
	"strings"

	"google.golang.org/grpc/metadata"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

var errOldClient = kverr.ErrVersion.Withf("this client is from kv 0.4.0 or earlier, which the cluster does not serve: "+
	"use the kv binary of the members, or rebuild the program with their version of package client "+
	"(a generated gRPC client that gets this error must send the metadata %s: %d)",
	kvv1.ProtocolKey, kvv1.OldestClientProtocol)

// checkRelease refuses a call of package client from a release before 0.5.0, and counts it. On the Raft port, package
// transport checks the release of the caller.
func (g *Gate) checkRelease(ctx context.Context) error {
	if g.raftPort || !isOldClient(ctx) {
		return nil
	}
	g.Counts.fail(errOldClient)
	return errOldClient
}

// isOldClient reports whether a call is from package client of a release before 0.5.0. The first release has the same
// routes but other field numbers, so its requests would be misread: a put in a transaction would lose its lease.
//
// Package client sends its protocol since 0.3.0. Before that it differs from a generated client in only one thing: it
// makes grpc-go name the codec in the content type. Generated Go stubs and grpcurl leave the codec out, and other
// libraries have another user agent.
func isOldClient(ctx context.Context) bool {
	if protocol := incoming(ctx, kvv1.ProtocolKey); protocol != "" {
		version, err := strconv.Atoi(protocol)
		return err == nil && version < kvv1.OldestClientProtocol
	}
	return incoming(ctx, "content-type") == "application/grpc+proto" &&
		strings.HasPrefix(incoming(ctx, "user-agent"), "grpc-go/")
}

// incoming returns a value of a call's metadata, "" for none.
func incoming(ctx context.Context, key string) string {
	if values := metadata.ValueFromIncomingContext(ctx, key); len(values) > 0 {
		return values[0]
	}
	return ""
}
