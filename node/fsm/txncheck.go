package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// ReadOnly reports whether neither list of a transaction writes.
func ReadOnly(req *kvv1.TxnRequest) bool {
	for _, ops := range [][]*kvv1.RequestOp{req.GetSuccess(), req.GetFailure()} {
		for _, op := range ops {
			if op.GetPut() != nil || op.GetDelete() != nil || op.GetTxn() != nil && !ReadOnly(op.GetTxn()) {
				return false
			}
		}
	}
	return true
}

// Txn executes a transaction that only reads; see ReadOnly. Errors: ErrInvalid,
// ErrResultTooLarge, ErrTooMuchWork, ErrCompacted, ErrFutureRevision.
func (v *View) Txn(req *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	if !ReadOnly(req) {
		return nil, ErrInvalid
	}
	t := &txn{view: v}
	t.keys.base = t.viewAt(v.revision)
	return t.run(req)
}

// CheckTxn returns why a transaction is invalid, or nil. The machine refuses an invalid one with
// ErrInvalid.
func CheckTxn(req *kvv1.TxnRequest) error {
	_, err := checkTxn(req, nil)
	return err
}

// ErrDuplicateKey is an error of CheckTxn: two versions of a key at one revision could not be told apart.
var ErrDuplicateKey = errors.New("an earlier operation writes the same key")

// checkTxn appends the puts and deletions of both lists to writes. Only one list runs, so they may share keys.
func checkTxn(req *kvv1.TxnRequest, writes []*kvv1.RequestOp) (_ []*kvv1.RequestOp, err error) {
	for i, condition := range req.GetCompare() {
		if err := checkCompare(condition); err != nil {
			return nil, fmt.Errorf("condition %d: %w", i+1, err)
		}
	}
	if writes, err = checkOps(req.GetSuccess(), writes); err != nil {
		return nil, fmt.Errorf("then: %w", err)
	}
	if writes, err = checkOps(req.GetFailure(), writes); err != nil {
		return nil, fmt.Errorf("else: %w", err)
	}
	return writes, nil
}

func checkCompare(c *kvv1.Compare) error {
	if len(c.GetKey()) > 0 && c.GetRange() != nil {
		return errKeyAndRange
	}
	if _, known := kvv1.Compare_Field_name[int32(c.GetField())]; !known || c.GetField() == kvv1.Compare_FIELD_UNSPECIFIED {
		return errors.New("the field is missing")
	}
	if _, known := kvv1.Compare_Relation_name[int32(c.GetRelation())]; !known || c.GetRelation() == kvv1.Compare_RELATION_UNSPECIFIED {
		return errors.New("the relation is missing")
	}
	return nil
}

// checkOps checks a list of operations, and appends its puts and deletions to writes.
func checkOps(ops, writes []*kvv1.RequestOp) (_ []*kvv1.RequestOp, err error) {
	written := writeSet{isPut: make(map[string]bool, len(ops))}
	for i, op := range ops {
		own := len(writes)
		if writes, err = checkOp(op, writes); err == nil {
			err = written.add(i, writes[own:])
		}
		if err != nil {
			return nil, fmt.Errorf("operation %d: %w", i+1, err)
		}
	}
	if i, found := written.putInRange(); found {
		return nil, fmt.Errorf("operation %d: %w", i+1, ErrDuplicateKey)
	}
	return writes, nil
}

// checkOp checks an operation for fields that apply only to a request by itself, and appends its puts and
// deletions to writes.
func checkOp(op *kvv1.RequestOp, writes []*kvv1.RequestOp) (_ []*kvv1.RequestOp, err error) {
	var alone bool
	switch r := op.GetRequest().(type) {
	case *kvv1.RequestOp_Put:
		alone = r.Put.IfModRevision != nil || r.Put.GetRequestId() != nil
		writes = append(writes, op)
	case *kvv1.RequestOp_Delete:
		if len(r.Delete.GetKey()) > 0 && r.Delete.GetRange() != nil {
			return nil, errKeyAndRange
		}
		alone = r.Delete.IfModRevision != nil || r.Delete.GetRequestId() != nil
		writes = append(writes, op)
	case *kvv1.RequestOp_Get:
		alone = r.Get.GetConsistency() != 0 || r.Get.GetRevision() != 0
	case *kvv1.RequestOp_List:
		alone = r.List.GetConsistency() != 0
	case *kvv1.RequestOp_Txn:
		alone = r.Txn.GetRequestId() != nil
		writes, err = checkTxn(r.Txn, writes)
	default:
		return nil, errors.New("the kind is missing")
	}
	if alone {
		return nil, errAlone
	}
	return writes, err
}

