package safeguard

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"kv/internal/wait"
	"kv/node/consensus"
	"kv/node/members"
	"kv/node/storage"
	"kv/proto/kverr"
)

// handOverEvery is how often a member without its files gives up leadership. All others may have lost their files, too.
const handOverEvery = 30 * time.Second

// emptiedEvery is the least time between two looks at the directory, so that a burst of writes shares the system call. A
// write takes longer than that from the look to the disk, and misses a deletion in that time anyway.
const emptiedEvery = 100 * time.Microsecond

// Files notices that files of a running member were deleted. Such a member keeps running, because its memory may be the
// last copy of the data. It serves reads, and so a backup, but must propose no writes (CheckWritable): each confirmed
// write is at least on the disk of its leader.
type Files struct {
	replica *members.Replica
	dir     *storage.Dir
	stores  *storage.Stores

	deleted  atomic.Pointer[kverr.Error] // the first deletion; it is never cleared
	lookedAt atomic.Pointer[time.Time]   // when Err last looked at the directory
}

// NewFiles returns the safeguard for the stores in dir. Run must be called, too.
func NewFiles(r *members.Replica, dir *storage.Dir, stores *storage.Stores) *Files {
	return &Files{replica: r, dir: dir, stores: stores}
}

// Run looks for deleted files until ctx ends. After a deletion it keeps the member from leading, if another one can.
func (f *Files) Run(ctx context.Context) {
	var handedOver time.Time
	for wait.Sleep(ctx, f.replica.HeartbeatTimeout/4) {
		switch {
		case f.deleted.Load() == nil:
			if path := f.dir.Missing(f.stores); path != "" {
				f.noteDeleted(path)
			}
		case f.replica.Consensus.IsLeader() && time.Since(handedOver) > handOverEvery:
			handedOver = time.Now()
			f.handOver(ctx)
		}
	}
}

// noteDeleted records the first file that is found to be deleted.
func (f *Files) noteDeleted(path string) {
	err := kverr.ErrDataDeleted.Withf("%s was deleted while member %q was running, so it cannot store writes: "+
		"unless other members have the data, run `kv backup FILE` before you stop it", path, f.replica.Self.GetName())
	if f.deleted.CompareAndSwap(nil, err) {
		f.replica.Logger.Error("the data directory was deleted", "error", err)
	}
}

// Err returns ErrDataDeleted if files of the member were deleted.
func (f *Files) Err() error {
	if last := f.lookedAt.Load(); f.deleted.Load() == nil && (last == nil || time.Since(*last) >= emptiedEvery) {
		began := time.Now()
		if f.dir.Emptied() {
			f.noteDeleted(f.dir.Path())
		}
		f.lookedAt.Store(&began)
	}
	if err := f.deleted.Load(); err != nil {
		return err
	}
	return nil
}

// CheckWritable returns why the member proposes no writes: ErrDataDeleted, or ErrTransferring if another one can lead.
func (f *Files) CheckWritable() error {
	err := f.Err()
	if err != nil && slices.ContainsFunc(f.replica.Consensus.Servers(), f.isOtherVoter) {
		return kverr.ErrTransferring.Withf("%v", err)
	}
	return err
}

// handOver transfers leadership to the next voter that takes it. In this order it reaches one that has its files.
func (f *Files) handOver(ctx context.Context) {
	servers := f.replica.Consensus.Servers()
	self := slices.IndexFunc(servers, func(s consensus.Server) bool { return s.ID == f.replica.ID })
	for _, s := range slices.Concat(servers[self+1:], servers[:max(self, 0)]) {
		ctx, cancel := context.WithTimeout(ctx, 2*f.replica.ElectionTimeout)
		err := f.replica.Consensus.Transfer(ctx, s.Name())
		cancel()
		if err == nil {
			return
		}
	}
}

func (f *Files) isOtherVoter(s consensus.Server) bool { return s.Voter && s.ID != f.replica.ID }
