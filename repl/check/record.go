package check

import (
	"errors"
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

// BeginTxn records that a client begins a transaction. The transaction must get or put each key once, depend on nothing
// but revisions of those keys (client.ModRevisionIs), and otherwise get the same keys in the same order.
func (h *History) BeginTxn(clientID int, t client.Txn) *PendingTxn {
	if h == nil {
		return nil
	}
	txn := &Txn{Parts: len(t.Then)}
	var ops []Operation
	for _, op := range t.Then {
		o := Operation{Client: clientID, Kind: Get, Key: op.Key, Txn: txn}
		if i := slices.IndexFunc(t.If, func(c client.Compare) bool { return c.Key == op.Key }); i >= 0 {
			o.Compared, o.Expect = true, t.If[i].Number
		}
		switch {
		case op.Kind == client.KindPut && o.Compared:
			o.Kind, o.Value = CAS, shorten(op.Value)
		case op.Kind == client.KindPut:
			o.Kind, o.Value = Put, shorten(op.Value)
		}
		ops = append(ops, o)
	}
	return &PendingTxn{h.begin(ops)}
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
