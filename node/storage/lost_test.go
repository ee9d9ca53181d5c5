package storage

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// newMember returns the directory and the stores of the member n1@new of the cluster c, in a term.
func newMember(t *testing.T, term uint64) (*Dir, *Stores) {
	t.Helper()
	d := openDir(t, t.TempDir())
	s := newStores(t, d, small)
	must.NoError(t, d.SaveIdentity(Identity{
		Name: "n1", Incarnation: "new", ClusterID: "c", SeedPeers: []Peer{{ID: "n0@1"}},
	}))
	must.NoError(t, s.Vote.SetUint64([]byte(keyCurrentTerm), term))
	return d, s
}

func lineageUpTo(cluster string, index, term uint64, member string) *kvv1.Lineage {
	return &kvv1.Lineage{
		ClusterId: cluster, Members: []*kvv1.LineageMember{{Id: member}},
		Terms: []*kvv1.TermRange{{Term: term, FirstIndex: index, LastIndex: index}},
	}
}

// The entries of the log have term 2. None of them is a configuration, so only the summary may name the member.
func TestOnlyProofOfALossIsRefused(t *testing.T) {
	t.Parallel()
	upTo := func(index, term uint64) *kvv1.Lineage { return lineageUpTo("c", index, term, "n1@new") }
	joined := upTo(1, 2)
	for name, c := range map[string]struct {
		term               uint64
		entries            int
		committed, summary *kvv1.Lineage
		refused            bool
	}{
		"nothing is lost":     {term: 2, entries: 3, committed: upTo(3, 2), summary: joined},
		"the vote is old":     {term: 1, entries: 3, refused: true},
		"the vote is unused":  {term: 0, entries: 3, refused: true},
		"the log is old":      {term: 2, entries: 3, committed: upTo(4, 2), summary: joined, refused: true},
		"the log is empty":    {term: 2, summary: joined, refused: true},
		"long, but withdrawn": {term: 3, entries: 9, committed: upTo(4, 3), summary: joined, refused: true},
		"of another cluster":  {term: 2, entries: 3, committed: lineageUpTo("other", 4, 2, ""), summary: joined},
		"overwritten by 0.4":  {term: 2, entries: 3, committed: upTo(9, 1), summary: joined},

		"leftovers, and no leader has called": {committed: upTo(4, 2), summary: joined},
		"a leftover without a summary":        {term: 2, committed: upTo(4, 2)},
		"leftovers, and catching up": {
			term: 2, entries: 3, committed: upTo(9, 2), summary: lineageUpTo("c", 8, 2, "n1@old"),
		},
	} {
		d, s := newMember(t, c.term)
		must.NoError(t, s.Log.StoreLogs(batch(1, 2, c.entries, 10)))
		committed, committedErr := proto.Marshal(c.committed)
		summary, summaryErr := proto.Marshal(c.summary)
		must.NoError(t, committedErr, summaryErr, s.Lineage.SetCommitted(committed), s.Lineage.SetSummary(summary))
		must.NoError(t, s.Close())
		s, err := d.OpenStores(small)
		if err == nil {
			must.NoError(t, s.Close())
		}
		if c.refused != errors.Is(err, ErrCorrupt) || (!c.refused && err != nil) {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}

// A node without a cluster may have a snapshot only while it restores a backup.
func TestIdentityFromBeforeTheFirstSnapshot(t *testing.T) {
	t.Parallel()
	d, s := newMember(t, 1)
	writeSnapshot(t, s.Snapshots, 5, 1, nil)
	for _, isRestoring := range []bool{false, true} {
		must.NoError(t, d.SaveIdentity(Identity{Name: "n1", Restoring: isRestoring}))
		if _, err := d.Identity(); errors.Is(err, ErrCorrupt) == isRestoring {
			t.Errorf("restoring %v: the error is %v", isRestoring, err)
		}
	}
}

// writeSegments stores the entries 1 to 28, seven in each of four segments.
func writeSegments(t *testing.T, s *Stores) {
	t.Helper()
	for i := range uint64(28) {
		store(t, s.Log, entry(i+1, 1, 10))
	}
	if len(s.Log.segments) != 4 {
		t.Fatalf("the log has %d segments", len(s.Log.segments))
	}
}

// expectLeft repairs stores that have lost a part, and checks that they then open with the entries from first to last.
func expectLeft(t *testing.T, d *Dir, first, last uint64) {
	t.Helper()
	s, err := d.ReadStores(small)
	must.NoError(t, err)
	if s.Lost == nil {
		t.Error("no loss is found")
	}
	must.NoError(t, errors.Join(s.Repair(), s.Close()))
	s, err = d.OpenStores(small)
	must.NoError(t, err)
	defer s.Close()
	if got := contents(t, s.Log); !equal(got, batch(first, 1, int(last+1-first), 10)) {
		t.Errorf("the log has %s, want %d to %d", span(got), first, last)
	}
}

func TestWhatIsLeftOfALog(t *testing.T) {
	t.Parallel()
	second := segmentName(2)
	for name, c := range map[string]struct {
		damage                func(log map[string][]byte)
		snapshot, first, last uint64
	}{
		"no meta file":       {func(log map[string][]byte) { delete(log, logMetaFile) }, 0, 1, 28},
		"an old meta file":   {func(log map[string][]byte) { log[logMetaFile] = logMeta{1, 2, 0}.encode() }, 0, 1, 28},
		"a missing segment":  {func(log map[string][]byte) { delete(log, second) }, 0, 1, 7},
		"a short segment":    {func(log map[string][]byte) { log[second] = log[second][:3*sector+9] }, 0, 1, 9},
		"zeros in a segment": {func(log map[string][]byte) { clear(log[second][3*sector:][:sector]) }, 0, 1, 9},

		"a compaction without its snapshot": {
			func(log map[string][]byte) { log[logMetaFile] = logMeta{2, 4, 10}.encode() }, 0, 1, 28,
		},
		"a gap within the snapshot": {func(log map[string][]byte) { delete(log, second) }, 14, 15, 28},
		"a gap after the snapshot":  {func(log map[string][]byte) { delete(log, second) }, 13, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := newMember(t, 1)
			writeSegments(t, s)
			if c.snapshot > 0 {
				writeSnapshot(t, s.Snapshots, c.snapshot, 1, nil)
			}
			must.NoError(t, s.Close())
			dir := filepath.Join(d.Path(), logDir)
			log := files(t, dir)
			c.damage(log)
			put(t, dir, log)
			expectLeft(t, d, c.first, c.last)
		})
	}
}

// A program copies the files of a running member one by one, in any order. So each file is of another moment.
func TestCopyOfARunningMemberCanBeRecovered(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	d, s := newMember(t, 1)
	var moments []map[string][]byte
	var snapshots []string
	for index := uint64(1); index <= 40; index++ {
		store(t, s.Log, entry(index, 1, 10))
		if index%15 == 0 {
			snapshots = append(snapshots, writeSnapshot(t, s.Snapshots, index, 1, nil))
			must.NoError(t, s.Log.DeleteRange(1, index-1))
		}
		moments = append(moments, files(t, filepath.Join(d.Path(), logDir)))
	}
	must.NoError(t, s.Close())
	seed := rand.Uint64()
	random := rand.New(rand.NewPCG(seed, 0))
	for round := range 300 {
		if round > 0 && round%100 == 0 { // it has copied the snapshots earlier
			must.NoError(t, os.RemoveAll(filepath.Join(d.Path(), snapshotsDir, snapshots[2-round/100])))
		}
		copied := map[string][]byte{logMetaFile: moments[random.IntN(len(moments))][logMetaFile]}
		for n := range uint64(8) {
			if data, exists := moments[random.IntN(len(moments))][segmentName(n)]; exists {
				copied[segmentName(n)] = data
			}
		}
		put(t, filepath.Join(d.Path(), logDir), copied)
		left, err := d.ReadStores(small)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		read := contents(t, left.Log)
		must.NoError(t, errors.Join(left.Repair(), left.Close()))
		repaired, err := d.OpenStores(small)
		if err != nil {
			t.Fatalf("seed %d, after the repair: %v", seed, err)
		}
		if kept := contents(t, repaired.Log); !equal(kept, read) {
			t.Errorf("seed %d: %s were read, but %s are kept", seed, span(read), span(kept))
		}
		must.NoError(t, repaired.Close())
	}
}
