package fsm

import (
	"bytes"
	"math"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
)

// The keys are few, so that commands often meet the same ones. anyKey adds others.
var someKeys = []string{"", "a", "a/1", "a/2", "a/3", "ab", "b", "b\xff", "\xff", "\xff\xff"}

func anyKey(t *rapid.T) []byte {
	if rapid.IntRange(0, 9).Draw(t, "wide") == 0 {
		return rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "key")
	}
	return []byte(rapid.SampledFrom(someKeys).Draw(t, "key"))
}

func anyRange(t *rapid.T) *kvv1.Range {
	r := &kvv1.Range{From: anyKey(t)}
	if rapid.IntRange(0, 3).Draw(t, "bounded") > 0 {
		r.To = anyKey(t)
	}
	return r
}

func anyValue(t *rapid.T) []byte {
	if rapid.IntRange(0, 9).Draw(t, "big") == 0 {
		return bytes.Repeat([]byte{'x'}, rapid.IntRange(20, 80).Draw(t, "size"))
	}
	return rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 0, 3).Draw(t, "value")
}

// seldom is true in one case of n.
func seldom(t *rapid.T, n int, what string) bool { return rapid.IntRange(1, n).Draw(t, what) == n }

// anyRevision is mostly near a border: 0, the oldest, the newest, or beyond.
func (m *model) anyRevision(t *rapid.T) uint64 {
	near := rapid.SampledFrom([]uint64{0, m.oldest, m.revision}).Draw(t, "near")
	if near == 0 {
		return rapid.Uint64Range(0, m.revision+1).Draw(t, "revision")
	}
	return max(near+rapid.Uint64Range(0, 4).Draw(t, "off"), 2) - 2
}

// anyLease is none, a lease that is there, or one that was or will be.
func (m *model) anyLease(t *rapid.T) uint64 {
	if ids := m.leaseIDs(); len(ids) > 0 && !seldom(t, 4, "odd lease") {
		return rapid.SampledFrom(ids).Draw(t, "lease")
	}
	return rapid.Uint64Range(0, m.lastLease+1).Draw(t, "lease")
}

func anyTTL(t *rapid.T) uint64 {
	return rapid.SampledFrom([]uint64{100, 5000, 5000, math.MaxUint64, 0}).Draw(t, "ttl")
}

func (m *model) anyPut(t *rapid.T) *kvv1.PutRequest {
	p := &kvv1.PutRequest{Key: anyKey(t), Value: anyValue(t), Prev: rapid.Bool().Draw(t, "prev")}
	switch rapid.IntRange(0, 9).Draw(t, "bond") {
	case 0, 1, 2:
		p.Lease = m.anyLease(t)
	case 3, 4:
		p.TtlMs = anyTTL(t)
	case 5:
		if seldom(t, 5, "both") {
			p.Lease, p.TtlMs = m.anyLease(t), anyTTL(t)
		}
	}
	if seldom(t, 5, "keep") {
		p.KeepValue, p.KeepLease = rapid.Bool().Draw(t, "keep value"), rapid.Bool().Draw(t, "keep lease")
		if p.KeepValue && !seldom(t, 8, "value too") {
			p.Value = nil
		}
		if p.KeepLease && !seldom(t, 8, "lease too") {
			p.Lease, p.TtlMs = 0, 0
		}
	}
	return p
}

// anyCondition is none, or often the mod revision of the key.
func (m *model) anyCondition(t *rapid.T, key []byte) *uint64 {
	revision := modRevision(m.live[string(key)])
	switch rapid.IntRange(0, 5).Draw(t, "condition") {
	case 0:
		return &revision
	case 1:
		revision = m.anyRevision(t)
		return &revision
	}
	return nil
}

