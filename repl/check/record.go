package check

import (
	"errors"
	"fmt"
	"slices"

	"kv/client"
	"kv/proto/kverr"
)

// Pending is an operation that has begun. Exactly one of its methods must be called when it
// ends. A nil Pending records nothing.
type Pending struct {
	history *History
	key     *keyHistory
	op      *Operation
}

// Put records the result of a put, or of a CAS.
func (p *Pending) Put(r client.PutResult, err error) {
	p.wrote(r.Header, false, err)
}

// Delete records the result of a delete.
func (p *Pending) Delete(r client.DeleteResult, err error) {
	p.wrote(r.Header, r.Deleted == 0, err)
}

// Get records the result of a get. A get that failed says nothing, and is dropped.
func (p *Pending) Get(r client.GetResult, err error) {
	if err != nil {
		p.drop()
		return
	}
	p.end(func(o *Operation) { o.found(r.Header, r.KV) })
}

// found fills in the answer of a get.
func (o *Operation) found(h client.Header, kv *client.KeyValue) {
	o.Member, o.Revision, o.Absent = h.Member, h.Revision, kv == nil
	if kv != nil {
		o.Value, o.Revision = shorten(kv.Value), kv.ModRevision
	}
}

// wrote records the end of a write.
func (p *Pending) wrote(h client.Header, absent bool, err error) {
	var failure *kverr.Error
	switch {
	case p == nil:
	case err == nil:
		p.end(func(o *Operation) { o.Absent, o.Revision, o.Member = absent, h.Revision, h.Member })
	case client.OutcomeOf(err) != client.NotDone:
		p.end(func(o *Operation) { o.Unknown = true })
	case p.op.Kind == CAS && errors.Is(err, client.ErrConflict) && errors.As(err, &failure):
		p.end(func(o *Operation) { o.Refused, o.Revision = true, failure.Revision })
	default:
		p.drop()
	}
}

// PendingTxn is a transaction that has begun. End must be called when it ends. A nil PendingTxn
// records nothing.
type PendingTxn struct{ parts []*Pending }

// ErrTxn reports a transaction that cannot be recorded.
var ErrTxn = errors.New("cannot record this transaction")

// BeginTxn records that a client begins a transaction. It must get or put each key once, depend
// on nothing but revisions of those keys (client.ModRevisionIs), and otherwise get the same keys
// in the same order. Otherwise the error is ErrTxn.
func (h *History) BeginTxn(clientID int, t client.Txn) (*PendingTxn, error) {
	if h == nil {
		return nil, nil
	}
	ops, err := partsOf(t)
	if err != nil {
		return nil, err
	}
	for i := range ops {
		ops[i].Client = clientID
	}
	return &PendingTxn{h.begin(ops)}, nil
}

// partsOf returns an operation for each key of a transaction.
func partsOf(t client.Txn) ([]Operation, error) {
	if len(t.Then) != len(t.Else) {
		return nil, fmt.Errorf("%w: Then and Else differ in length", ErrTxn)
	}
	txn, ops, position := &Txn{Parts: len(t.Then)}, make([]Operation, len(t.Then)), map[string]int{}
	for i, op := range t.Then {
		o := Operation{Kind: Get, Key: op.Key, Txn: txn}
		if op.Kind == client.KindPut {
			o.Kind, o.Value = Put, shorten(op.Value)
		}
		if e := t.Else[i]; op.Kind != client.KindPut && op.Kind != client.KindGet || e.Kind != client.KindGet || e.Key != op.Key {
			return nil, fmt.Errorf("%w: operation %d is no put or get with a get of the same key in Else", ErrTxn, i+1)
		}
		if op.KeepValue {
			return nil, fmt.Errorf("%w: operation %d puts an unknown value", ErrTxn, i+1)
		}
		ops[i], position[op.Key] = o, i
	}
	if len(position) < len(ops) {
		return nil, fmt.Errorf("%w: it has a key twice", ErrTxn)
	}
	for _, c := range t.If {
		i, ok := position[c.Key]
		if !ok || c.Range != nil || c.Field != client.FieldModRevision || c.Relation != client.Equal {
			return nil, fmt.Errorf("%w: it depends on more than revisions of its keys", ErrTxn)
		}
		o := &ops[i]
		if o.Compared, o.Expect = true, c.Number; o.Kind == Put {
			o.Kind = CAS
		}
	}
	return ops, nil
}

// End records the result of the transaction.
func (p *PendingTxn) End(r client.TxnResult, err error) {
	if p == nil {
		return
	}
	before := r.Header // of the state that its reads saw
	if r.Succeeded && slices.ContainsFunc(p.parts, func(part *Pending) bool { return part.op.writes() }) {
		before.Revision--
	}
	for i, part := range p.parts {
		switch {
		case part.op.writes() && (err != nil || r.Succeeded):
			part.wrote(r.Header, false, err)
		case err != nil || i >= len(r.Results):
			part.drop()
		default:
			part.end(func(o *Operation) {
				o.Kind, o.Declined = Get, !r.Succeeded
				o.found(before, r.Results[i].KV)
			})
		}
	}
}
