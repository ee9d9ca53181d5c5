//go:build slow

package trace

import (
	"testing"
	"time"

	"kv/client"
	"kv/proto/fault"
	"kv/proto/kverr"
)

// A field that messageOf leaves out would be in a sentence of the log, but not in that of the shell.
func TestMessageOfSetsEveryField(t *testing.T) {
	m := messageOf(client.Event{
		Member: "n1", Sequence: 1, Time: time.Unix(1, 0), Since: 1, Kind: 1, Cause: 1, Term: 1, Peer: "n2", Other: "n3",
		Index: 1, LogTerm: 1, OtherIndex: 1, OtherTerm: 1, Count: 1, Voters: 1, Votes: []string{"n1"}, Duration: 1,
		Role: client.RoleLeader, PreVote: true, Version: "1", Err: kverr.ErrTimeout, Action: 1, Fault: &fault.Fault{Kind: fault.Pause},
	}).ProtoReflect()
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		if !m.Has(fields.Get(i)) {
			t.Errorf("%s is not set", fields.Get(i).Name())
		}
	}
}
