package server

import (
	"context"

	"google.golang.org/protobuf/proto"

	"kv/node/bounds"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The work and the result of a request about a range do not follow from its size, which is all that Admission sees.
// So such requests wait for each other, by an estimate from the number of keys that they visit.

// maxResultBytes is what the state machine lets a transaction or a deletion return.
const maxResultBytes = 4 << 20

// pastScans is how many questions about the past may run or wait beside the lists. They are estimated at the whole
// history, so they take turns among themselves first, and leave room for the largest list.
const pastScans = bounds.Scans/bounds.Scan - 1

// beginScan waits until the member has room to execute a request.
func (s *KV) beginScan(ctx context.Context, req proto.Message) (end func(), err error) {
	changes := s.changesVisited(req)
	if changes == 0 {
		return s.awaitRoom(ctx, s.keysVisited(req))
	}
	if err := s.pastScans.Acquire(ctx, 1); err != nil {
		return nil, notStarted(kverr.From(err))
	}
	release, err := s.awaitRoom(ctx, changes)
	if err != nil {
		s.pastScans.Release(1)
		return nil, err
	}
	return func() {
		release()
		s.pastScans.Release(1)
	}, nil
}

// awaitRoom waits until a result with a number of keys fits beside the others.
func (s *KV) awaitRoom(ctx context.Context, keys int64) (release func(), err error) {
	if keys <= 1 {
		return func() {}, nil
	}
	// A result has copies of its keys, but shares its values with the store.
	bytes := min(keys*bounds.Element+min(keys*int64(s.gate.Limits.MaxKeyBytes), maxResultBytes), bounds.Scan)
	if err := s.scans.Acquire(ctx, bytes); err != nil {
		return nil, notStarted(kverr.From(err))
	}
	return func() { s.scans.Release(bytes) }, nil
}

// changesVisited returns how many changes a question about the past may visit, and 0 for any other request.
func (s *KV) changesVisited(req proto.Message) int64 {
	switch req := req.(type) {
	case *kvv1.HistoryRequest:
		stats := s.Machine.Stats()
		return atMost(req.GetLimit(), stats.HistoryChanges) + int64(stats.ArchiveChanges)
	case *kvv1.RevisionAtRequest, *kvv1.DifferencesRequest, *kvv1.ChangesRequest, *kvv1.EraseRequest:
		stats := s.Machine.Stats()
		return int64(stats.HistoryChanges + stats.ArchiveChanges)
	}
	return 0
}

// keysVisited estimates from the current state how many keys or versions the ranges of a request have.
func (s *KV) keysVisited(req proto.Message) (keys int64) {
	if !hasRange(req) {
		return 0
	}
	stats, view := s.Machine.Stats(), s.Machine.View()
	defer view.Release()
	current, _ := view.Keys(0) // cannot fail
	eachRange(req, func(r *kvv1.ListRequest) bool {
		n := current.Count(rangeOf(r))
		if r.GetRevision() != 0 { // each change since may have deleted a key
			n += stats.HistoryChanges
		}
		if r.GetRevision() != 0 && r.GetRevision()+1 < stats.Oldest { // whatever the limit of the list is
			keys += int64(stats.ArchiveChanges)
		}
		keys += atMost(scanLimit(r), n)
		return keys*bounds.Element < bounds.Scan
	})
	return keys
}

// atMost returns n, or a limit that is lower and not 0.
func atMost(limit uint64, n int) int64 {
	if limit != 0 && limit < uint64(n) {
		return int64(limit)
	}
	return int64(n)
}

// scanLimit returns the number of keys after which a list stops, 0 if it may visit its whole range.
func scanLimit(r *kvv1.ListRequest) uint64 {
	switch {
	case r.GetCountOnly():
		return 1
	case r.GetSortBy() > kvv1.SortBy_SORT_BY_KEY, r.GetMinModRevision()|r.GetMaxModRevision()|r.GetMinCreateRevision()|r.GetMaxCreateRevision() != 0:
		return 0
	default:
		return r.GetLimit()
	}
}

func hasRange(req proto.Message) bool {
	return !eachRange(req, func(*kvv1.ListRequest) bool { return false })
}

// eachRange calls visit with each range of a request, in the form of a list. It reports false if visit has.
func eachRange(req proto.Message, visit func(*kvv1.ListRequest) bool) bool {
	whole := func(r *kvv1.Range) bool { return r == nil || visit(&kvv1.ListRequest{Range: r}) }
	switch r := req.(type) {
	case *kvv1.ListRequest:
		return r == nil || visit(r)
	case *kvv1.DeleteRequest:
		return whole(r.GetRange())
	case *kvv1.TxnRequest:
		for _, c := range r.GetCompare() {
			if !whole(c.GetRange()) {
				return false
			}
		}
		for _, ops := range [][]*kvv1.RequestOp{r.GetSuccess(), r.GetFailure()} {
			for _, op := range ops {
				if !eachRange(op.GetList(), visit) || !eachRange(op.GetDelete(), visit) || !eachRange(op.GetTxn(), visit) {
					return false
				}
			}
		}
	}
	return true
}

// partsOf returns the number of conditions and operations of a transaction, with the nested ones.
func partsOf(r *kvv1.TxnRequest) int {
	parts := len(r.GetCompare())
	for _, ops := range [][]*kvv1.RequestOp{r.GetSuccess(), r.GetFailure()} {
		for _, op := range ops {
			parts += 1 + partsOf(op.GetTxn())
		}
	}
	return parts
}

// resultBytes estimates the memory that a response takes beside the store.
func resultBytes(resp proto.Message) (bytes int) {
	var kvs []*kvv1.KeyValue
	switch r := resp.(type) {
	case *kvv1.ListResponse:
		kvs = r.GetKvs()
	case *kvv1.DeleteResponse:
		kvs = r.GetPrevs()
	case *kvv1.TxnResponse:
		for _, op := range r.GetResponses() {
			bytes += bounds.Element + resultBytes(op.GetList()) + resultBytes(op.GetDelete()) + resultBytes(op.GetTxn())
		}
	}
	for _, kv := range kvs {
		bytes += bounds.Element + len(kv.GetKey())
	}
	return bytes
}
