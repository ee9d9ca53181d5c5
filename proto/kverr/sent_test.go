package kverr_test

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"

	"kv/proto/kverr"
)

func TestOnlyARefusalForSizeIsNotSent(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"grpc: received message larger than max (9 vs. 8)":       false,
		"grpc: trying to send message larger than max (9 vs. 8)": true,
		"etcdserver: mvcc: database space exceeded":              true,
	} {
		ctx, mark := kverr.WithSentMark(t.Context())
		for _, s := range []stats.RPCStats{new(stats.OutPayload), new(stats.InTrailer), &stats.End{Error: status.Error(codes.ResourceExhausted, text)}} {
			kverr.SentHandler{}.HandleRPC(ctx, s)
		}
		if mark.Sent() != want {
			t.Errorf("%s: sent is %v", text, mark.Sent())
		}
	}
}
