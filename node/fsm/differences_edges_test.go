package fsm

import (
	"errors"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

func TestDifferencesAtTheEdges(t *testing.T) {
	m := New(Options{})
	at(t, m, 1, raiseTo(kvv1.Version5), putWith(&kvv1.PutRequest{TtlMs: 1000}))
	expiry := revocationOf(1)
	expiry.ExpiredGrant = 1
	at(t, m, 2, expiry, raiseTo(kvv1.Version6))
	v := m.View()
	defer v.Release()
	if _, err := v.DifferencesOf(2, 1000, Undoer{}); !errors.Is(err, ErrFutureRevision) {
		t.Errorf("up to a future revision: %v", err)
	}
	if found, _ := v.DifferencesOf(2, 0, Undoer{}); found[0].Overwritten {
		t.Error("an expiry before cluster version 6 counts as a write")
	}
}
