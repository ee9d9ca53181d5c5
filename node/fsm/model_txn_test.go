package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	kvv1 "kv/proto/kv/v1"
)

// txn executes a transaction. On an error it may have changed m in part.
func (m *model) txn(c *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	if len(c.GetCompare())+len(c.GetSuccess())+len(c.GetFailure()) > 0 &&
		(!validBranch(c.GetSuccess()) || !validBranch(c.GetFailure())) {
		return nil, ErrInvalid
	}
	out := &kvv1.TxnResponse{Succeeded: true}
	before, _ := m.at(m.revision)
	for _, cond := range c.GetCompare() {
		items := []*Item{before[string(cond.GetKey())]}
		if cond.GetRange() != nil {
			if items = sorted(before, rangeOf(cond.GetRange()), false); items == nil {
				items = []*Item{nil}
			}
		}
		for _, it := range items {
			out.Succeeded = out.Succeeded && m.holds(cond, it)
		}
	}
	branch := c.GetFailure()
	if out.Succeeded {
		branch = c.GetSuccess()
	}
	for _, op := range branch {
		r, err := m.op(op)
		if err != nil {
			return nil, err
		}
		out.Responses = append(out.Responses, r)
	}
	return out, nil
}

// written is the range of keys that an operation writes.
func written(op *kvv1.RequestOp) (r Range, ok bool) {
	key := op.GetDelete().GetKey()
	switch {
	case op.GetPut() != nil:
		key = op.GetPut().GetKey()
	case op.GetDelete() == nil:
		return r, false
	case op.GetDelete().GetRange() != nil:
		r = rangeOf(op.GetDelete().GetRange())
		return r, r.To == "" || r.From < r.To
	}
	return Range{string(key), string(key) + "\x00"}, true
}

// flat returns an operation and all that are nested in it.
func flat(op *kvv1.RequestOp) []*kvv1.RequestOp {
	all := []*kvv1.RequestOp{op}
	for _, nested := range slices.Concat(op.GetTxn().GetSuccess(), op.GetTxn().GetFailure()) {
		all = append(all, flat(nested)...)
	}
	return all
}

// overwrites reports whether b may write a key that a may put.
func overwrites(a, b *kvv1.RequestOp) bool {
	for _, put := range flat(a) {
		for _, other := range flat(b) {
			if r, ok := written(other); ok && put.GetPut() != nil && within(r, string(put.GetPut().GetKey())) {
				return true
			}
		}
	}
	return false
}

// validBranch reports whether a branch cannot write a key twice.
func validBranch(ops []*kvv1.RequestOp) bool {
	for i, op := range ops {
		for j, other := range ops {
			if i != j && overwrites(op, other) {
				return false
			}
		}
		if !validBranch(op.GetTxn().GetSuccess()) || !validBranch(op.GetTxn().GetFailure()) {
			return false
		}
	}
	return true
}

// holds reports whether a condition is met.
func (m *model) holds(c *kvv1.Compare, it *Item) bool {
	if c.GetField() == kvv1.Compare_FIELD_VALUE && it == nil {
		return false
	}
	if it == nil {
		it = new(Item)
	}
	var order int
	switch c.GetField() {
	case kvv1.Compare_FIELD_VALUE:
		order = bytes.Compare(it.Value, c.GetValue())
	case kvv1.Compare_FIELD_VERSION:
		order = cmp.Compare(it.Version, c.GetNumber())
	case kvv1.Compare_FIELD_CREATE_REVISION:
		order = cmp.Compare(it.CreateRevision, c.GetNumber())
	case kvv1.Compare_FIELD_MOD_REVISION:
		order = cmp.Compare(it.ModRevision, c.GetNumber())
	case kvv1.Compare_FIELD_LEASE:
		order = cmp.Compare(it.Lease, c.GetNumber())
	}
	switch c.GetRelation() {
	case kvv1.Compare_RELATION_EQUAL:
		return order == 0
	case kvv1.Compare_RELATION_NOT_EQUAL:
		return order != 0
	case kvv1.Compare_RELATION_LESS:
		return order < 0
	case kvv1.Compare_RELATION_GREATER:
		return order > 0
	case kvv1.Compare_RELATION_LESS_OR_EQUAL:
		return order <= 0
	case kvv1.Compare_RELATION_GREATER_OR_EQUAL:
		return order >= 0
	}
	return false
}

// op executes one operation of a transaction.
func (m *model) op(op *kvv1.RequestOp) (*kvv1.ResponseOp, error) {
	switch o := op.GetRequest().(type) {
	case *kvv1.RequestOp_Put:
		r, err := m.put(o.Put)
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Put{Put: r}}, err
	case *kvv1.RequestOp_Delete:
		r, err := m.delete(o.Delete)
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Delete{Delete: r}}, err
	case *kvv1.RequestOp_Get:
		it := m.live[string(o.Get.GetKey())]
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Get{Get: &kvv1.GetResponse{Kv: keyValueOf(it, false)}}}, nil
	case *kvv1.RequestOp_List:
		r, err := m.list(o.List)
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_List{List: r}}, err
	case *kvv1.RequestOp_Txn:
		r, err := m.txn(o.Txn)
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Txn{Txn: r}}, err
	}
	return nil, ErrInvalid
}

func (m *model) list(l *kvv1.ListRequest) (*kvv1.ListResponse, error) {
	items, err := m.at(l.GetRevision())
	if l.GetRevision() == 0 {
		items = m.live
	}
	all, out := sorted(items, rangeOf(l.GetRange()), false), new(kvv1.ListResponse)
	if l.GetCount() || l.GetCountOnly() {
		out.Count = uint64(len(all))
	}
	all = slices.DeleteFunc(all, func(it *Item) bool {
		return l.GetCountOnly() || it.ModRevision < l.GetMinModRevision() || it.CreateRevision < l.GetMinCreateRevision() ||
			it.ModRevision > cmp.Or(l.GetMaxModRevision(), 1<<60) || it.CreateRevision > cmp.Or(l.GetMaxCreateRevision(), 1<<60)
	})
	rank := func(it *Item) string {
		digits := func(n uint64) string { return fmt.Sprintf("%020d", n) }
		return []string{it.Key, it.Key, digits(it.CreateRevision), digits(it.ModRevision), digits(it.Version), string(it.Value)}[l.GetSortBy()]
	}
	slices.SortStableFunc(all, func(a, b *Item) int {
		if l.GetReverse() {
			a, b = b, a
		}
		return cmp.Compare(rank(a), rank(b))
	})
	for i, it := range all {
		if l.GetLimit() > 0 && uint64(i) == l.GetLimit() {
			out.More = true
			break
		}
		out.Kvs = append(out.Kvs, keyValueOf(it, l.GetKeysOnly()))
	}
	return out, err
}
