package replication

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
)

// deprecated fields are not sent.
var deprecated = []string{"Leader", "Candidate", "Peers"}

// fill sets every field below v, by reflection: a field that a later Raft adds is
// set too, and the round trip fails until convert.go knows it.
func fill(t *rapid.T, v reflect.Value, name string) {
	if v.Type() == reflect.TypeFor[time.Time]() {
		v.Set(reflect.ValueOf(time.Unix(0, rapid.Int64Min(1).Draw(t, name))))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint8:
		v.SetUint(uint64(rapid.Uint8Min(1).Draw(t, name)))
	case reflect.Uint64:
		v.SetUint(rapid.Uint64Min(1).Draw(t, name))
	case reflect.Int: // versions, which travel as uint32
		v.SetInt(int64(rapid.Int32Min(1).Draw(t, name)))
	case reflect.Int64:
		v.SetInt(rapid.Int64Min(1).Draw(t, name))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem(), name)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), rapid.IntRange(1, 4).Draw(t, name), 4))
		for i := range v.Len() {
			fill(t, v.Index(i), fmt.Sprintf("%s[%d]", name, i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if slices.Contains(deprecated, v.Type().Field(i).Name) {
				continue
			}
			fill(t, v.Field(i), name+"."+v.Type().Field(i).Name)
		}
	default:
		t.Fatalf("%s: a field of kind %v: teach the test and convert.go", name, v.Kind())
	}
}

// encodeAndDecode encodes m and decodes the result.
func encodeAndDecode[M proto.Message](t interface{ Fatalf(string, ...any) }, m M) M {
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatalf("marshal: %v", err)
	}
	out := m.ProtoReflect().New().Interface()
	if err := proto.Unmarshal(b, out); err != nil {
		t.Fatalf("unmarshal: %v", err)
	}
	return out.(M)
}

func roundTrip[S any, M proto.Message](t *testing.T, to func(*S) M, from func(M) *S) {
	t.Run(reflect.TypeFor[S]().Name(), rapid.MakeCheck(func(t *rapid.T) {
		var in S
		fill(t, reflect.ValueOf(&in).Elem(), "")
		out := from(encodeAndDecode(t, to(&in)))
		if !reflect.DeepEqual(&in, out) {
			t.Fatalf("sent     %+v\nreceived %+v", &in, out)
		}
	}))
}

func byPointer[S any, M proto.Message](from func(M) S) func(M) *S {
	return func(m M) *S { s := from(m); return &s }
}

func TestConvertAllFields(t *testing.T) {
	t.Parallel()
	roundTrip(t, appendRequestToProto, appendRequestFromProto)
	roundTrip(t, appendResponseToProto, byPointer(appendResponseFromProto))
	roundTrip(t, voteRequestToProto, voteRequestFromProto)
	roundTrip(t, voteResponseToProto, byPointer(voteResponseFromProto))
	roundTrip(t, preVoteRequestToProto, preVoteRequestFromProto)
	roundTrip(t, preVoteResponseToProto, byPointer(preVoteResponseFromProto))
	roundTrip(t, snapshotHeaderToProto, snapshotHeaderFromProto)
	roundTrip(t, snapshotResponseToProto, byPointer(snapshotResponseFromProto))
	roundTrip(t,
		func(r *raft.RPCHeader) *kvv1.Caller { return callerToProto(*r) },
		byPointer(callerFromProto))
}

func TestNoEntryTimeStaysNone(t *testing.T) {
	t.Parallel()
	in := &raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1, Term: 1}}}
	out := appendRequestFromProto(encodeAndDecode(t, appendRequestToProto(in)))
	if at := out.Entries[0].AppendedAt; !at.IsZero() {
		t.Fatalf("an entry without a time got %v", at)
	}
}

func TestRefusalNeverArrivesAsConsent(t *testing.T) {
	for message, consents := range map[string]bool{
		"append":   appendResponseFromProto(appendResponseToProto(&raft.AppendEntriesResponse{Term: 1})).Success,
		"snapshot": snapshotResponseFromProto(snapshotResponseToProto(&raft.InstallSnapshotResponse{Term: 1})).Success,
		"vote":     voteResponseFromProto(voteResponseToProto(&raft.RequestVoteResponse{Term: 1})).Granted,
		"pre-vote": preVoteResponseFromProto(preVoteResponseToProto(&raft.RequestPreVoteResponse{Term: 1})).Granted,
	} {
		if consents {
			t.Errorf("a refused %s must not count for a majority, but arrives as accepted", message)
		}
	}
}
