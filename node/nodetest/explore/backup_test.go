package explore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The backup of the procedure init-from. Each key is a part, and all make several messages.
const (
	backupKeys     = 4
	backupRevision = 50
)

func backupParts(yield func(*kvv1.BackupPart, error) bool) {
	parts := []*kvv1.BackupPart{
		{Head: &kvv1.BackupHead{ClusterId: "old", Revision: backupRevision, TimeMs: 1}},
		{Users: []*kvv1.User{{Name: "billing", Id: 7}}},
		{Leases: []*kvv1.BackupLease{{Lease: 1, TtlMs: uint64(time.Hour.Milliseconds()), Owner: 7}}},
	}
	for i := range backupKeys {
		parts = append(parts, &kvv1.BackupPart{Kvs: []*kvv1.KeyValue{{
			Key: fmt.Append(nil, "backup", i), Value: bytes.Repeat([]byte("v"), 20<<10),
			CreateRevision: 2, ModRevision: 2, Version: 1, Lease: uint64(i % 2),
		}}})
	}
	for _, part := range parts {
		if !yield(part, nil) {
			return
		}
	}
}

// restoredEarlier reports whether `kv init -from` has failed only because an earlier run has done its work.
func (r *run) restoredEarlier(err error) bool {
	return r.restores() && errors.Is(err, kverr.ErrAlreadyMember) && strings.Contains(err.Error(), "from this backup")
}

func (r *run) restores() bool { return r.procedure == "init-from" }

// watchRestore reads from every node all the time, also stale, until the run ends. Whoever answers must have the whole backup.
func (r *run) watchRestore() {
	r.tasks.Go(func() {
		for ; r.ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			for _, name := range r.names() {
				r.checkRestored(name)
			}
		}
	})
}

// checkRestored checks the answer of a node to a stale read, if it gives one.
func (r *run) checkRestored(name string) {
	conn, err := r.connect(name)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, 100*time.Millisecond)
	defer cancel()
	pages, err := kvv1.NewKVClient(conn).List(ctx, &kvv1.ListRequest{Consistency: kvv1.Consistency_CONSISTENCY_STALE, KeysOnly: true})
	if err != nil {
		return
	}
	page, err := pages.Recv()
	if err != nil || page.GetHeader().GetAppliedIndex() == 0 { // as any member that has not received the log yet
		return
	}
	kvs := slices.DeleteFunc(page.GetKvs(), func(kv *kvv1.KeyValue) bool { return !bytes.HasPrefix(kv.GetKey(), []byte("backup")) })
	revision := page.GetHeader().GetRevision()
	r.expect(len(kvs) == backupKeys && revision >= backupRevision+kvv1.RevisionGap, partRestored,
		"%s has %d keys at revision %d", name, len(kvs), revision)
}
