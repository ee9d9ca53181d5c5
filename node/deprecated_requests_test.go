package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"kv/node/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// fields encodes a message from pairs of a field number and its value: an int or a string.
func fields(pairs ...any) string {
	var b []byte
	for pair := range slices.Chunk(pairs, 2) {
		switch num := protowire.Number(pair[0].(int)); value := pair[1].(type) {
		case int:
			b = protowire.AppendVarint(protowire.AppendTag(b, num, protowire.VarintType), uint64(value))
		case string:
			b = protowire.AppendString(protowire.AppendTag(b, num, protowire.BytesType), value)
		}
	}
	return string(b)
}

// rawCall sends one encoded request to a method of KV, and returns the first response with all its fields unknown.
func rawCall(ctx context.Context, conn *grpc.ClientConn, method, request string, opts ...grpc.CallOption) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/kv.v1.KV/"+method, opts...)
	if err != nil {
		return nil, err
	}
	var req, resp emptypb.Empty
	req.ProtoReflect().SetUnknown([]byte(request))
	if err := s.SendMsg(&req); err != nil && err != io.EOF {
		return nil, err
	}
	if err := s.RecvMsg(&resp); err != nil {
		return nil, kverr.FromStatus(err)
	}
	return resp.ProtoReflect().GetUnknown(), nil
}

// goClient makes a call look like one of package client.
var goClient = grpc.ForceCodecV2(wire.Codec{})

// describePage returns the keys of a ListResponse, and those of its fields 4 and 5 that are not zero. The releases
// differ in which of them is the count.
func describePage(t *testing.T, page []byte) string {
	t.Helper()
	var words []string
	for len(page) > 0 {
		num, typ, n := protowire.ConsumeField(page)
		value, _ := protowire.ConsumeBytes(page[1:])
		switch count, _ := protowire.ConsumeVarint(page[1:]); {
		case num == 2:
			var kv kvv1.KeyValue
			if err := proto.Unmarshal(value, &kv); err != nil {
				t.Fatal(err)
			}
			words = append(words, string(kv.GetKey()))
		case num > 3 && typ == protowire.BytesType:
			words = append(words, fmt.Sprintf("%d=freshness", num))
		case num > 3 && count > 0:
			words = append(words, fmt.Sprintf("%d=%d", num, count))
		}
		page = page[n:]
	}
	return strings.Join(words, " ")
}