func anyDelete(t *rapid.T) *kvv1.DeleteRequest {
	if seldom(t, 4, "range") {
		return &kvv1.DeleteRequest{Range: anyRange(t), Prev: rapid.Bool().Draw(t, "prev")}
	}
	return &kvv1.DeleteRequest{Key: anyKey(t), Prev: rapid.Bool().Draw(t, "prev")}
}

func (m *model) anyList(t *rapid.T) *kvv1.ListRequest {
	l := &kvv1.ListRequest{Range: anyRange(t), Reverse: rapid.Bool().Draw(t, "reverse"), Limit: rapid.Uint64Range(0, 3).Draw(t, "limit")}
	switch rapid.IntRange(0, 3).Draw(t, "what") {
	case 0:
		l.KeysOnly = true
	case 1:
		l.CountOnly = true
	}
	l.Count, l.SortBy = rapid.Bool().Draw(t, "count"), kvv1.SortBy(rapid.IntRange(0, 5).Draw(t, "sort"))
	for _, field := range []*uint64{&l.Revision, &l.MinModRevision, &l.MaxModRevision, &l.MinCreateRevision, &l.MaxCreateRevision} {
		if seldom(t, 5, "set") {
			*field = m.anyRevision(t)
		}
	}
	return l
}

func (m *model) anyOp(t *rapid.T, depth int) *kvv1.RequestOp {
	if depth > 0 && seldom(t, 6, "nested") {
		return txnOp(m.anyTxn(t, depth-1))
	}
	switch rapid.IntRange(0, 6).Draw(t, "op") {
	case 0, 1, 2:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: m.anyPut(t)}}
	case 3, 4:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: anyDelete(t)}}
	case 5:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: anyKey(t)}}}
	}
	return &kvv1.RequestOp{Request: &kvv1.RequestOp_List{List: m.anyList(t)}}
}

// anyOps is a branch; one that writes a key twice only now and then.
func (m *model) anyOps(t *rapid.T, depth int) (ops []*kvv1.RequestOp) {
	bad := seldom(t, 20, "invalid branch")
	for range rapid.IntRange(0, 6).Draw(t, "ops") {
		next := append(ops, m.anyOp(t, depth))
		if bad || validBranch(next) {
			ops = next
		}
	}
	return ops
}

// anyCompare often compares with what is there.
func (m *model) anyCompare(t *rapid.T) *kvv1.Compare {
	c := &kvv1.Compare{
		Key:      anyKey(t),
		Field:    kvv1.Compare_Field(rapid.IntRange(1, 5).Draw(t, "field")),
		Relation: kvv1.Compare_Relation(rapid.IntRange(1, 6).Draw(t, "relation")),
	}
	it := m.live[string(c.GetKey())]
	if it == nil || !rapid.Bool().Draw(t, "as it is") {
		it = &Item{Value: anyValue(t), Version: 1, CreateRevision: m.anyRevision(t), ModRevision: m.anyRevision(t), Lease: m.anyLease(t)}
	}
	c.Number = map[kvv1.Compare_Field]uint64{
		kvv1.Compare_FIELD_VERSION: it.Version, kvv1.Compare_FIELD_CREATE_REVISION: it.CreateRevision,
		kvv1.Compare_FIELD_MOD_REVISION: it.ModRevision, kvv1.Compare_FIELD_LEASE: it.Lease,
	}[c.GetField()]
	if c.GetField() == kvv1.Compare_FIELD_VALUE {
		c.Value = it.Value
	}
	if seldom(t, 3, "range") {
		c.Key, c.Range = nil, anyRange(t)
	}
	return c
}

func (m *model) anyTxn(t *rapid.T, depth int) *kvv1.TxnRequest {
	c := &kvv1.TxnRequest{Success: m.anyOps(t, depth), Failure: m.anyOps(t, depth)}
	for range rapid.IntRange(0, 2).Draw(t, "comparisons") {
		c.Compare = append(c.Compare, m.anyCompare(t))
	}
	return c
}

