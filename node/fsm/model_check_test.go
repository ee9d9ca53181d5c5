package fsm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
)

func sameItem(a, b *Item) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && a.CreateRevision == b.CreateRevision &&
		a.ModRevision == b.ModRevision && a.Version == b.Version && a.Lease == b.Lease
}

func sameChange(a, b Change) bool { return sameItem(a.Item, b.Item) && sameItem(a.Prev, b.Prev) }

func sameResult(got, want Result) bool {
	return got.Revision == want.Revision && got.Err == want.Err && (got.Response == nil) == (want.Response == nil) &&
		proto.Equal(got.Response, want.Response)
}

// checkView compares a view with a copy of the model from the time when the view was taken.
func (m *model) checkView(t *rapid.T, v *View) {
	if v.Revision() != m.revision || v.Oldest() != m.oldest || v.liveBytes != m.bytes() || len(v.members) != len(m.members) {
		t.Fatalf("%d bytes at revision %d, oldest %d, %d members, want %d at %d, oldest %d, %d", v.liveBytes,
			v.Revision(), v.Oldest(), len(v.members), m.bytes(), m.revision, m.oldest, len(m.members))
	}
	m.checkKeys(t, v, 0)
	for range 2 {
		m.checkKeys(t, v, m.anyRevision(t))
	}
	m.checkChanges(t, v)
	c := &kvv1.TxnRequest{Success: []*kvv1.RequestOp{{Request: &kvv1.RequestOp_List{List: m.anyList(t)}}, {Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: anyKey(t)}}}}}
	want, wantErr := m.clone().txn(c)
	if got, err := v.Txn(c); !errors.Is(err, wantErr) || !proto.Equal(got, want) {
		t.Fatalf("reading transaction %v: %v, error %v, want %v, error %v", c, got, err, want, wantErr)
	}
}

// checkKeys compares what a view shows of a revision.
func (m *model) checkKeys(t *rapid.T, v *View, revision uint64) {
	want, wantErr := m.at(revision)
	keys, err := v.Keys(revision)
	if !errors.Is(err, wantErr) || (err == nil) != (wantErr == nil) {
		t.Fatalf("keys at %d of %d..%d: error %v, want %v", revision, m.oldest, m.revision, err, wantErr)
	}
	if err != nil {
		return
	}
	for _, key := range append(slices.Clone(someKeys), "not there") {
		if got := keys.Get([]byte(key)); !sameItem(got, want[key]) {
			t.Fatalf("%q at %d is %+v, want %+v", key, revision, got, want[key])
		}
	}
	r := rangeOf(anyRange(t))
	for _, r := range []Range{{}, r} {
		for _, reverse := range []bool{false, true} {
			var got []*Item
			keys.Scan(r, reverse, func(it *Item) bool { got = append(got, it); return true })
			all := sorted(want, r, reverse)
			if !slices.EqualFunc(got, all, sameItem) {
				t.Fatalf("range %q, reverse %t, at %d has %s, want %s", r, reverse, revision, show(got), show(all))
			}
			if n := keys.Count(r); n != len(all) {
				t.Fatalf("range %q at %d counts %d keys, want %d", r, revision, n, len(all))
			}
			n := 0
			keys.Scan(r, reverse, func(*Item) bool { n++; return n < 2 })
			if n != min(2, len(all)) {
				t.Fatalf("a scan that should stop early reached item %d", n)
			}
		}
	}
}

func (m *model) checkChanges(t *rapid.T, v *View) {
	for _, from := range []uint64{0, m.anyRevision(t)} {
		var got []Change
		v.Changes(from, func(c Change) bool { got = append(got, c); return true })
		if want := m.changes(from); !slices.EqualFunc(got, want, sameChange) {
			t.Fatalf("changes from %d on, oldest %d: %s, want %s", from, m.oldest, showChanges(got), showChanges(want))
		}
	}
	key := anyKey(t)
	var got []Change
	v.History(key, func(c Change) bool { got = append(got, c); return true })
	if want := m.history(string(key)); !slices.EqualFunc(got, want, sameChange) {
		t.Fatalf("history of %q, oldest %d: %s, want %s", key, m.oldest, showChanges(got), showChanges(want))
	}
}

