package fsm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// archiveRig applies random commands to a machine, and to a twin that often restarts from its snapshot. The model keeps
// all changes. It says what each answer must be, and a refusal must have a lost change as its reason.
type archiveRig struct {
	t       *testing.T
	random  *rand.Rand
	m, twin *Machine
	model   *model
	minute  int
	// removed is the last revision that has expired, or that a compaction has dropped without an archive.
	removed uint64
	// horizon is the revision of a client's last compaction from cluster version 7.
	horizon uint64
	// erased has the changes that erasures have removed.
	erased map[*Item]bool
	counts map[string]int
}

func (g *archiveRig) key() string {
	key := make([]byte, 1+g.random.IntN(4))
	for i := range key {
		key[i] = "aaab//0."[g.random.IntN(8)]
	}
	return string(key)
}

func (g *archiveRig) anyRange() Range {
	switch key := g.key(); g.random.IntN(5) {
	case 0:
		return KeyRange(key)
	case 1:
		return Range{key, g.key()}
	case 2:
		return Range{From: key[:len(key)/2]}
	default:
		return prefixed(key)
	}
}

// recent returns one of the last revisions.
func (g *archiveRig) recent(among uint64) uint64 {
	return g.m.Revision() - g.random.Uint64N(min(g.m.Revision(), among))
}

func (g *archiveRig) command() *kvv1.Command {
	key, hasArchive := []byte(g.key()), g.m.Version() >= kvv1.Version6
	switch x := g.random.IntN(1000); {
	case x < 480:
		req := &kvv1.PutRequest{Key: key, Value: bytes.Repeat([]byte{byte(x)}, g.random.IntN(1+g.random.IntN(1000)))}
		if x%5 == 0 {
			req.TtlMs = uint64(100 * time.Hour.Milliseconds())
		}
		return &kvv1.Command{Op: &kvv1.Command_Put{Put: req}, ByMember: x%2 == 0}
	case x < 600:
		return &kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: key}}}
	case x < 620:
		r := prefixed(string(key))
		return deleteRange(r.From, r.To)
	case x < 660:
		return revocationOf(g.m.state.leases.last - g.random.Uint64N(3))
	case x < 760:
		return revertCommand(string(key), g.recent(100))
	case x < 765:
		return compactCommand(g.recent(100))
	case x < 770:
		return advanceCommand(0)
	case x < 790:
		return raiseTo(min(g.m.Version()+1, kvv1.ProtocolVersion))
	case !hasArchive:
		return &kvv1.Command{Op: compactCommand(g.recent(20)).GetOp(), Automatic: true}
	case x < 850:
		return tickCommand(time.Minute)
	case x < 860:
		return archiveCommand(g.recent(20), 1<<20, g.recent(150))
	default:
		return archiveCommand(g.recent(20), 5000+g.random.Uint64N(60_000), 0)
	}
}

func (g *archiveRig) apply(c *kvv1.Command) Result {
	g.minute++
	l := entry(uint64(g.minute), must(c))
	l.AppendedAt = time.Unix(0, minute(g.minute))
	result, twins := g.m.Apply(l).([]Result)[0], g.twin.Apply(l).([]Result)[0]
	if !sameResult(result, twins) {
		g.t.Fatalf("%v has the result %s, but %s after a restart", c, showResult(result), showResult(twins))
	}
	v := g.m.View()
	defer v.Release()
	v.Changes(g.model.revision+1, func(c Change) bool {
		g.model.log = append(g.model.log, c)
		return true
	})
	g.model.revision = v.revision
	switch {
	case c.GetRevert() != nil:
		g.checkRevert(v, c.GetRevert(), result.Err)
	case result.Err != nil, c.GetCompact().GetAdvance():
	case c.GetCompact() != nil:
		g.removed = max(g.removed, c.GetCompact().GetRevision()-1)
		if v.version >= kvv1.Version7 && !c.GetAutomatic() {
			g.horizon = c.GetCompact().GetRevision()
		}
	default:
		g.removed = max(g.removed, c.GetArchive().GetExpiredRevision())
	}
	if limit := c.GetArchive().GetBytes(); limit != 0 && result.Err == nil && v.archive.bytes > limit {
		g.t.Fatalf("the archive has %d bytes, but its limit is %d", v.archive.bytes, limit)
	}
	return result
}

