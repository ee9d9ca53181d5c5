package wire

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// Codec is gRPC's codec for protobuf, over Buffers.
type Codec struct{}

// Marshal implements encoding.CodecV2.
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("cannot encode a %T: it is not a protobuf message", v)
	}
	var err error
	var buffer *[]byte
	if fast, ok := v.(Message); ok {
		buffer = newBuffer(fast.SizeVT())
		_, err = fast.MarshalToSizedBufferVT(*buffer)
	} else {
		buffer = newBuffer(proto.Size(m))
		*buffer, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend((*buffer)[:0], m)
	}
	return mem.BufferSlice{mem.NewBuffer(buffer, Buffers)}, err
}

// newBuffer returns a buffer for mem.NewBuffer, which returns none to a pool that is small.
func newBuffer(size int) *[]byte {
	if mem.IsBelowBufferPoolingThreshold(size) {
		data := make([]byte, size)
		return &data
	}
	return Buffers.Get(size)
}

// Unmarshal implements encoding.CodecV2.
func (Codec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("cannot decode into a %T: it is not a protobuf message", v)
	}
	buffer := data.MaterializeToBuffer(Buffers)
	defer buffer.Free()
	fast, ok := m.(Message)
	if !ok {
		return proto.Unmarshal(buffer.ReadOnlyData(), m)
	}
	if err := CheckDepth(buffer.ReadOnlyData(), fast); err != nil {
		return err
	}
	proto.Reset(m)
	return fast.UnmarshalVT(buffer.ReadOnlyData()) // it copies, so a value that is kept does not keep its whole page
}

// Name implements encoding.CodecV2.
func (Codec) Name() string { return "proto" }

// ServerCodec is Codec for a server. Requests share the memory of what was received, which is
// copied once: their values are copied next when they are written into the log.
type ServerCodec struct{ Codec }

// Unmarshal implements encoding.CodecV2.
func (c ServerCodec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return c.Codec.Unmarshal(data, v)
	}
	received := data.Materialize()
	if len(received) > 2*MaxElements { // an element takes at least two bytes
		if err := countElements(received, m.ProtoReflect().Descriptor(), 0, new(MaxElements)); err != nil {
			return err
		}
	}
	if fast, ok := m.(Message); ok {
		proto.Reset(m)
		return Unmarshal(received, fast)
	}
	if err := checkDepth(received, m.ProtoReflect().Descriptor(), maxDepth); err != nil { // the library's error has no type
		return err
	}
	return proto.Unmarshal(received, m)
}
