package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"kv/node/bounds"
	"kv/node/connlimit"
)

// etcd's API has one response where kv's has pages, and its requests wait here between attempts. The gate sees neither,
// so this file counts their memory.

const (
	// numbersBytes is about what the revisions, tags and lengths of an encoded KeyValue take.
	numbersBytes = 24
	// leaseItemBytes is about the memory of a lease in a list, or of a key of a lease beside its contents.
	leaseItemBytes = 64
)

func errTooLarge(limit int, advice string) error {
	return status.Errorf(codes.ResourceExhausted, "kv: the response would exceed the maximum of %d MiB: %s", limit>>20, advice)
}

const rangeAdvice = "ask for fewer keys at a time, with a limit or a smaller range"

// callKey is the key of a unary call's original context, which lasts while the response waits to be sent.
type callKey struct{}

// collector counts a unary response while it grows.
type collector struct {
	call   context.Context
	advice string // for a response that is too large
	bytes  int
}

func newCollector(ctx context.Context, advice string) *collector {
	return &collector{call: ctx.Value(callKey{}).(context.Context), advice: advice}
}

// add counts a page, by its memory and its size as encoded. Errors: ErrOverloaded, and a status if the response is too
// large.
func (c *collector) add(memory, size int) error {
	c.bytes += memory + size
	if c.bytes > bounds.EtcdResponse {
		return errTooLarge(bounds.EtcdResponse, c.advice)
	}
	_, err := connlimit.Reserve(c.call, memory)
	return err
}

// memoryOf estimates the bytes that key-value pairs take. Their keys are copies, but their values point into the store.
func memoryOf(kvs ...*mvccpb.KeyValue) (bytes int) {
	for _, kv := range kvs {
		if kv != nil {
			bytes += bounds.KeyValue + len(kv.GetKey())
		}
	}
	return bytes
}

// sizeOf estimates the size of key-value pairs as encoded.
func sizeOf(kvs ...*mvccpb.KeyValue) (bytes int) {
	for _, kv := range kvs {
		if kv != nil {
			bytes += numbersBytes + len(kv.GetKey()) + len(kv.GetValue())
		}
	}
	return bytes
}

// resultBytes is memoryOf for the results of a transaction.
func resultBytes(r *pb.TxnResponse) (bytes int) {
	for _, op := range r.GetResponses() {
		bytes += bounds.KeyValue + resultBytes(op.GetResponseTxn())
		bytes += memoryOf(op.GetResponseRange().GetKvs()...) + memoryOf(op.GetResponseDeleteRange().GetPrevKvs()...)
	}
	return bytes
}

// holdResult counts a response that cannot be refused any more, until it is sent.
func holdResult(ctx context.Context, bytes int) {
	connlimit.Hold(ctx.Value(callKey{}).(context.Context), bytes)
}

// counted makes the latest request of a call count as memory of its connection.
func counted(ctx context.Context, decode func(any) error) func(any) error {
	release := func() {}
	return func(m any) error {
		release()
		if err := decode(m); err != nil {
			return err
		}
		txn, _ := m.(*pb.TxnRequest)
		release = connlimit.Hold(ctx, proto.Size(m.(proto.Message))+partsOf(txn)*bounds.EtcdPart)
		return nil
	}
}

// partsOf returns the number of conditions and operations of a transaction, with the nested ones.
func partsOf(r *pb.TxnRequest) int {
	parts := len(r.GetCompare())
	for _, ops := range [][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()} {
		for _, op := range ops {
			parts += 1 + partsOf(op.GetRequestTxn())
		}
	}
	return parts
}
