package fsm

import (
	"bytes"
	"cmp"
	"slices"

	kvv1 "kv/proto/kv/v1"
)

// List returns the items that a request asks for, whether the limit left some out, and the number of keys in the
// range if the request asks for it. keys must be those of the request's revision.
func List(keys Keys, req *kvv1.ListRequest) (items []*Item, more bool, count uint64) {
	within := rangeOf(req.GetRange())
	if req.GetCountOnly() {
		return nil, false, uint64(keys.Count(within))
	}
	byKey := req.GetSortBy() <= kvv1.SortBy_SORT_BY_KEY
	trim := func() {
		if !byKey {
			sortItems(items, req.GetSortBy(), req.GetReverse())
		}
		if more {
			items = slices.Delete(items, int(req.GetLimit()), len(items))
		}
	}
	keys.Scan(within, byKey && req.GetReverse(), func(it *Item) bool {
		count++
		if inBounds(it.ModRevision, req.GetMinModRevision(), req.GetMaxModRevision()) &&
			inBounds(it.CreateRevision, req.GetMinCreateRevision(), req.GetMaxCreateRevision()) {
			items = append(items, it)
		}
		more = more || !inBounds(uint64(len(items)), 0, req.GetLimit())
		if more && uint64(len(items))/2 >= req.GetLimit() { // so the time and the memory of a sort depend on the limit
			trim()
		}
		return !more || !byKey
	})
	trim()
	switch {
	case !req.GetCount():
		count = 0
	case more && byKey: // the scan stopped early
		count = uint64(keys.Count(within))
	}
	return items, more, count
}

// inBounds reports whether low <= n <= high, where a high of 0 is no bound.
func inBounds(n, low, high uint64) bool { return low <= n && (high == 0 || n <= high) }

// sortItems leaves equal items in ascending order of their keys, also in reverse: etcd does so for short lists.
func sortItems(items []*Item, by kvv1.SortBy, reverse bool) {
	slices.SortFunc(items, func(a, b *Item) (order int) {
		switch by {
		case kvv1.SortBy_SORT_BY_CREATE_REVISION:
			order = cmp.Compare(a.CreateRevision, b.CreateRevision)
		case kvv1.SortBy_SORT_BY_MOD_REVISION:
			order = cmp.Compare(a.ModRevision, b.ModRevision)
		case kvv1.SortBy_SORT_BY_VERSION:
			order = cmp.Compare(a.Version, b.Version)
		case kvv1.SortBy_SORT_BY_VALUE:
			order = bytes.Compare(a.Value, b.Value)
		}
		if reverse {
			order = -order
		}
		return cmp.Or(order, cmp.Compare(a.Key, b.Key))
	})
}