// after returns the model's changes of a range after a revision.
func (g *archiveRig) after(r Range, revision uint64) []Change {
	return slices.DeleteFunc(g.model.changes(revision+1), func(c Change) bool { return !within(r, c.Item.Key) })
}

func (g *archiveRig) checkRevert(v *View, req *kvv1.RevertRequest, err error) {
	key, revision := string(req.GetKey()), req.GetRevision()
	if isKept := revision >= max(v.Reach(KeyRange(key)), g.horizon); isKept == (err == ErrCompacted) {
		g.t.Fatalf("%v: %v, but the key reaches back to %d", req, err, v.Reach(KeyRange(key)))
	}
	keys, _ := g.model.at(revision)
	then, now := keys[key], g.m.state.get(req.GetKey())
	wasRevoked := then != nil && slices.ContainsFunc(g.after(KeyRange(key), revision), func(c Change) bool {
		return c.Item.facts().leaseEnded && c.Prev.Lease == then.Lease
	})
	isBack := (then == nil) == (now == nil) && (then == nil || bytes.Equal(then.Value, now.Value))
	switch {
	case err == ErrCompacted, v.version < kvv1.Version6:
	case err == nil && (wasRevoked || !isBack):
		g.t.Fatalf("%v gives %s, and the key was %s", req, show([]*Item{now}), show([]*Item{then}))
	case err != nil && !wasRevoked && then.facts().ttl != 0:
		g.t.Fatalf("%v: %v", req, err)
	case revision+1 < v.oldest:
		g.counts[fmt.Sprint("reverts with the error ", err)]++
	}
}

func byRevisionAndKey(a, b Change) int {
	return cmp.Or(cmp.Compare(a.Item.ModRevision, b.Item.ModRevision), strings.Compare(a.Item.Key, b.Item.Key))
}

// expect compares changes with their stamps, in any order within a revision.
func (g *archiveRig) expect(what string, got, want []Change) {
	g.t.Helper()
	isSame := func(a, b Change) bool {
		return sameChange(a, b) && a.Item.stamp == b.Item.stamp && (a.Prev == nil || a.Prev.stamp == b.Prev.stamp)
	}
	byRevision := func(a, b Change) int { return cmp.Compare(a.Item.ModRevision, b.Item.ModRevision) }
	isInOrder := slices.IsSortedFunc(got, byRevision)
	slices.SortFunc(got, byRevisionAndKey)
	slices.SortFunc(want, byRevisionAndKey)
	if !isInOrder || !slices.EqualFunc(got, want, isSame) {
		g.t.Fatalf("%s: %s, want %s", what, showChanges(got), showChanges(want))
	}
}

