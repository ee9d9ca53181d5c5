package kvv1

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// CheckKnown returns an error if a message, or a message in it, has a field or an enum value
// that this program does not know, or a string that is not UTF-8. A newer program may have
// meant anything by such a field, so a command that has one must not be executed without it.
func CheckKnown(m proto.Message) error {
	if c, ok := m.(*Command); ok && len(c.unknownFields) == 0 && (c.GetPut().isKnown() || c.GetTxn().isKnown()) {
		return nil
	}
	return checkKnown(m.ProtoReflect())
}

// The methods isKnown recognize the most frequent commands; false leaves the answer to reflection.
// Without them, BenchmarkKubernetesWrite in node/server takes more than twice as long.

func (p *PutRequest) isKnown() bool {
	return p != nil && len(p.unknownFields) == 0 && p.RequestId.isKnown()
}

func (id *RequestID) isKnown() bool { return id == nil || len(id.unknownFields) == 0 }

func (t *TxnRequest) isKnown() bool {
	return t != nil && len(t.unknownFields) == 0 && t.RequestId.isKnown() && allKnown(t.Compare) && allKnown(t.Success) && allKnown(t.Failure)
}

func (c *Compare) isKnown() bool {
	return c != nil && len(c.unknownFields) == 0 && c.Range.isKnown() &&
		Compare_Field_name[int32(c.Field)] != "" && Compare_Relation_name[int32(c.Relation)] != ""
}

func (r *Range) isKnown() bool { return r == nil || len(r.unknownFields) == 0 }

func (d *DeleteRequest) isKnown() bool {
	return d != nil && len(d.unknownFields) == 0 && d.Range.isKnown() && d.RequestId.isKnown()
}

func (g *GetRequest) isKnown() bool {
	return g != nil && len(g.unknownFields) == 0 && g.Consistency == 0
}

func (op *RequestOp) isKnown() bool {
	return (op.GetPut().isKnown() || op.GetDelete().isKnown() || op.GetGet().isKnown()) && len(op.unknownFields) == 0
}

func allKnown[M interface{ isKnown() bool }](list []M) bool {
	return !slices.ContainsFunc(list, func(m M) bool { return !m.isKnown() })
}

func checkKnown(m protoreflect.Message) (err error) {
	if len(m.GetUnknown()) > 0 {
		return fmt.Errorf("unknown field in %s", m.Descriptor().Name())
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if !f.IsList() {
			err = checkKnownValue(f, v)
			return err == nil
		}
		for i := 0; i < v.List().Len() && err == nil; i++ {
			err = checkKnownValue(f, v.List().Get(i))
		}
		return err == nil
	})
	return err
}

func checkKnownValue(f protoreflect.FieldDescriptor, v protoreflect.Value) error {
	switch {
	case f.Message() != nil:
		return checkKnown(v.Message())
	case f.Enum() != nil && f.Enum().Values().ByNumber(v.Enum()) == nil:
		return fmt.Errorf("unknown value %d of %s", v.Enum(), f.FullName())
	case f.Kind() == protoreflect.StringKind && !utf8.ValidString(v.String()):
		return fmt.Errorf("%s is not valid UTF-8", f.FullName())
	}
	return nil
}
