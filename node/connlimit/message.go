package connlimit

import (
	"sync"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"kv/proto/kverr"
)

// prefixBytes is what gRPC puts before each message.
const prefixBytes = 5

// incoming is a message with its size.
type incoming struct {
	message any
	bytes   int
	err     error // of decoding it; gRPC would end the call with the code Internal
}

// outgoing is a message with its reservation.
type outgoing struct {
	message  any
	reserved *reservation
}

// messageCodec encodes and decodes the message of an incoming or outgoing.
type messageCodec struct {
	encoding.CodecV2
	// decoding has an element for each large message that is being decoded. A dense one takes a hundred times its
	// size, before anything can refuse it.
	decoding chan struct{}
}

// largeRequestBytes is the size from which messages take turns to be decoded.
const largeRequestBytes = 32 << 10

// Unmarshal implements encoding.CodecV2.
func (c messageCodec) Unmarshal(data mem.BufferSlice, v any) error {
	if data.Len() >= largeRequestBytes {
		c.decoding <- struct{}{}
		defer func() { <-c.decoding }()
	}
	in, ok := v.(*incoming)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	in.bytes += prefixBytes + data.Len()
	if err := c.CodecV2.Unmarshal(data, in.message); err != nil {
		in.err = kverr.ErrInvalid.Withf("cannot decode the request").WithCause(err)
	}
	return nil
}

// Marshal implements encoding.CodecV2.
func (c messageCodec) Marshal(v any) (data mem.BufferSlice, err error) {
	out, ok := v.(*outgoing)
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	if len(out.reserved.values) == 0 {
		data, err = c.CodecV2.Marshal(out.message)
	} else {
		data, err = encodeShared(out.message.(proto.Message), int(out.reserved.own))
	}
	switch {
	case err != nil:
		out.reserved.release()
		return nil, err
	case len(out.reserved.values) == 0:
		return mem.BufferSlice{track(data, out.reserved)}, nil
	}
	// gRPC frees the buffers in their order, so it is enough to track the last byte.
	last := data[len(data)-1].ReadOnlyData()
	data[len(data)-1] = mem.SliceBuffer(last[:len(last)-1])
	return append(data, track(mem.BufferSlice{mem.SliceBuffer(last[len(last)-1:])}, out.reserved)), nil
}

// smallBytes is above the size of the buffers that gRPC does not free.
const smallBytes = 2 << 10

// tracked is an encoded message that gRPC has not sent yet. gRPC takes it for the pool that the
// buffer came from, and returns the buffer when the message is sent or its call has ended.
type tracked struct {
	data     []byte
	encoded  mem.Buffer // holds data, unless that is a copy in small
	small    [smallBytes]byte
	reserved *reservation
}

var trackers = sync.Pool{New: func() any { return new(tracked) }}

func track(data mem.BufferSlice, r *reservation) mem.Buffer {
	t := trackers.Get().(*tracked)
	t.reserved = r
	if n := data.Len(); n < smallBytes {
		data.CopyTo(t.small[:n])
		t.data = t.small[:n]
	} else {
		t.encoded = data.MaterializeToBuffer(mem.DefaultBufferPool())
		t.data = t.encoded.ReadOnlyData()
	}
	data.Free()
	return mem.NewBuffer(&t.data, t)
}

// Get implements mem.BufferPool. gRPC does not call it.
func (t *tracked) Get(length int) *[]byte { return mem.DefaultBufferPool().Get(length) }

// Put implements mem.BufferPool.
func (t *tracked) Put(*[]byte) {
	t.reserved.release()
	if t.encoded != nil {
		t.encoded.Free()
	}
	t.data, t.encoded, t.reserved = nil, nil, nil
	trackers.Put(t)
}
