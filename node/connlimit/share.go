package connlimit

import (
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// An encoded message does not copy its large values: it is a list of buffers, some of which are the values in the
// store. So a value is in memory once, however many watchers and readers wait for it.

const (
	// minSharedBytes is the size from which a value is not copied.
	minSharedBytes = 8 << 10
	// maxSharedDepth reaches the keys in the answer to a transaction on a stream. The size of a message is computed
	// again at each level.
	maxSharedDepth = 6
)

// sharedValues returns the values that encodeShared does not copy from a message of a size.
func sharedValues(m any, size int) [][]byte {
	message, ok := m.(proto.Message)
	if !ok || size < minSharedBytes {
		return nil
	}
	var s splitter
	s.message(message.ProtoReflect(), size, 0)
	return s.values
}

// encodeShared encodes a message. own is the expected size without its shared values.
func encodeShared(m proto.Message, own int) (mem.BufferSlice, error) {
	s := splitter{encode: true, own: make([]byte, 0, own)}
	s.message(m.ProtoReflect(), messageSize(m), 0)
	parts, start := make(mem.BufferSlice, 0, 2*len(s.values)+1), 0
	for i, v := range s.values {
		parts = append(parts, mem.SliceBuffer(s.own[start:s.offsets[i]]), mem.SliceBuffer(v))
		start = s.offsets[i]
	}
	if start < len(s.own) {
		parts = append(parts, mem.SliceBuffer(s.own[start:]))
	}
	return parts, s.err
}

// splitter finds the large values of a message, and may encode the rest.
type splitter struct {
	encode  bool
	own     []byte   // the encoding without the values
	values  [][]byte // in their order
	offsets []int    // where in own each value belongs
	err     error
}

func (s *splitter) message(m protoreflect.Message, size, depth int) {
	if size < minSharedBytes || depth == maxSharedDepth {
		s.copy(m)
		return
	}
	rest := m.New() // the fields that are copied; protobuf allows any order
	rest.SetUnknown(m.GetUnknown())
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.IsMap() || f.Kind() != protoreflect.MessageKind && f.Kind() != protoreflect.BytesKind:
			rest.Set(f, v)
		case !f.IsList():
			s.field(f, v, depth)
		case size/v.List().Len() < minSharedBytes/4: // a long list of small elements is not worth searching
			rest.Set(f, v)
		default:
			for i := range v.List().Len() {
				s.field(f, v.List().Get(i), depth)
			}
		}
		return true
	})
	s.copy(rest)
}

// field adds a message or bytes.
func (s *splitter) field(f protoreflect.FieldDescriptor, v protoreflect.Value, depth int) {
	if f.Kind() == protoreflect.MessageKind {
		size := messageSize(v.Message().Interface())
		s.begin(f, size)
		s.message(v.Message(), size, depth+1)
		return
	}
	value := v.Bytes()
	s.begin(f, len(value))
	if len(value) >= minSharedBytes {
		s.values, s.offsets = append(s.values, value), append(s.offsets, len(s.own))
	} else if s.encode {
		s.own = append(s.own, value...)
	}
}

func (s *splitter) begin(f protoreflect.FieldDescriptor, size int) {
	if s.encode {
		s.own = protowire.AppendVarint(protowire.AppendTag(s.own, f.Number(), protowire.BytesType), uint64(size))
	}
}

func (s *splitter) copy(m protoreflect.Message) {
	if s.encode && s.err == nil {
		s.own, s.err = proto.MarshalOptions{}.MarshalAppend(s.own, m.Interface())
	}
}
