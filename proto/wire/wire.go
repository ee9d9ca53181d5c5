// Package wire encodes and decodes the messages of proto/kv/v1 where there are many of them: for
// gRPC, for the log and for snapshots. The bytes are those of protobuf.
package wire

import (
	"errors"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Message is a message with generated code of its own for encoding and decoding, which takes
// about half the time of the protobuf library. proto/buf.gen.vtproto.yaml lists the files that
// have such messages.
type Message interface {
	proto.Message
	SizeVT() int
	MarshalToSizedBufferVT([]byte) (int, error)
	UnmarshalVT([]byte) error
	UnmarshalVTUnsafe([]byte) error
}

// AppendField appends m as a field of another message.
func AppendField(b []byte, num protowire.Number, m Message) []byte {
	size := m.SizeVT()
	b = protowire.AppendTag(b, num, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(size))
	b = slices.Grow(b, size)[:len(b)+size]
	_, _ = m.MarshalToSizedBufferVT(b[len(b)-size:]) // no generated code returns an error of its own
	return b
}

// maxDepth is how deep messages may be nested. The generated code has no limit: a few megabytes of nested
// transactions would overflow its stack, which ends the process.
const maxDepth = 1000

// ErrTooDeep is the error for messages that are nested too deeply.
var ErrTooDeep = errors.New("the message is nested too deeply")

// Unmarshal decodes untrusted data into m, which then shares its memory.
func Unmarshal(data []byte, m Message) error {
	if err := CheckDepth(data, m); err != nil {
		return err
	}
	return m.UnmarshalVTUnsafe(data)
}

// CheckDepth returns an error unless data can safely be decoded into a message of m's type.
func CheckDepth(data []byte, m Message) error {
	return checkDepth(data, m.ProtoReflect().Descriptor(), maxDepth)
}

func checkDepth(data []byte, message protoreflect.MessageDescriptor, left int) error {
	if left < 0 {
		return ErrTooDeep
	}
	for len(data) > 2*left { // a level takes at least two bytes
		num, typ, n := protowire.ConsumeField(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if typ == protowire.BytesType && n > 2*left {
			if field := message.Fields().ByNumber(num); field != nil && field.Message() != nil {
				if err := checkDepth(bodyOf(data), field.Message(), left-1); err != nil {
					return err
				}
			}
		}
		data = data[n:]
	}
	return nil
}

// MaxElements bounds the messages and list elements in a request. Two bytes can be decoded into hundreds, so the size of
// a request does not bound its memory.
const MaxElements = 1 << 17

// ErrTooManyElements is the error for a request above MaxElements.
var ErrTooManyElements = errors.New("the request has too many elements")

// countElements subtracts the elements in data from left.
func countElements(data []byte, message protoreflect.MessageDescriptor, depth int, left *int) error {
	if depth > maxDepth {
		return ErrTooDeep
	}
	for len(data) > 0 {
		num, typ, n := protowire.ConsumeField(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if typ == protowire.BytesType {
			if err := countField(data, message.Fields().ByNumber(num), depth, left); err != nil {
				return err
			}
		}
		data = data[n:]
	}
	return nil
}

// countField counts the field at the start of data; field is nil for an unknown one.
func countField(data []byte, field protoreflect.FieldDescriptor, depth int, left *int) error {
	if field == nil || field.Message() == nil && !field.IsList() {
		return nil
	}
	if *left--; *left < 0 {
		return ErrTooManyElements
	}
	if field.Message() == nil {
		return nil
	}
	return countElements(bodyOf(data), field.Message(), depth+1, left)
}

// bodyOf returns the bytes of the valid length-delimited field at the start of data.
func bodyOf(data []byte) []byte {
	_, _, tag := protowire.ConsumeTag(data)
	body, _ := protowire.ConsumeBytes(data[tag:])
	return body
}
