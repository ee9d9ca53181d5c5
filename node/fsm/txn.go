package fsm

import (
	"bytes"
	"cmp"

	"kv/node/planted"
	kvv1 "kv/proto/kv/v1"
)

// maxResponseBytes bounds what a transaction reads, in bytes. It is part of the state machine:
// all members must have the same.
const maxResponseBytes = 4 << 20

// keyValueOverhead is what a key adds to a response beside its bytes.
const keyValueOverhead = 32

// txn executes puts, deletes and reads as one change: those of a transaction, or one by itself.
// The writes are committed to the state when all operations have succeeded.
type txn struct {
	state    *state        // nil if it only reads
	command  *kvv1.Command // nil if it only reads
	keys     overlay
	revision uint64 // of the writes

	writes []*Item
	grants []uint64 // TTLs of the leases to grant, in the order of their IDs
	growth int64    // of the store, in bytes
	read   int      // bytes of the response
}

// begin returns the state's transaction, ready for the next command.
func (s *state) begin(c *kvv1.Command) *txn {
	clear(s.txn.writes)
	s.txn = txn{state: s, command: c, keys: overlay{base: currentKeys{s}}, revision: s.revision + 1, writes: s.txn.writes[:0]}
	return &s.txn
}

// commit makes the writes in the state, unless they would exceed the quota.
func (t *txn) commit() error {
	if err := t.state.fits(t.growth); err != nil {
		return err
	}
	if len(t.writes) > 0 {
		t.state.revision = t.revision
	}
	for _, ttl := range t.grants {
		_, _ = t.state.grant(ttl, t.command.GetUser(), true) // cannot fail: lease has checked
	}
	for _, it := range t.writes {
		t.state.insert(it)
	}
	return nil
}

// run executes one of the two lists of a transaction.
func (t *txn) run(req *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	if err := CheckTxn(req); err != nil {
		return nil, ErrInvalid
	}
	t.keys.written = make(map[string]*Item)
	response, ops := &kvv1.TxnResponse{Succeeded: true}, req.GetSuccess()
	for i, condition := range req.GetCompare() {
		if planted.OneCondition && i > 0 {
			break
		}
		if !holds(condition, t.keys.Get(condition.GetKey())) {
			response.Succeeded, ops = false, req.GetFailure()
			break
		}
	}
	for _, op := range ops {
		r, err := t.execute(op)
		if err != nil {
			return nil, err
		}
		if t.read > maxResponseBytes {
			return nil, ErrResultTooLarge
		}
		response.Responses = append(response.Responses, r)
	}
	return response, nil
}

func (t *txn) execute(op *kvv1.RequestOp) (*kvv1.ResponseOp, error) {
	switch op := op.GetRequest().(type) {
	case *kvv1.RequestOp_Put:
		r, err := t.put(op.Put)
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Put{Put: r}}, err
	case *kvv1.RequestOp_Delete:
		r, err := t.delete(op.Delete)
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Delete{Delete: r}}, err
	case *kvv1.RequestOp_Get:
		r := &kvv1.GetResponse{Kv: t.message(t.keys.Get(op.Get.GetKey()), false)}
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_Get{Get: r}}, nil
	default:
		return &kvv1.ResponseOp{Response: &kvv1.ResponseOp_List{List: t.list(op.(*kvv1.RequestOp_List).List)}}, nil
	}
}

// emptyPut is the response to most puts.
var emptyPut = &kvv1.PutResponse{}

func (t *txn) put(req *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	if len(req.GetKey())+len(req.GetValue()) > MaxItemBytes {
		return nil, ErrTooLarge
	}
	old := t.keys.Get(req.GetKey())
	if req.IfModRevision != nil && modRevision(old) != req.GetIfModRevision() {
		return &kvv1.PutResponse{Prev: old.Message(true)}, ErrConflict
	}
	lease, err := t.lease(req.GetLease(), req.GetTtlMs())
	if err != nil {
		return nil, err
	}
	t.write(newItem(req.GetKey(), req.GetValue(), t.revision, old, lease), old)
	if !req.GetPrev() && req.GetTtlMs() == 0 {
		return emptyPut, nil
	}
	response := new(kvv1.PutResponse)
	if req.GetPrev() {
		response.Prev = t.message(old, false)
	}
	if req.GetTtlMs() != 0 {
		response.Lease = lease
	}
	return response, nil
}

// lease returns the lease that a put attaches its key to. A lease with a TTL is granted when
// the transaction commits.
func (t *txn) lease(id, ttl uint64) (uint64, error) {
	switch {
	case id != 0 && ttl != 0:
		return 0, ErrInvalid
	case id != 0:
		_, err := t.usableLease(id)
		return id, err
	case ttl == 0:
		return 0, nil
	case t.state.leases.byID.Len()+len(t.grants) >= maxLeases:
		return 0, ErrTooManyLeases
	}
	t.grants = append(t.grants, ttl)
	return t.state.leases.last + uint64(len(t.grants)), nil
}

