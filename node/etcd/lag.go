package etcd

import (
	"context"
	"time"

	"kv/internal/wait"
)

// A member of kv can be further behind its leader than etcd's clients expect. The functions of this file hide that.

// awaitCatchUp holds calls back while a member replays the log after it has started or joined. Otherwise clients
// would see its revision go back.
func (a *api) awaitCatchUp(ctx context.Context) error {
	if a.caughtUp.Load() {
		return nil
	}
	m, err := a.Member()
	if err != nil {
		return err
	}
	applied, _ := m.Machine.Applied()
	row, _ := m.Machine.Member(a.Self.GetName())
	if applied < m.LastIndexAtStart || memberID(row) != memberID(a.Self) {
		if _, err := a.retry(ctx, func() (any, error) { return nil, m.AwaitReadIndex(ctx) }); err != nil {
			return err
		}
	}
	a.caughtUp.Store(true)
	return nil
}

// noteWrite notes the log index of a write that went through this member.
func (a *api) noteWrite(index uint64) {
	for {
		old := a.written.Load()
		if old >= index || a.written.CompareAndSwap(old, index) {
			return
		}
	}
}

// awaitOwnWrites precedes reads of this member's state. A member of etcd answers a write when it has applied it, and
// clients rely on that; ours answers when the leader has. If the log does not arrive, it gives up.
func (a *api) awaitOwnWrites(ctx context.Context) {
	m, err := a.Member()
	if err != nil {
		return
	}
	index := a.written.Load()
	for began := time.Now(); time.Since(began) <= a.ElectionTimeout; {
		applied, _ := m.Machine.Applied()
		if applied >= index || !wait.Sleep(ctx, time.Millisecond) {
			return
		}
	}
	a.written.CompareAndSwap(index, 0) // later reads do not wait for it again
}