// anyRequestID returns an ID near the last ones of a session: new, repeated, acknowledged or too high.
func (m *model) anyRequestID(t *rapid.T) *kvv1.RequestID {
	s := &kvv1.RequestID{Session: rapid.Uint64Range(1, modelSessions+2).Draw(t, "session")}
	var done uint64
	for _, known := range m.sessions {
		if known.id == s.GetSession() {
			done = known.acknowledged
		}
	}
	s.Sequence = max(done+rapid.Uint64Range(0, modelResults+3).Draw(t, "sequence"), 2) - 1
	switch rapid.IntRange(0, 7).Draw(t, "acknowledged") {
	case 0:
		s.Acknowledged = s.GetSequence()
	case 1:
		s.Acknowledged = done + 1
	case 2:
		s.Acknowledged = done
	case 3:
		if seldom(t, 5, "absurd") {
			s.Acknowledged = s.GetSequence() + 1
		}
	}
	s.Opened = max(rapid.SampledFrom([]uint64{0, m.forgotten, m.forgotten, m.index}).Draw(t, "opened")+
		rapid.Uint64Range(0, 1).Draw(t, "later"), 1) - 1
	return s
}

// anyCommand is the next command of a log that has made m.
func (m *model) anyCommand(t *rapid.T) *kvv1.Command {
	c := m.anyOperation(t)
	if rapid.IntRange(0, 2).Draw(t, "identified") == 0 {
		id := m.anyRequestID(t)
		for _, s := range m.sessions {
			if r, kept := s.results[id.GetSequence()]; kept && s.id == id.GetSession() && !seldom(t, 4, "reused") {
				c = proto.CloneOf(r.request)
			}
		}
		identified(c, id)
	}
	return c
}

func (m *model) anyOperation(t *rapid.T) *kvv1.Command {
	switch rapid.IntRange(0, 29).Draw(t, "kind") {
	case 0, 1, 2, 3, 4, 5, 6, 7:
		p := m.anyPut(t)
		p.IfModRevision = m.anyCondition(t, p.GetKey())
		return &kvv1.Command{Op: &kvv1.Command_Put{Put: p}}
	case 8, 9, 10, 11:
		d := anyDelete(t)
		if d.GetRange() == nil {
			d.IfModRevision = m.anyCondition(t, d.GetKey())
		}
		return &kvv1.Command{Op: &kvv1.Command_Delete{Delete: d}}
	case 12, 13, 14, 15, 16, 17, 18:
		return &kvv1.Command{Op: &kvv1.Command_Txn{Txn: m.anyTxn(t, 2)}}
	case 19, 20:
		return revertCommand(string(anyKey(t)), m.anyRevision(t))
	case 21, 22:
		return compactCommand(m.anyRevision(t))
	case 23, 24:
		c := grantCommand(anyTTL(t))
		c.GetGrantLease().Lease = rapid.SampledFrom([]uint64{0, m.anyLease(t), m.lastLease + 1, m.lastLease + 2, math.MaxUint64}).Draw(t, "id")
		return c
	case 25, 26:
		c := revokeCommand(m.anyLease(t))
		c.ExpiredGrant = rapid.SampledFrom([]uint64{0, m.leases[c.GetRevokeLease().GetLease()].grant, 1}).Draw(t, "grant")
		return c
	case 27:
		quota := rapid.SampledFrom([]uint64{0, 0, m.bytes(), m.bytes() + 10, m.bytes() + 250, m.bytes() + 700, 1}).Draw(t, "quota")
		return setQuota(quota)
	case 28:
		return setMember(rapid.SampledFrom([]string{"n1", "n2"}).Draw(t, "name"), rapid.SampledFrom([]string{"i1", "i2"}).Draw(t, "incarnation"), "", "")
	}
	return removeMember(rapid.SampledFrom([]string{"n1", "n2"}).Draw(t, "name"), rapid.SampledFrom([]string{"i1", "i2"}).Draw(t, "incarnation"))
}
