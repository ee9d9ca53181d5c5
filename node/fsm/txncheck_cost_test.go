package fsm

import (
	"fmt"
	"strings"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

func nested(success, failure []*kvv1.RequestOp) *kvv1.RequestOp {
	return &kvv1.RequestOp{Request: &kvv1.RequestOp_Txn{Txn: &kvv1.TxnRequest{Success: success, Failure: failure}}}
}

// cube returns 15³ operations in three levels.
func cube(leaf func(i int) *kvv1.RequestOp) (top []*kvv1.RequestOp) {
	const width = 15
	for a := range width {
		var middle []*kvv1.RequestOp
		for b := range width {
			var low []*kvv1.RequestOp
			for c := range width {
				low = append(low, leaf((a*width+b)*width+c))
			}
			middle = append(middle, nested(low, nil))
		}
		top = append(top, nested(middle, nil))
	}
	return top
}

// The puts and the range deletions are in two branches, so they do not collide. The aim is a fraction of a second. If
// each level of nesting compares each put with each range, the check takes ten seconds.
func BenchmarkCheckOfDeeplyNestedPutsAndRanges(b *testing.B) {
	prefix := strings.Repeat("p", 300)
	puts := cube(func(i int) *kvv1.RequestOp { return putOp(fmt.Sprint(prefix, "k", i), "") })
	deletions := cube(func(int) *kvv1.RequestOp {
		r := &kvv1.Range{From: []byte("p"), To: []byte(prefix + "z")}
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Range: r}}}
	})
	op := nested(puts, deletions)
	for range 80 {
		op = nested([]*kvv1.RequestOp{op}, nil)
	}
	for b.Loop() {
		if err := CheckTxn(op.GetTxn()); err != nil {
			b.Fatal(err)
		}
	}
}