func TestRequestsOfE01555d(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	c := newCluster(ctx, t, keepLeader)
	follower := c.Node(otherThan(c, c.Leader()))
	conn, err := grpc.NewClient(follower.KVAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	put := func(t *testing.T, keys ...string) (revision int) {
		for _, key := range keys {
			resp, err := api(t, follower).Put(ctx, &kvv1.PutRequest{Key: []byte(key)})
			if err != nil {
				t.Fatal(err)
			}
			revision = int(resp.GetHeader().GetRevision())
		}
		return revision
	}
	put(t, "a/2", "a/1", "b", "\n\x01a", "(x", "\xff\xff")

	t.Run("list", func(t *testing.T) {
		all := "\n\x01a (x a/1 a/2 b \xff\xff"
		for _, test := range []struct {
			name, request string
			fromClient    bool
			want          string
		}{
			{"old: all", fields(4, 1, 9, 1), true, all},
			{"old: prefix", fields(1, "a/", 4, 1, 9, 1), true, "a/1 a/2"},
			{"old: only a prefix", fields(1, "a/"), false, "a/1 a/2"},
			{"old: prefix without an end", fields(1, "\xff"), false, "\xff\xff"},
			{"old: prefix that is a message", fields(1, "(x"), false, "(x"},
			{"old: prefix that is a range", fields(1, "\n\x01a", 4, 1, 9, 1), true, "\n\x01a"},
			{"old: range, reversed, limited", fields(2, 2, 5, fields(1, "a", 2, "c"), 6, 1), false, "b a/2"},
			{"old: count", fields(4, 1, 7, 1, 9, 1), true, "5=6"},
			{"old: reversed count", fields(4, 1, 6, 1, 7, 1, 9, 1), true, "5=6"},
			{"old: stale", fields(1, "b", 4, 2, 9, 1), true, "b 4=freshness"},
			{"old: sorted", fields(1, "a/", 4, 1, 9, 2), true, "a/2 a/1"},
			{"old: at a revision", fields(4, 1, 8, 2, 9, 1), true, "a/2"},
			{"grpcurl: nothing", "", false, all},
			{"grpcurl: count_only", fields(4, 1), false, "4=6"},
			{"grpcurl: count_only and count", fields(4, 1, 9, 1), false, "4=6"},
			{"grpcurl: range, reversed, stale", fields(1, fields(1, "a", 2, "b"), 5, 1, 7, 2), false, "a/2 a/1 5=freshness"},
			{"b749f9c: count_only and count", fields(1, "", 4, 1, 6, 1, 7, 1, 9, 1), true, "4=6"},
		} {
			var opts []grpc.CallOption
			if test.fromClient {
				opts = append(opts, goClient)
			}
			page, err := rawCall(ctx, conn, "List", test.request, opts...)
			if got := describePage(t, page); err != nil || got != test.want {
				t.Errorf("%s: got %q, %v, want %q", test.name, got, err, test.want)
			}
		}
		if _, err := rawCall(ctx, conn, "List", fields(1, "a/", 5, "")); !errors.Is(err, kverr.ErrInvalid) {
			t.Errorf("a prefix and a range: %v", err)
		}
	})

	// call makes a Delete or a Txn, as a unary call or on a stream.
	call := func(streamed bool, method, request string, resp proto.Message, opts ...grpc.CallOption) error {
		if !streamed {
			data, err := rawCall(ctx, conn, method, request, opts...)
			return errors.Join(err, proto.Unmarshal(data, resp))
		}
		data, err := rawCall(ctx, conn, "Stream", fields(2, fields(1, 1, map[string]int{"Delete": 5, "Txn": 6}[method], request)), opts...)
		var answers kvv1.StreamResponse
		if err := errors.Join(err, proto.Unmarshal(data, &answers)); err != nil {
			return fmt.Errorf("the stream failed: %v", err)
		}
		switch a := answers.GetAnswers()[0]; {
		case a.GetFailure() != nil:
			return kverr.FromFailure(a.GetFailure())
		case method == "Delete":
			proto.Merge(resp, a.GetDelete())
		}
		return nil
	}
	for _, streamed := range []bool{false, true} {
		t.Run(fmt.Sprint("delete, streamed=", streamed), func(t *testing.T) {
			revision := put(t, "d/1", "d/2", "d/3")
			var resp kvv1.DeleteResponse
			for _, condition := range []int{0, revision - 1} {
				if err := call(streamed, "Delete", fields(1, "d/3", 2, condition), &resp); !errors.Is(err, kverr.ErrConflict) {
					t.Errorf("if revision %d: %v", condition, err)
				}
			}
			if err := call(streamed, "Delete", fields(1, "d/3", 2, revision, 3, 1), &resp); err != nil || string(resp.GetPrev().GetKey()) != "d/3" {
				t.Errorf("the right revision, and prev: %v, %v", &resp, err)
			}
			resp.Reset()
			if err := call(streamed, "Delete", fields(4, fields(1, "d/", 2, "d0")), &resp); err != nil || resp.GetDeleted() != 2 {
				t.Errorf("a range: %v, %v", &resp, err)
			}
		})
		t.Run(fmt.Sprint("txn, streamed=", streamed), func(t *testing.T) {
			write, list := fields(1, fields(1, "t")), fields(4, fields(1, ""))
			for name, txn := range map[string]string{
				"put with a lease": fields(2, write, 3, fields(1, fields(1, "u", 4, 7))),
				"list":             fields(2, list),
				"put and list":     fields(2, write, 2, list),
			} {
				err := call(streamed, "Txn", txn, new(kvv1.TxnResponse), goClient)
				if !errors.Is(err, kverr.ErrInvalid) || !strings.Contains(err.Error(), "protocol 1") {
					t.Errorf("%s: %v", name, err)
				}
			}
			if got, err := api(t, follower).Get(ctx, &kvv1.GetRequest{Key: []byte("t")}); err != nil || got.GetKv() != nil {
				t.Errorf("a refused transaction has written: %v, %v", got, err)
			}
			if err := call(streamed, "Txn", fields(2, list), new(kvv1.TxnResponse)); err != nil {
				t.Errorf("a list of grpcurl: %v", err)
			}
			if err := call(streamed, "Txn", fields(2, fields(1, fields(1, "v", 4, 1))), new(kvv1.TxnResponse), goClient); err != nil {
				t.Errorf("a put with prev: %v", err)
			}
		})
	}
}
