package diag

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

func TestDetails(t *testing.T) {
	t.Parallel()
	request := &kvv1.PutRequest{Key: []byte("a"), Value: []byte("b c")}
	put := &kvv1.Command{Op: &kvv1.Command_Put{Put: request}}
	txn := &kvv1.Command{Op: &kvv1.Command_Txn{Txn: &kvv1.TxnRequest{
		Success: slices.Repeat([]*kvv1.RequestOp{{}, {Request: &kvv1.RequestOp_Put{Put: request}}}, maxDetails+1),
		Failure: []*kvv1.RequestOp{{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("a")}}}},
	}}}
	marker := &kvv1.Command{Op: &kvv1.Command_TermMarker{TermMarker: &kvv1.TermMarkerCommand{}}}
	revoke := &kvv1.Command_RevokeLease{RevokeLease: &kvv1.RevokeLeaseRequest{Lease: 7}}
	for _, tt := range []struct {
		entry        raft.Log
		housekeeping bool
		details      []string
	}{
		{raft.Log{Type: raft.LogNoop}, true, nil},
		{raft.Log{Data: encode(t, marker)}, true, []string{"leader ready"}},
		{raft.Log{Data: encode(t, &kvv1.Command{Op: revoke, ExpiredGrant: 1})}, true, []string{"end lease 7"}},
		{raft.Log{Data: encode(t, &kvv1.Command{Op: revoke})}, false, []string{"end lease 7"}},
		{raft.Log{Data: encode(t, marker, put)}, false, []string{"leader ready", `put a "b c"`}},
		{raft.Log{Data: encode(t, slices.Repeat([]*kvv1.Command{put}, 100)...)}, false, slices.Repeat([]string{`put a "b c"`}, maxDetails)},
		{raft.Log{Data: encode(t, txn)}, false, []string{
			"transaction, if its conditions hold: " + strings.Repeat(`put a "b c"; `, maxDetails) + "…, if a condition fails: delete a"}},
		{raft.Log{Data: make([]byte, maxDescribedBytes+1)}, false, nil},
	} {
		e := describeEntry(&tt.entry, true)
		if e.GetHousekeeping() != tt.housekeeping || !slices.Equal(e.GetDetails(), tt.details) {
			t.Errorf("%s: got %t, %q; want %t, %q", e.GetSummary(), e.GetHousekeeping(), e.GetDetails(), tt.housekeeping, tt.details)
		}
		if details := describeEntry(&tt.entry, false).GetDetails(); details != nil {
			t.Errorf("%s: details that nobody asked for: %q", e.GetSummary(), details)
		}
	}
}
