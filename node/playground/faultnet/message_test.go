package faultnet

import (
	"strings"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

func TestSnapshotOutcomes(t *testing.T) {
	t.Parallel()
	for want, response := range map[string]*kvv1.InstallSnapshotResponse{
		"snapshot installed":  {Success: true},
		"snapshot not needed": {Success: true, Reason: "I already have the log up to index 9"},
		"snapshot rejected":   {Reason: "my term 5 is higher"},
	} {
		if m := describeResponse("", nil, response); m.Text != want || m.Reason != response.GetReason() {
			t.Errorf("%v is %q because %q, want %q", response, m.Text, m.Reason, want)
		}
	}
}

// Each response of a pipeline is about its own append, although the follower sends one answer for those that it has merged.
func TestResponsesOfAPipeline(t *testing.T) {
	t.Parallel()
	s := &stream{appends: []*kvv1.AppendEntriesRequest{
		{Term: 2, PrevLogIndex: 7, Entries: make([]*kvv1.Entry, 2)},
		{Term: 2, PrevLogIndex: 9, Entries: make([]*kvv1.Entry, 1)},
	}}
	merged := &kvv1.AppendEntriesResponse{Term: 2, LastLogIndex: 7, Success: true}
	for _, want := range []string{"has the log up to 9", "has the log up to 10"} {
		if m := describeResponse("", s.takeAppend(), merged); m.Text != want {
			t.Errorf("got %q, want %q", m.Text, want)
		}
	}
}

func TestManyEntries(t *testing.T) {
	t.Parallel()
	request := &kvv1.AppendEntriesRequest{Term: 2}
	for i := range uint64(100) {
		request.Entries = append(request.Entries, &kvv1.Entry{Index: i + 1, Term: 2, Data: []byte("\xff")})
	}
	f := describe("", request).Fields()[3]
	if len(f.Value.([]Entry)) != maxEntries || !strings.HasSuffix(f.Text, "\n8 (term 2) unknown command\nand 92 more") {
		t.Errorf("%s is %v:\n%s", f.Name, f.Value, f.Text)
	}
}
