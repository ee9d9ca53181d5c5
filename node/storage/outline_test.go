package storage

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// An outline has all of an entry, except the data of a command. The sizes move the headers over the ends of sectors.
func TestOutline(t *testing.T) {
	t.Parallel()
	l := mustOpen(t, t.TempDir(), Options{CacheBytes: 1})
	var logs []*raft.Log
	for i := range uint64(sector) {
		logs = append(logs, &raft.Log{
			Index: i + 1, Term: 1 + i/100, Type: []raft.LogType{raft.LogCommand, raft.LogConfiguration}[i%2],
			AppendedAt: time.Unix(0, int64(i)), Data: bytes.Repeat([]byte{byte(i)}, sector-entryHeader),
		})
	}
	if err := l.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	for _, want := range logs {
		err := l.GetOutline(want.Index, &got)
		data := want.Data
		if want.Type == raft.LogCommand {
			data = nil
		}
		same := got.Index == want.Index && got.Term == want.Term && got.Type == want.Type
		if err != nil || !same || !got.AppendedAt.Equal(want.AppendedAt) || !bytes.Equal(got.Data, data) {
			t.Fatalf("entry %d: %+v, %v", want.Index, got, err)
		}
	}
	if err := l.GetOutline(sector+1, &got); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("after the last entry: %v", err)
	}
}

func TestBriefLeavesOutOnlyLargeCommands(t *testing.T) {
	t.Parallel()
	const limit = 1000
	l := mustOpen(t, t.TempDir(), Options{CacheBytes: 1})
	for i, tt := range []struct {
		kind          raft.LogType
		size, omitted int
	}{
		{raft.LogCommand, limit, 0},
		{raft.LogCommand, limit + 1, limit + 1},
		{raft.LogConfiguration, limit + 1, 0},
	} {
		index := uint64(i + 1)
		store(t, l, &raft.Log{Index: index, Term: 7, Type: tt.kind, Data: make([]byte, tt.size)})
		var got raft.Log
		omitted, err := l.GetBrief(index, limit, &got)
		if err != nil || omitted != tt.omitted || len(got.Data) != tt.size-tt.omitted || got.Term != 7 {
			t.Errorf("%+v: term %d, %d bytes read and %d left out, %v", tt, got.Term, len(got.Data), omitted, err)
		}
	}
}
