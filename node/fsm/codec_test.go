package fsm

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
)

// fill gives a message any fields: of a oneof always one, and of the rest some.
func fill(t *rapid.T, m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.ContainingOneof() != nil || !rapid.Bool().Draw(t, string(f.Name())) {
			continue
		}
		if !f.IsList() {
			m.Set(f, anyField(t, f, m.NewField(f)))
			continue
		}
		list := m.Mutable(f).List()
		for range rapid.IntRange(0, 3).Draw(t, "length") {
			list.Append(anyField(t, f, list.NewElement()))
		}
	}
	for i := range m.Descriptor().Oneofs().Len() {
		one := m.Descriptor().Oneofs().Get(i).Fields()
		f := one.Get(rapid.IntRange(0, one.Len()-1).Draw(t, "kind"))
		m.Set(f, anyField(t, f, m.NewField(f)))
	}
}

// anyField is a value of a field; empty is one of its type.
func anyField(t *rapid.T, f protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
	number := rapid.OneOf(rapid.Uint64(), rapid.SampledFrom([]uint64{0, 1, 127, 128, math.MaxUint32, math.MaxUint64}))
	switch f.Kind() {
	case protoreflect.MessageKind:
		fill(t, empty.Message())
		return empty
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "bytes"))
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(rapid.String().Draw(t, "string"))
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(rapid.Bool().Draw(t, "bool"))
	case protoreflect.EnumKind:
		n := rapid.IntRange(0, f.Enum().Values().Len()-1).Draw(t, "enum")
		return protoreflect.ValueOfEnum(f.Enum().Values().Get(n).Number())
	case protoreflect.Int64Kind:
		return protoreflect.ValueOfInt64(int64(number.Draw(t, "number")))
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOfUint32(uint32(number.Draw(t, "number")))
	default:
		return protoreflect.ValueOfUint64(number.Draw(t, "number"))
	}
}

func anyCommand(t *rapid.T) *kvv1.Command {
	c := new(kvv1.Command)
	fill(t, c.ProtoReflect())
	if set := c.GetSetCluster(); set != nil {
		set.Version %= kvv1.ProtocolVersion + 1
	}
	return c
}

// Commands that are appended one by one are what protobuf reads as one batch, and what it writes
// is decoded to the same commands.
func TestBatchesAreProtobuf(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		batch := &kvv1.Batch{Commands: rapid.SliceOfN(rapid.Custom(anyCommand), 0, 8).Draw(t, "commands")}
		var data []byte
		for _, c := range batch.GetCommands() {
			data = append(data, must(c)...)
		}
		read := new(kvv1.Batch)
		if err := proto.Unmarshal(data, read); err != nil || !proto.Equal(read, batch) {
			t.Fatalf("protobuf reads %v, error %v, want %v", read, err, batch)
		}
		written, err := proto.Marshal(batch)
		if err != nil {
			t.Fatal(err)
		}
		for _, data := range [][]byte{data, written} {
			commands, err := decodeBatch(data)
			if got := (&kvv1.Batch{Commands: commands}); err != nil || !proto.Equal(got, batch) {
				t.Fatalf("decoded %v, error %v, want %v", got, err, batch)
			}
		}
	})
}

// AppendCommand refuses a command that would stop every member.
func TestAppendCommandRefuses(t *testing.T) {
	t.Parallel()
	deep := setMember("n", "i", "", "")
	deep.GetSetMember().GetMember().ProtoReflect().SetUnknown([]byte("\x30\x01"))
	for name, c := range map[string]*kvv1.Command{
		"nil":           nil,
		"no operation":  {},
		"unknown field": deep,
		"not utf-8":     setCluster("\xff", ""),
	} {
		b, err := AppendCommand([]byte("before"), c)
		if err == nil || string(b) != "before" {
			t.Errorf("%s: %q, error %v", name, b, err)
		}
	}
}