var (
	errAlone       = errors.New("expected revisions, request IDs, consistency levels and the revision of a get do not apply in a transaction")
	errKeyAndRange = errors.New("a key and a range exclude each other")
)

// writeSet is what some operations write. A key that one puts, no other may put or delete. Deletions may overlap.
type writeSet struct {
	isPut        map[string]bool // of single keys
	puts, ranges []numberedWrite // the ranges are deleted
}

// numberedWrite is a put or a deletion, with the number of the operation that is or contains it.
type numberedWrite struct {
	op   int
	keys Range // a put has only From
}

// add adds the writes of one operation, and checks those of single keys. They may share keys, since they may be of both
// lists of a transaction.
func (w *writeSet) add(number int, writes []*kvv1.RequestOp) error {
	if slices.ContainsFunc(writes, w.collides) {
		return ErrDuplicateKey
	}
	for _, op := range writes {
		switch deletion := op.GetDelete(); {
		case op.GetPut() != nil:
			key := string(op.GetPut().GetKey())
			w.isPut[key], w.puts = true, append(w.puts, numberedWrite{number, Range{From: key}})
		case deletion.GetRange() != nil:
			w.ranges = append(w.ranges, numberedWrite{number, rangeOf(deletion.GetRange())})
		case !w.isPut[string(deletion.GetKey())]:
			w.isPut[string(deletion.GetKey())] = false
		}
	}
	return nil
}

func (w *writeSet) collides(op *kvv1.RequestOp) bool {
	if put := op.GetPut(); put != nil {
		_, written := w.isPut[string(put.GetKey())]
		return written
	}
	return op.GetDelete().GetRange() == nil && w.isPut[string(op.GetDelete().GetKey())]
}

// putInRange finds two operations of which one puts a key in a range that the other deletes. It returns the number of
// the later one. It sorts the puts, so that its time does not grow with the product of puts and ranges.
func (w *writeSet) putInRange() (op int, found bool) {
	if len(w.ranges) == 0 {
		return 0, false
	}
	byKey := func(a, b numberedWrite) int { return strings.Compare(a.keys.From, b.keys.From) }
	slices.SortStableFunc(w.puts, byKey)
	other := make([]int, len(w.puts)) // for each put, the next one of another operation
	for i := range slices.Backward(w.puts) {
		other[i] = i + 1
		if i+1 < len(w.puts) && w.puts[i+1].op == w.puts[i].op {
			other[i] = other[i+1]
		}
	}
	for _, deleted := range w.ranges {
		i, _ := slices.BinarySearchFunc(w.puts, deleted, byKey)
		if i < len(w.puts) && w.puts[i].op == deleted.op {
			i = other[i]
		}
		if i < len(w.puts) && deleted.keys.below(w.puts[i].keys.From) {
			return max(w.puts[i].op, deleted.op), true
		}
	}
	return 0, false
}

// CheckPut returns why a put is invalid, or nil. The machine refuses an invalid one with ErrInvalid.
func CheckPut(req *kvv1.PutRequest) error {
	switch {
	case req.GetLease() != 0 && req.GetTtlMs() != 0:
		return errors.New("a lease and a time to live exclude each other")
	case req.GetKeepLease() && (req.GetLease() != 0 || req.GetTtlMs() != 0):
		return errors.New("a put that keeps the lease cannot have a lease or a time to live")
	case req.GetKeepValue() && len(req.GetValue()) > 0:
		return errors.New("a put that keeps the value cannot have a value")
	}
	return nil
}
