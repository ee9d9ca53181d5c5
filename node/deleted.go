package node

import (
	"context"
	"slices"
	"time"

	"kv/node/consensus"
	"kv/node/storage"
	"kv/proto/kverr"
)

// A member whose files were deleted keeps running, because its memory may be the last copy of the data. It serves
// reads, and so a backup, but proposes no writes: each confirmed write is at least on the disk of its leader.

// handOverEvery is how often such a member gives up leadership. All others may have lost their files, too.
const handOverEvery = 30 * time.Second

// watchFiles looks for deleted files until the member stops.
func (m *member) watchFiles(stores *storage.Stores) {
	var handedOver time.Time
	for sleep(m.ctx, m.cfg.HeartbeatTimeout/4) {
		switch {
		case m.deleted.Load() == nil:
			if path := m.dir.Missing(stores); path != "" {
				m.noteDeleted(path)
			}
		case m.consensus.IsLeader() && time.Since(handedOver) > handOverEvery:
			handedOver = time.Now()
			m.handOver()
		}
	}
}

// noteDeleted records the first file that is found to be deleted.
func (m *member) noteDeleted(path string) {
	err := kverr.ErrDataDeleted.Withf("%s was deleted while member %q was running, so it cannot store writes: "+
		"unless other members have the data, run `kv backup FILE` before you stop it", path, m.cfg.Name)
	if m.deleted.CompareAndSwap(nil, err) {
		m.cfg.Logger.Error("the data directory was deleted", "error", err)
	}
}

// emptiedEvery is the least time between two looks at the directory, so that a burst of writes shares the system call. A
// write takes longer than that from the look to the disk, and misses a deletion in that time anyway.
const emptiedEvery = 100 * time.Microsecond

// deletion returns ErrDataDeleted if files of the member were deleted.
func (m *member) deletion() error {
	if last := m.lookedAt.Load(); m.deleted.Load() == nil && (last == nil || time.Since(*last) >= emptiedEvery) {
		began := time.Now()
		if m.dir.Emptied() {
			m.noteDeleted(m.dir.Path())
		}
		m.lookedAt.Store(&began)
	}
	if err := m.deleted.Load(); err != nil {
		return err
	}
	return nil
}

// handOver transfers leadership to the next voter that takes it. In this order it reaches one that has its files.
func (m *member) handOver() {
	servers := m.consensus.Servers()
	self := slices.IndexFunc(servers, func(s consensus.Server) bool { return s.ID == memberID(m.self) })
	for _, s := range slices.Concat(servers[self+1:], servers[:max(self, 0)]) {
		ctx, cancel := context.WithTimeout(m.ctx, 2*m.cfg.ElectionTimeout)
		err := m.consensus.Transfer(ctx, s.Name())
		cancel()
		if err == nil {
			return
		}
	}
}

// checkWritable returns why the member proposes no writes: ErrDataDeleted, or ErrTransferring if another one can lead.
func (m *member) checkWritable() error {
	err := m.deletion()
	if err != nil && slices.ContainsFunc(m.consensus.Servers(), func(s consensus.Server) bool { return s.Voter && s.ID != memberID(m.self) }) {
		return kverr.ErrTransferring.Withf("%v", err)
	}
	return err
}

// propose proposes the writes of clients.
func (m *member) propose(batch *consensus.Batch) {
	err := m.checkWritable()
	if err == nil {
		m.consensus.ProposeBatch(batch)
		return
	}
	for i := 0; batch.Claim != nil && i < len(batch.Ends); i++ {
		batch.Claim(i)
	}
	batch.Done(nil, err)
}