// FuzzDecodeBatch compares the decoder with protobuf: it sees the same commands, and refuses what this
// program does not know. It may refuse an odd encoding that no program writes.
func FuzzDecodeBatch(f *testing.F) {
	f.Add([]byte{})
	f.Add(join(put("key", "value"), del("key"), put("", ""), del(""), must(termMarker())))
	f.Add(must(setMember("n1", "i1", "r1", "k1")))
	f.Add(must(removeMember("n1", "i1")))
	f.Add(must(setCluster("c1", "one")))
	f.Add([]byte("\x0a\x08\x0a\x06\x0a\x01a\x0a\x01b"))         // a key twice
	f.Add([]byte("\x0a\x0a\x0a\x03\x0a\x01a\x0a\x03\x12\x01b")) // a put in two parts
	f.Add([]byte("\x0a\x0a\x0a\x03\x0a\x01a\x12\x03\x0a\x01b")) // a put, then a delete
	f.Add([]byte("\x0a\x06\x0a\x04\x12\x02xx"))                 // no key
	f.Add([]byte("\x8a\x00\x05\x0a\x03\x0a\x01a"))              // a tag longer than need be
	f.Add([]byte("\x0a\x08\x12\x06\x0a\x01a\x42\x01x"))         // a delete with an unknown field
	f.Add([]byte("\x08\x01"))                                   // another wire type
	f.Add([]byte("\x0a\x07\x0a\x05\x0a\x01a\x20\x02"))          // a true that is 2
	f.Add([]byte("\x0a\x06\x1a\x04\x0a\x02\x10\x09"))           // a comparison of field 9
	for _, c := range goldenCommands() {
		f.Add(must(c))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		commands, err := decodeBatch(bytes.Clone(data))
		batch := new(kvv1.Batch)
		protoErr := proto.Unmarshal(data, batch)
		if got := (&kvv1.Batch{Commands: commands}); err == nil && protoErr == nil && (!understood(batch) || !proto.Equal(got, batch)) {
			t.Fatalf("decoded %v, protobuf %v, understood %t", got, batch, understood(batch))
		}
		if protoErr == nil && understood(batch) {
			usual, err := proto.Marshal(batch)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := decodeBatch(usual); err != nil {
				t.Fatalf("%v: %v", batch, err)
			}
		}
		if err != nil && !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrUnknownCommand) {
			t.Fatalf("unexpected error: %v", err)
		}
		New(Options{}).Apply(entry(1, data))
	})
}

// understood is checkCommand, written another way: a batch loses nothing when its
// unknown fields are dropped, each command has an operation, and all enums names.
func understood(b *kvv1.Batch) bool {
	all, err := proto.Marshal(b)
	if err != nil {
		return false
	}
	known := new(kvv1.Batch)
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(all, known); err != nil {
		return false
	}
	named := true
	protorange.Range(b.ProtoReflect(), func(p protopath.Values) error {
		last := p.Index(-1)
		if last.Step.Kind() == protopath.FieldAccessStep {
			f := last.Step.FieldDescriptor()
			if f.Enum() != nil && f.Enum().Values().ByNumber(last.Value.Enum()) == nil {
				named = false
			}
		}
		return nil
	})
	return named && proto.Equal(known, b) && !slices.ContainsFunc(b.GetCommands(), func(c *kvv1.Command) bool {
		return c.GetOp() == nil
	})
}

// CheckKnown has shortcuts, which must not miss any part of a command.
func TestUnknownIsFoundEverywhere(t *testing.T) {
	t.Parallel()
	short := inSession(txnCommand(&kvv1.TxnRequest{
		Compare: []*kvv1.Compare{{Field: 1, Relation: 1}}, Success: []*kvv1.RequestOp{putOp("k", "")}, Failure: []*kvv1.RequestOp{getOp("k")},
	}), 1)
	for _, c := range append(goldenCommands(), short) {
		_ = protorange.Range(c.ProtoReflect(), func(p protopath.Values) error {
			m, ok := p.Index(-1).Value.Interface().(protoreflect.Message)
			if !ok {
				return nil
			}
			if m.SetUnknown([]byte("\xf8\x07\x01")); checkCommand(c) == nil {
				t.Errorf("an unknown field in %v is accepted", p.Path)
			}
			m.SetUnknown(nil)
			for i := range m.Descriptor().Fields().Len() {
				if f := m.Descriptor().Fields().Get(i); f.Enum() != nil {
					old := m.Get(f)
					if m.Set(f, protoreflect.ValueOfEnum(99)); checkCommand(c) == nil {
						t.Errorf("an unknown %s is accepted", f.FullName())
					}
					m.Set(f, old)
				}
			}
			return nil
		})
	}
}
