package admin

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"kv/internal/wait"
	"kv/node/members"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// This file is the gRPC service Backups, and a member's record of the last full backup.
//
// That record is a file of each member, not an entry of the log. A new command would need a new cluster version.
// Nothing but warnings depends on the record, and those take the newest one of all members. The price: a member that
// was down or has joined since lacks it until the next backup.

// BackupService is the service Backups of a member.
type BackupService struct {
	Replica *members.Replica
	Last    *BackupRecord
	// CA is the fingerprint of the key of the cluster's CA, "" in an open cluster.
	CA string
}

var _ kvv1.BackupsServer = BackupService{}

// Backup implements kvv1.BackupsServer.
func (s BackupService) Backup(_ *kvv1.BackupRequest, to grpc.ServerStreamingServer[kvv1.BackupResponse]) error {
	if err := s.Replica.Consensus.AwaitReadIndex(to.Context()); err != nil {
		return err
	}
	revision, parts := s.Replica.Machine.Backup(s.CA)
	header := s.Replica.Header(revision)
	for part := range parts {
		if err := to.Send(&kvv1.BackupResponse{Header: header, Part: part}); err != nil {
			return err
		}
	}
	return nil
}

// RecordBackup implements kvv1.BackupsServer.
func (s BackupService) RecordBackup(context.Context, *kvv1.RecordBackupRequest) (*kvv1.RecordBackupResponse, error) {
	return &kvv1.RecordBackupResponse{Header: s.Replica.CurrentHeader()}, s.Last.Set(time.Now())
}

// recordFile is in the data directory, and has the time as text.
const recordFile = "last-backup"

// BackupRecord is the time of the last full backup that a member was told of. It is safe for concurrent use.
type BackupRecord struct {
	dir     *storage.Dir
	writing wait.Mutex
	millis  atomic.Int64
}

// OpenBackupRecord reads the record in a data directory. One that cannot be read counts as none: the next backup
// replaces it.
func OpenBackupRecord(dir *storage.Dir) *BackupRecord {
	r := &BackupRecord{dir: dir}
	text, _ := dir.ReadFile(recordFile)
	if at, err := time.Parse(time.RFC3339, strings.TrimSpace(string(text))); err == nil {
		r.millis.Store(at.UnixMilli())
	}
	return r
}

// UnixMilli returns the time, 0 if there is none.
func (r *BackupRecord) UnixMilli() int64 { return r.millis.Load() }

// Set replaces the time, durably.
func (r *BackupRecord) Set(at time.Time) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	if err := r.dir.WriteFile(recordFile, []byte(at.UTC().Format(time.RFC3339Nano)+"\n")); err != nil {
		return fmt.Errorf("record the backup: %w", err)
	}
	r.millis.Store(at.UnixMilli())
	return nil
}
