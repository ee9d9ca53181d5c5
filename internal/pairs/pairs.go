// Package pairs joins two sorted sequences.
package pairs

import (
	"cmp"
	"iter"
)

// Pair has the elements of two sequences with the same key. One of them is nil if its sequence lacks the key.
type Pair[L, R any] struct {
	Left  *L
	Right *R
}

// ByKey yields a pair for each key of two sequences, which must be in the order of their keys. It holds one element of
// each. An error of either comes last.
func ByKey[L, R any](
	left iter.Seq2[L, error], right iter.Seq2[R, error], leftKey func(L) string, rightKey func(R) string,
) iter.Seq2[Pair[L, R], error] {
	return func(yield func(Pair[L, R], error) bool) {
		nextLeft, stopLeft := iter.Pull2(left)
		defer stopLeft()
		nextRight, stopRight := iter.Pull2(right)
		defer stopRight()
		l, leftErr, hasLeft := nextLeft()
		r, rightErr, hasRight := nextRight()
		for hasLeft || hasRight {
			if err := cmp.Or(leftErr, rightErr); err != nil {
				yield(Pair[L, R]{}, err)
				return
			}
			var p Pair[L, R]
			if hasLeft && (!hasRight || leftKey(l) <= rightKey(r)) {
				p.Left = new(l)
			}
			if hasRight && (!hasLeft || rightKey(r) <= leftKey(l)) {
				p.Right = new(r)
			}
			if !yield(p, nil) {
				return
			}
			if p.Left != nil {
				l, leftErr, hasLeft = nextLeft()
			}
			if p.Right != nil {
				r, rightErr, hasRight = nextRight()
			}
		}
	}
}
