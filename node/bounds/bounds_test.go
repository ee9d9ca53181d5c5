package bounds

import (
	"math"
	"reflect"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	kvv1 "kv/proto/kv/v1"
)

// The sum is that of the table in node/connlimit/DESIGN.md.
func TestSum(t *testing.T) {
	for requests, want := range map[int]uint64{Requests: 2464 * mib, 16 * mib: 1954 * mib} {
		if got := Sum(requests); got != want {
			t.Errorf("with %d MiB of requests: %d MiB, want %d", requests/mib, got/mib, want/mib)
		}
	}
	if got := Sum(math.MaxInt); got < math.MaxInt32 || got > 1<<62 {
		t.Errorf("the largest flag gives %d, to which the data cannot be added", got)
	}
}

func TestRelations(t *testing.T) {
	const pointer = 8
	for claim, holds := range map[string]bool{
		"kv's KeyValue fits its estimate":               reflect.TypeFor[kvv1.KeyValue]().Size()+pointer+64 <= Element,
		"etcd's KeyValue fits its estimate":             reflect.TypeFor[mvccpb.KeyValue]().Size()+pointer <= KeyValue,
		"a stream waits before gRPC would block":        StreamUnsent < 64*kib,
		"a connection has half of its port's budget":    2*ConnUnsent == Unsent(Held),
		"JSON has the budget of a port":                 JSONResponses == Unsent(Held),
		"a watch of etcd can reserve what it waits for": EtcdResponse/2 <= Reservable(Held),
	} {
		if !holds {
			t.Errorf("not true: %s", claim)
		}
	}
}
