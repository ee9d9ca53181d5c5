package server

import (
	"errors"
	"testing"

	"kv/node/auth"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A leader that replays its log after a restart has a low cluster version, until it reaches the entry that has raised
// it. A member's write would be applied after that entry, but would lack its mark, and so its author.
func TestWriteOfAMemberWaitsForTheClusterVersion(t *testing.T) {
	t.Parallel()
	for hasReplayed, want := range map[bool]error{false: kverr.ErrNoLeader, true: nil} {
		s := &KV{gate: new(Gate)}
		s.Machine = fsm.New(fsm.Options{})
		s.gate.Guard = &auth.Guard{AppliedInTerm: func() bool { return hasReplayed }}
		if _, err := s.appendRequest(nil, &kvv1.DeleteRequest{Key: []byte("k")}, nil); !errors.Is(err, want) {
			t.Errorf("log replayed: %v; got %v, want %v", hasReplayed, err, want)
		}
	}
}
