package fsm

import (
	"bytes"
	"errors"
	"fmt"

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
	first := len(writes)
	for i, op := range ops {
		own := len(writes)
		if writes, err = checkOp(op, writes); err == nil {
			err = checkDuplicates(writes[first:own], writes[own:])
		}
		if err != nil {
			return nil, fmt.Errorf("operation %d: %w", i+1, err)
		}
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

// checkDuplicates refuses a key that one side puts and the other puts or deletes. Deletions may overlap.
func checkDuplicates(earlier, later []*kvv1.RequestOp) error {
	for _, a := range earlier {
		for _, b := range later {
			if collides(a.GetPut(), b) || collides(b.GetPut(), a) {
				return ErrDuplicateKey
			}
		}
	}
	return nil
}

// collides reports whether a put, which may be nil, has a key that another operation writes.
func collides(put *kvv1.PutRequest, op *kvv1.RequestOp) bool {
	switch key, r := put.GetKey(), op.GetDelete().GetRange(); {
	case put == nil:
		return false
	case op.GetPut() != nil:
		return bytes.Equal(key, op.GetPut().GetKey())
	case r == nil:
		return bytes.Equal(key, op.GetDelete().GetKey())
	default:
		return bytes.Compare(key, r.GetFrom()) >= 0 && (len(r.GetTo()) == 0 || bytes.Compare(key, r.GetTo()) < 0)
	}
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