// lost returns the model's changes that the machine does not have.
func (g *archiveRig) lost(v *View) []Change {
	kept := make(map[string]bool)
	name := func(c Change) string { return fmt.Sprint(c.Item.ModRevision, " ", c.Item.Key) }
	for _, r := range v.archive.runs {
		for _, c := range r.changes {
			if kept[name(c.Change)] = true; c.revision <= g.removed {
				g.t.Fatalf("the archive has revision %d, but those up to %d were removed", c.revision, g.removed)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(g.model.log), func(c Change) bool {
		return c.Item.ModRevision >= v.oldest || kept[name(c)]
	})
}

// checkReach fails unless a range reaches back exactly to the last loss in a folder that can have one of its keys.
func (g *archiveRig) checkReach(v *View, r Range, lost []Change) {
	want := max(g.removed, 1)
	for _, c := range lost {
		if g.erased[c.Item] {
			if within(r, c.Item.Key) {
				want = max(want, c.Item.ModRevision)
			}
			continue
		}
		folder := folderOf(c.Item.Key)
		first := max(folder, r.From) // then the first key of the folder from there on
		if rest, ok := strings.CutPrefix(first, folder); ok && strings.Contains(rest, "/") {
			first = folder + rest[:strings.Index(rest, "/")] + "0"
		}
		if folderOf(first) == folder && within(r, first) {
			want = max(want, c.Item.ModRevision)
		}
	}
	if got := v.Reach(r); got != want {
		g.t.Fatalf("%q reaches back to revision %d, want %d", r, got, want)
	}
}

func (g *archiveRig) checkRange(v *View, r Range, revision uint64) {
	changes, err := v.ChangesAfter(r, revision, v.revision)
	keys, keysErr := v.KeysIn(r, revision)
	if revision < max(v.Reach(r), g.horizon) {
		if !errors.Is(err, ErrCompacted) || !errors.Is(keysErr, ErrCompacted) {
			g.t.Fatalf("%q at %d, before its reach: %v, %v", r, revision, err, keysErr)
		}
		g.counts["refusals"]++
		return
	}
	if err := cmp.Or(err, keysErr); err != nil {
		g.t.Fatalf("%q at %d: %v", r, revision, err)
	}
	g.expect(fmt.Sprintf("%q after %d", r, revision), changes, g.after(r, revision))
	then, _ := g.model.at(revision)
	reverse := g.random.IntN(2) == 0
	got := slices.Collect(func(yield func(*Item) bool) { keys.Scan(r, reverse, yield) })
	if want := sorted(then, r, reverse); !slices.EqualFunc(got, want, sameItem) || keys.Count(r) != len(want) {
		g.t.Fatalf("%q at %d has %d keys: %s, want %s", r, revision, keys.Count(r), show(got), show(want))
	}
	if r.Contains(r.From) && !sameItem(keys.Get([]byte(r.From)), then[r.From]) {
		g.t.Fatalf("%q at %d is wrong", r.From, revision)
	}
	if revision+1 < v.oldest {
		g.counts["ranges"]++
	}

	later := max(revision, g.recent(40))
	changed := make(map[string]bool)
	for _, c := range g.after(r, revision) {
		if c.Item.ModRevision <= later {
			changed[c.Item.Key] = true
		}
	}
	same := slices.DeleteFunc(got, func(it *Item) bool { return changed[it.Key] })
	found, unchanged, err := v.Differences(r, revision, later, "", Undoer{})
	if err != nil || len(found) != len(changed) || unchanged != len(same) {
		g.t.Fatalf("%q from %d to %d: %d differences and %d other keys, want %d and %d: %v",
			r, revision, later, len(found), unchanged, len(changed), len(same), err)
	}
}

// kept returns the model's changes without some lost ones.
func (g *archiveRig) kept(lost []Change) []Change {
	isLost := make(map[*Item]bool)
	for _, c := range lost {
		isLost[c.Item] = true
	}
	return slices.DeleteFunc(slices.Clone(g.model.log), func(c Change) bool { return isLost[c.Item] })
}

// checkBackward reads a range between any two revisions, also across gaps.
func (g *archiveRig) checkBackward(v *View, r Range, lost []Change) {
	after, last := g.recent(300), g.recent(100)
	want := slices.DeleteFunc(g.kept(lost), func(c Change) bool {
		return !within(r, c.Item.Key) || c.Item.ModRevision <= after || c.Item.ModRevision > last
	})
	got := slices.Collect(v.ChangesBackward(r, after, last))
	slices.Reverse(got)
	g.expect(fmt.Sprintf("%q backward from %d to %d", r, last, after), got, want)
}

func (g *archiveRig) checkRevision(v *View, revision uint64, lost []Change) {
	isOther := func(c Change) bool { return c.Item.ModRevision != revision }
	got, err := v.ChangesOf(revision)
	want := slices.DeleteFunc(slices.Clone(g.model.log), isOther)
	isLost := len(slices.DeleteFunc(slices.Clone(lost), isOther)) > 0
	if len(want) > 0 && isLost != errors.Is(err, ErrCompacted) {
		g.t.Fatalf("revision %d: %v, but a change is lost: %t", revision, err, isLost)
	}
	if isKept := len(slices.DeleteFunc(g.kept(lost), isOther)) > 0; v.IsPartlyLost(revision) != (isKept && isLost) {
		g.t.Fatalf("revision %d has kept changes: %t, and lost changes: %t", revision, isKept, isLost)
	}
	if err != nil {
		return
	}
	g.expect(fmt.Sprint("revision ", revision), got, want)
	found, err := v.DifferencesOf(revision, 0, Undoer{})
	if isHidden := revision <= g.horizon && len(want) > 0; isHidden != errors.Is(err, ErrCompacted) {
		g.t.Fatalf("an undo of revision %d after a compaction at %d: %v", revision, g.horizon, err)
	}
	if err != nil {
		return
	}
	for i, c := range want {
		since := g.after(KeyRange(c.Item.Key), revision-1)
		if !sameItem(found[i].Before, c.Prev) || !sameItem(found[i].Last, since[len(since)-1].Item) {
			g.t.Fatalf("an undo of revision %d finds %+v, want that of %s", revision, found[i], showChanges(since))
		}
	}
}

func (g *archiveRig) checkHistory(v *View, key string) {
	got := slices.Collect(func(yield func(Change) bool) { v.History([]byte(key), yield) })
	kept := model{log: g.model.log, oldest: v.OldestOf(KeyRange(key))}
	want := kept.history(key)
	if i := slices.IndexFunc(want, func(c Change) bool { return c.Item.ModRevision <= g.horizon }); i >= 0 {
		want = append(want[:i], Change{Item: want[i].Item})
	}
	if !slices.EqualFunc(got, want, sameChange) {
		g.t.Fatalf("history of %q: %s, want %s", key, showChanges(got), showChanges(want))
	}
}

// checkTime fails if a range can be read at the revision for a time, but was different at that time. The time that a
// refusal names must be accepted.
func (g *archiveRig) checkTime(v *View, r Range) {
	now := minute(g.minute)
	since := v.refusal(v.horizon, r).Since
	if span := v.SpanOf(since, now); !span.IsClear() || span.Before.Revision < max(v.Reach(r), g.horizon) {
		g.t.Fatalf("%q cannot be read at the time that its refusal names: %+v", r, span)
	}
	t := minute(g.minute - g.random.IntN(150))
	span := v.SpanOf(t, now)
	if !span.IsClear() || span.Before.Revision < max(v.Reach(r), g.horizon) {
		if t >= since {
			g.t.Fatalf("%q cannot be read after the time that its refusal names: %+v", r, span)
		}
		return
	}
	for _, c := range g.after(r, 0) {
		if (c.Item.time <= t) != (c.Item.ModRevision <= span.Before.Revision) {
			g.t.Fatalf("%+v is wrong for %q, which has changed at revision %d", span, r, c.Item.ModRevision)
		}
	}
	if span.After.Revision > span.Before.Revision+1 {
		g.counts["times in a gap"]++
	}
}

func (g *archiveRig) check(m *Machine) {
	v := m.View()
	defer v.Release()
	r, lost := g.anyRange(), g.lost(v)
	if r.Contains(r.From) {
		g.checkReach(v, r, lost)
	}
	g.checkRange(v, r, g.recent(100))
	g.checkBackward(v, r, lost)
	g.checkRevision(v, g.recent(100), lost)
	g.checkHistory(v, g.key())
	g.checkTime(v, r)
	if start := g.recent(100); start < v.oldest {
		missed := slices.DeleteFunc(g.after(r, start-1), func(c Change) bool { return c.Item.ModRevision >= v.oldest })
		if only, ok := v.Missed(r, start, true, true); ok && (len(missed) > 1 || (len(missed) == 1) != (only != nil)) {
			g.t.Fatalf("a watch of %q from %d misses %s", r, start, showChanges(missed))
		}
	}
}

// TestArchiveAgainstModel begins at cluster version 5, which rises at random steps.
func TestArchiveAgainstModel(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	counts := make(map[string]int)
	for seed := range uint64(testsched.Size(t, 10, 100)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			g := &archiveRig{
				t: t, random: rand.New(rand.NewPCG(seed, 1)), m: New(Options{}), twin: New(Options{}),
				model: newModel(), erased: make(map[*Item]bool), counts: counts,
			}
			g.apply(raiseTo(kvv1.Version5))
			g.apply(putCommand("a", "so that the revision does not jump"))
			held := g.m.View() // until then, the two machines differ in what they have purged
			for step := range 400 {
				g.apply(g.command())
				if g.m.Version() >= kvv1.Version7 && g.random.IntN(25) == 0 {
					g.erase()
				}
				g.check([]*Machine{g.m, g.twin}[step%2])
				if step == 200 {
					held.Release()
				}
				if g.random.IntN(20) == 0 {
					g.twin = restored(t, persisted(t, g.twin))
					if g.twin.Hash() != g.m.Hash() || g.twin.Stats() != g.m.Stats() {
						t.Fatalf("the machines differ at step %d", step)
					}
				}
			}
		})
	}
	t.Log(counts)
	if len(counts) != 7 {
		t.Errorf("some kind of answer never came from the archive: %v", counts)
	}
}
