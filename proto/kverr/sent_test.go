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

// gRPC has the same error for a request that is too large for the server, and an answer that is too large for us.
func TestRequestWithATooLargeAnswerWasSent(t *testing.T) {
	t.Parallel()
	end := &stats.End{Error: status.Error(codes.ResourceExhausted, "grpc: received message larger than max (9 vs. 8)")}
	for when, events := range map[string][]stats.RPCStats{
		"before the trailer": {new(stats.OutPayload), new(stats.InHeader), end},
		"after the trailer":  {new(stats.OutPayload), new(stats.InHeader), new(stats.InTrailer), end},
	} {
		ctx, mark := kverr.WithSentMark(t.Context())
		for _, event := range events {
			kverr.SentHandler{}.HandleRPC(ctx, event)
		}
		if !mark.Sent() {
			t.Errorf("a request that was answered counts as not sent if the call ends %s", when)
		}
	}
}