// usableLease returns a lease that the command may use. Errors: ErrLeaseNotFound, ErrNotOwner.
func (t *txn) usableLease(id uint64) (*lease, error) {
	l := t.state.leases.get(id)
	switch {
	case l == nil:
		return nil, ErrLeaseNotFound
	case t.command.GetOwnLeasesOnly() && l.owner != t.command.GetUser():
		return nil, ErrNotOwner
	}
	return l, nil
}

func (t *txn) delete(req *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	response := new(kvv1.DeleteResponse)
	var deleted []*Item
	if req.GetRange() != nil {
		t.keys.Scan(rangeOf(req.GetRange()), false, func(it *Item) bool {
			deleted = append(deleted, it)
			return true
		})
	} else {
		old := t.keys.Get(req.GetKey())
		if req.IfModRevision != nil && modRevision(old) != req.GetIfModRevision() {
			return &kvv1.DeleteResponse{Prev: old.Message(true)}, ErrConflict
		}
		if old != nil {
			deleted = append(deleted, old)
		}
		if req.GetPrev() {
			response.Prev = t.message(old, false)
		}
	}
	for _, it := range deleted {
		t.remove(it)
	}
	response.Deleted = uint64(len(deleted))
	return response, nil
}

// revert gives a key the value that it had at a revision, or deletes it if it did not exist then.
func (t *txn) revert(req *kvv1.RevertRequest) (*kvv1.RevertResponse, error) {
	revision, err := t.state.readable(req.GetRevision())
	if err != nil {
		return nil, err
	}
	now, then := t.keys.Get(req.GetKey()), t.state.items[string(req.GetKey())].at(revision)
	if then == nil {
		if now != nil {
			t.remove(now)
		}
		return &kvv1.RevertResponse{}, nil
	}
	it := newItem(req.GetKey(), then.Value, t.revision, now, 0)
	t.write(it, now)
	return &kvv1.RevertResponse{Kv: it.Message(false)}, nil
}

// revoke ends a lease and deletes its keys.
func (t *txn) revoke(req *kvv1.RevokeLeaseRequest) (*kvv1.RevokeLeaseResponse, error) {
	l, err := t.usableLease(req.GetLease())
	if err != nil {
		return nil, err
	}
	for _, key := range t.state.leases.keys(l.id, l.keys) {
		t.remove(t.state.items[key])
	}
	t.state.leases.unused = append(t.state.leases.unused, l)
	return &kvv1.RevokeLeaseResponse{Deleted: uint64(len(t.writes))}, nil
}

// remove deletes an existing key.
func (t *txn) remove(old *Item) { t.write(&Item{Key: old.Key, ModRevision: t.revision}, old) }

// write adds the new version of a key; old is the version that it replaces, nil if the key did
// not exist.
func (t *txn) write(it, old *Item) {
	t.writes = append(t.writes, it)
	if t.keys.written != nil { // nil if no operation follows that could read it
		t.keys.written[it.Key] = it.existing()
	}
	if !it.Deleted() {
		t.growth += int64(it.Size())
	}
	if old != nil {
		t.growth -= int64(old.Size())
	}
}

func (t *txn) list(req *kvv1.ListRequest) *kvv1.ListResponse {
	response := new(kvv1.ListResponse)
	t.keys.Scan(rangeOf(req.GetRange()), req.GetReverse(), func(it *Item) bool {
		switch {
		case req.GetCountOnly():
			response.Count++
		case req.GetLimit() > 0 && uint64(len(response.Kvs)) == req.GetLimit():
			response.More = true
		default:
			response.Kvs = append(response.Kvs, t.message(it, req.GetKeysOnly()))
		}
		return !response.More && t.read <= maxResponseBytes
	})
	return response
}

// message returns an item as a part of the response, nil for nil.
func (t *txn) message(it *Item, keysOnly bool) *kvv1.KeyValue {
	if it == nil {
		return nil
	}
	kv := it.Message(keysOnly)
	t.read += len(kv.GetKey()) + len(kv.GetValue()) + keyValueOverhead
	return kv
}

// modRevision returns the mod revision of an item, 0 if the key does not exist.
func modRevision(it *Item) uint64 {
	if it == nil {
		return 0
	}
	return it.ModRevision
}

// holds reports whether an item, nil if the key does not exist, meets a condition.
func holds(c *kvv1.Compare, it *Item) bool {
	if c.GetField() == kvv1.Compare_FIELD_VALUE {
		return it != nil && related(bytes.Compare(it.Value, c.GetValue()), c.GetRelation())
	}
	if it == nil {
		it = new(Item)
	}
	var n uint64
	switch c.GetField() {
	case kvv1.Compare_FIELD_VERSION:
		n = it.Version
	case kvv1.Compare_FIELD_CREATE_REVISION:
		n = it.CreateRevision
	case kvv1.Compare_FIELD_MOD_REVISION:
		n = it.ModRevision
	case kvv1.Compare_FIELD_LEASE:
		n = it.Lease
	}
	return related(cmp.Compare(n, c.GetNumber()), c.GetRelation())
}

// related reports whether an order, as cmp.Compare gives it, fits a relation.
func related(order int, r kvv1.Compare_Relation) bool {
	switch r {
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
	default:
		return order >= 0
	}
}