// checkMachine compares what a view does not have.
func (m *model) checkMachine(t *rapid.T, machine *Machine) {
	if index, _ := machine.Applied(); index != m.index {
		t.Fatalf("applied %d, want %d", index, m.index)
	}
	want := Stats{
		Revision: m.revision, Oldest: m.oldest, Keys: len(m.live), Leases: len(m.leases), LastGrant: m.lastGrant,
		LiveBytes: m.bytes(), Quota: m.quota, HistoryChanges: len(m.changes(0)), Sessions: len(m.sessions),
		Resumable: m.oldest,
	}
	for _, c := range m.changes(0) {
		if c.Prev != nil {
			want.HistoryBytes += sizeOf(c.Prev)
		}
	}
	if got := machine.Stats(); got != want {
		t.Fatalf("the store has %+v, want %+v", got, want)
	}
	for _, key := range someKeys {
		if it, revision, applied := machine.Get([]byte(key)); !sameItem(it, m.live[key]) || revision != m.revision || applied != m.index {
			t.Fatalf("%q is %+v at %d, want %+v at %d", key, it, revision, m.live[key], m.revision)
		}
	}
	m.checkLeases(t, machine)
}

func (m *model) checkLeases(t *rapid.T, machine *Machine) {
	var want []Lease
	for _, id := range m.leaseIDs() {
		want = append(want, Lease{ID: id, Grant: m.leases[id].grant, TTL: (&lease{ttl: m.leases[id].ttl}).public().TTL, Keys: len(m.keysOf(id))})
		want[len(want)-1].Ephemeral = m.leases[id].ephemeral
	}
	if got := machine.Leases(0, 1000); !slices.Equal(got, want) {
		t.Fatalf("leases %+v, want %+v", got, want)
	}
	after, most := m.anyLease(t), rapid.IntRange(1, 3).Draw(t, "most")
	page := slices.DeleteFunc(slices.Clone(want), func(l Lease) bool { return l.ID <= after })
	page = page[:min(most, len(page))]
	if got := machine.Leases(after, most); !slices.Equal(got, page) {
		t.Fatalf("%d leases after %d: %+v, want %+v", most, after, got, page)
	}
	for _, l := range want {
		keys := m.keysOf(l.ID)
		if got, ok := machine.Lease(l.ID); !ok || got != l || !slices.Equal(machine.LeaseKeys(l.ID, "", 1000), keys) {
			t.Fatalf("lease %+v, %t, with %q, want %+v with %q", got, ok, machine.LeaseKeys(l.ID, "", 1000), l, keys)
		}
		if got := machine.LeaseKeys(l.ID, "", 1); !slices.Equal(got, keys[:min(1, len(keys))]) {
			t.Fatalf("first key of lease %d: %q", l.ID, got)
		}
	}
	slices.SortFunc(want, func(a, b Lease) int { return cmp.Compare(a.Grant, b.Grant) })
	if got := machine.LeasesByGrant(0, 1000); !slices.Equal(got, want) {
		t.Fatalf("leases by grant %+v, want %+v", got, want)
	}
	if _, ok := machine.Lease(m.lastLease + 3); ok {
		t.Fatal("a lease exists before it is granted")
	}
}

// show writes items as KEY=VALUE@create-mod#version~lease, and a deletion as
// KEY@mod!, for a person who looks for the difference.
func show(items []*Item) string {
	var out []string
	for _, it := range items {
		switch {
		case it == nil:
			out = append(out, "nil")
		case it.Version == 0:
			out = append(out, fmt.Sprintf("%q@%d!", it.Key, it.ModRevision))
		default:
			out = append(out, fmt.Sprintf("%q=%q@%d-%d#%d~%d", it.Key, it.Value, it.CreateRevision, it.ModRevision, it.Version, it.Lease))
		}
	}
	return "[" + strings.Join(out, " ") + "]"
}

func showChanges(changes []Change) string {
	var out []string
	for _, c := range changes {
		out = append(out, show([]*Item{c.Prev, c.Item}))
	}
	return strings.Join(out, ", ")
}

func showResult(r Result) string {
	return fmt.Sprintf("revision %d, error %v, response %v", r.Revision, r.Err, r.Response)
}
