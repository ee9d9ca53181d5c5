package check

import (
	"io"
	"slices"
	"testing"
	"time"

	"kv/client"
)

func TestNilHistoryRecordsNoTransaction(t *testing.T) {
	t.Parallel()
	var none *History
	p := none.BeginTxn(1, client.Txn{})
	p.End(client.TxnResult{}, nil)
	if p != nil {
		t.Errorf("recorded %v", p)
	}
}

// FuzzCheck checks that no history makes the check panic, and that a linearizable one stays so if an
// answer is forgotten.
func FuzzCheck(f *testing.F) {
	f.Add([]byte{0, 0, 1, 1, 9, 1, 17, 1, 33, 2, 2, 5, 64, 3, 3, 7})
	f.Fuzz(func(t *testing.T, data []byte) {
		var ops []*Operation
		txn := &Txn{Parts: 2}
		for i := 0; i+4 <= len(data) && len(ops) < 16; i += 4 {
			kind, flags, revision, at := data[i], data[i+1], uint64(data[i+2]%16), time.Duration(data[i+3])
			o := &Operation{Kind: []Kind{Put, CAS, Get, Delete}[kind%4], Key: string('a' + rune(kind/4%3)), Value: string('A' + rune(kind/16)),
				Revision: revision, Expect: uint64(flags % 8), Call: at, Return: at + time.Duration(flags/8)}
			switch {
			case flags%16 == 0 && o.Kind != Get:
				o.Unknown, o.Revision, o.Return = true, 0, Never
			case flags%16 == 1 && o.Kind != Put && o.Kind != CAS:
				o.Absent = true
			case flags%16 == 2 && o.Kind == CAS:
				o.Refused = true
			case flags%16 == 3 && o.Kind == Get:
				o.Txn, o.Compared, o.Declined = txn, true, flags%32 == 3
				o.Call, o.Return = 50, 60
			}
			if o.Revision == 0 && !o.Unknown && !o.Absent && !o.Refused {
				o.Revision = 1 // every answer has one
			}
			if o.sets() {
				o.Value = string('A' + rune(len(ops))) // a client puts no value twice
			}
			ops = append(ops, o)
		}
		r := together(ops).Check()
		if err := r.WriteHTML(io.Discard); err != nil {
			t.Error(err)
		}
		if !r.Linearizable {
			return
		}
		for i, o := range ops {
			if o.Txn != nil {
				continue // has no part less
			}
			rest := slices.Concat(ops[:i], ops[i+1:])
			if o.writes() {
				unknown := *o
				unknown.Unknown, unknown.Absent, unknown.Revision, unknown.Return = true, false, 0, Never
				rest = append(rest, &unknown)
			}
			if less := together(rest).Check(); !less.Linearizable {
				t.Fatalf("%s%s\nis linearizable, but not without the answer of %s: %s%s", r, drawn(ops), drawn(ops[i:i+1]), less.Reason, drawn(less.Violation))
			}
		}
	})
}
