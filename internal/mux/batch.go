package mux

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/wire"
)

// maxBatchBytes closes a batch. A larger request is sent as a unary call.
const maxBatchBytes = 1 << 20

// batch is the calls of one StreamRequest. The goroutine of a call encodes it, so the caller
// may change the request after Do has returned.
type batch struct {
	cluster  string
	data     []byte  // the calls as fields of the message
	calls    []*Call // those in data, in order; nil once the batch was sent
	elements int     // at least as many as data has; see wire.MaxElements

	sent     time.Time
	answered bool // one of its calls
}

// callsField is the number of StreamRequest.calls.
const callsField = 2

// add encodes a call.
func (b *batch) add(c *Call, timeout time.Duration) {
	c.message.TimeoutMs = uint64((timeout + time.Millisecond - 1) / time.Millisecond)
	c.batch, c.offset = b, len(b.data)
	b.data, b.calls = wire.AppendField(b.data, callsField, &c.message), append(b.calls, c)
	c.size = len(b.data) - c.offset
	b.elements += 4 // the call, its request, its ID and a range
	if c.message.GetTxn() != nil {
		b.elements += c.size / 2
	}
}

// Len returns the size of the encoded calls, for interceptors.
func (b *batch) Len() int { return len(b.data) }

// full reports whether the next call needs another batch.
func (b *batch) full() bool { return len(b.data) >= maxBatchBytes || b.elements >= wire.MaxElements/2 }

// remove removes a call.
func (b *batch) remove(c *Call) {
	i := slices.Index(b.calls, c)
	b.data = slices.Delete(b.data, c.offset, c.offset+c.size)
	b.calls = slices.Delete(b.calls, i, i+1)
	for _, later := range b.calls[i:] {
		later.offset -= c.size
	}
}

// cancel adds the cancellation of a call.
func (b *batch) cancel(id uint64) {
	b.data = wire.AppendField(b.data, callsField, &kvv1.Call{Id: id, Request: &kvv1.Call_Cancel{Cancel: true}})
}

// buffers has the data of batches. gRPC returns it when it was sent.
var buffers bufferPool

type bufferPool struct{ pool sync.Pool }

// Get implements mem.BufferPool. The buffer is empty, whatever length is asked for.
func (p *bufferPool) Get(int) *[]byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return b
	}
	return new(make([]byte, 0, 4096))
}

// Put implements mem.BufferPool.
func (p *bufferPool) Put(b *[]byte) {
	*b = (*b)[:0]
	p.pool.Put(b)
}

// answers is a StreamResponse. It is used for one message after the other.
type answers struct {
	buffer mem.Buffer // all share its memory
	header *kvv1.Header
	all    []wire.Answer
}

// Len returns the size of the encoded answers, for interceptors.
func (a *answers) Len() int { return a.buffer.Len() }

// codec encodes a *batch and decodes *answers.
type codec struct{ wire.Codec }

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	b, ok := v.(*batch)
	if !ok {
		return nil, fmt.Errorf("cannot encode a %T as a stream message", v)
	}
	data := mem.BufferSlice{mem.NewBuffer(&b.data, &buffers)}
	if b.cluster == "" {
		return data, nil
	}
	rest, err := c.Codec.Marshal(&kvv1.StreamRequest{ClusterId: b.cluster})
	return append(data, rest...), err
}

// Unmarshal implements encoding.CodecV2.
func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	a, ok := v.(*answers)
	if !ok {
		return fmt.Errorf("cannot decode a stream message into a %T", v)
	}
	buffer := data.MaterializeToBuffer(wire.Buffers)
	all, header, err := wire.AppendAnswers(a.all[:0], buffer.ReadOnlyData())
	if err == nil {
		a.buffer, a.all, a.header = buffer, all, new(kvv1.Header)
		err = proto.Unmarshal(header, a.header)
	}
	if err != nil {
		buffer.Free()
	}
	return err
}
