package fsm

import (
	"fmt"
	"slices"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

// scattered returns keys whose revisions are in another order than their names.
func scattered(t testing.TB, n int) Keys {
	view := filled(n, 1, func(i int) []byte { return fmt.Appendf(nil, "k%05d", i*7919%n) }).View()
	t.Cleanup(view.Release)
	keys, err := view.Keys(view.Revision())
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestSortedListWithLimit(t *testing.T) {
	t.Parallel()
	keys := scattered(t, 1000)
	for _, by := range []kvv1.SortBy{kvv1.SortBy_SORT_BY_CREATE_REVISION, kvv1.SortBy_SORT_BY_VERSION} {
		for _, reverse := range []bool{false, true} {
			all, _, _ := List(keys, &kvv1.ListRequest{SortBy: by, Reverse: reverse})
			for _, limit := range []int{1, 2, 7, 499, 500, 999, 1000} {
				req := &kvv1.ListRequest{SortBy: by, Reverse: reverse, Limit: uint64(limit), Count: true}
				got, more, count := List(keys, req)
				if !slices.Equal(got, all[:limit]) || more != (limit < 1000) || count != 1000 {
					t.Errorf("%v: wrong items, or more is %t and count %d", req, more, count)
				}
				if cap(got) > 5*limit {
					t.Errorf("a list with the limit %d has collected about %d items", limit, cap(got))
				}
			}
		}
	}
}

// BenchmarkNextWaiter is the list with which a lock finds the waiter before another one.
func BenchmarkNextWaiter(b *testing.B) {
	keys := scattered(b, 4000)
	for b.Loop() {
		List(keys, &kvv1.ListRequest{SortBy: kvv1.SortBy_SORT_BY_CREATE_REVISION, Reverse: true, Limit: 1})
	}
}
