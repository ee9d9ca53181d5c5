package fsm

import (
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/wire"
)

func txnOp(req *kvv1.TxnRequest) *kvv1.RequestOp {
	return &kvv1.RequestOp{Request: &kvv1.RequestOp_Txn{Txn: req}}
}

// deepTxn encodes about 8 MB of nested transactions, within the fields of outer messages.
func deepTxn(outer ...uint64) (data []byte) {
	for _, field := range slices.Backward(append(outer, slices.Repeat([]uint64{2, 5}, 800_000)...)) {
		size := len(data)
		data = protowire.AppendVarint(protowire.AppendVarint(data, field<<3|uint64(protowire.BytesType)), uint64(size))
		slices.Reverse(data[size:])
	}
	slices.Reverse(data)
	return data
}

func TestDeepNestingIsNotDecoded(t *testing.T) {
	testsched.Slow(t)
	decode := func(data []byte, m any) error {
		return wire.ServerCodec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, m)
	}
	_, inLog := decodeBatch(deepTxn(1, 3))
	for what, err := range map[string]error{
		"unary": decode(deepTxn(), new(kvv1.TxnRequest)), "stream": decode(deepTxn(2, 6), new(kvv1.StreamRequest)), "log": inLog,
	} {
		if !errors.Is(err, wire.ErrTooDeep) {
			t.Errorf("%s: %v", what, err)
		}
	}
	// The generated code cuts a field number to 32 bits.
	if decode(deepTxn(1<<32|2, 5), new(kvv1.TxnRequest)) == nil {
		t.Error("an overlong field number hides the depth")
	}
}

// An entry that cannot be decoded would stop every member.
func TestDeepNestingIsNotAppended(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	req := new(kvv1.TxnRequest)
	for depth := range 600 {
		data, err := AppendCommand(nil, txnCommand(req))
		if depth <= 128 && err != nil {
			t.Fatalf("depth %d is refused: %v", depth, err)
		}
		if _, err := decodeBatch(data); err != nil {
			t.Fatalf("depth %d: %v", depth, err)
		}
		req = &kvv1.TxnRequest{Success: []*kvv1.RequestOp{txnOp(req)}}
	}
}
