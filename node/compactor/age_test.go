package compactor

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
)

// leader runs compactors for a machine at cluster version 6, one after the other.
type leader struct {
	*fsmtest.Machine
	limits   Limits
	commands int
}

// newLeader has a secret at revision 2, which revision 3 deletes. Ten writes follow.
func newLeader(t *testing.T, limits Limits) *leader {
	m := fsmtest.New(t)
	cluster := &kvv1.SetClusterCommand{Id: "id", Version: kvv1.Version6}
	m.Do(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: cluster}})
	m.Put("secret", "quiet/k")
	m.Delete("quiet/k")
	for range 10 {
		m.Put(strings.Repeat("v", 1000), "busy/k")
	}
	return &leader{Machine: m, limits: limits}
}

// lead runs a new compactor for a time.
func (l *leader) lead(term time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), term)
	defer cancel()
	write := func(_ context.Context, c *kvv1.Command) error {
		l.commands++
		l.Do(c)
		return nil
	}
	New(Config{Machine: l.Machine.Machine, Limits: fixed(l.limits), Write: write}).Run(ctx)
}

func (l *leader) hasSecret() bool {
	v := l.View()
	defer v.Release()
	_, err := v.KeysIn(fsm.KeyRange("quiet/k"), 2)
	return err == nil
}

// The secret is in the history, or in the archive. It stays for the age, and each election adds at most one tick.
func TestAgeOutlastsElections(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		age, term time.Duration
		changes   int
	}{
		{8 * time.Second, 4100 * time.Millisecond, 100},
		{8 * time.Second, 4100 * time.Millisecond, 1},
		{7 * 24 * time.Hour, 65 * time.Minute, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := newLeader(t, Limits{Changes: tt.changes, Bytes: 1 << 20, Age: tt.age}), time.Now()
			for terms := time.Duration(1); l.hasSecret(); terms++ {
				if time.Since(began) > tt.age+(terms+1)*l.limits.tick() {
					t.Fatalf("%+v: the secret is still there after %s", tt, time.Since(began))
				}
				l.lead(tt.term)
			}
			if time.Since(began) < tt.age {
				t.Errorf("%+v: the secret is gone after %s", tt, time.Since(began))
			}
			l.commands = 0
			if l.lead(2 * tt.age); l.commands > 0 {
				t.Errorf("%+v: %d commands in an idle store with nothing to expire", tt, l.commands)
			}
		})
	}
}

func TestHistoryAndArchiveShareTheBytes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, Limits{Changes: 3, Age: time.Hour})
		for _, l.limits.Bytes = range []uint64{100_000, 10_000} {
			l.lead(time.Second)
			if s := l.Stats(); s.ArchiveBytes == 0 || s.ArchiveBytes > l.limits.Bytes/5 || !l.hasSecret() {
				t.Errorf("with a limit of %d bytes: %+v", l.limits.Bytes, s)
			}
		}
	})
}
