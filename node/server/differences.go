package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"

	"kv/node/auth"
	"kv/node/connlimit"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Differences implements kvv1.KVServer, in the way of List.
func (s *KV) Differences(req *kvv1.DifferencesRequest, to grpc.ServerStreamingServer[kvv1.DifferencesResponse]) error {
	_, err := s.awaitReadable(to.Context(), req.GetConsistency())
	if err := cmp.Or(s.checkAuthor(req.GetAuthor()), err); err != nil {
		return err
	}
	found, page, err := s.differences(to.Context(), req)
	if err != nil {
		return err
	}
	release, err := connlimit.Reserve(to.Context(), cap(found)*5*pointerBytes)
	if err != nil {
		return err
	}
	defer release()
	size := 0
	for _, d := range found {
		if len(page.Differences) == pageKeys || size >= pageBytes {
			if err := to.Send(page); err != nil {
				return err
			}
			page, size = &kvv1.DifferencesResponse{Header: page.Header}, 0
		}
		page.Differences = append(page.Differences, d.Message())
		size += d.MessageSize()
	}
	return to.Send(page)
}

// differences returns the differences to send, and the page for the first of them.
func (s *KV) differences(
	ctx context.Context, req *kvv1.DifferencesRequest,
) ([]fsm.Difference, *kvv1.DifferencesResponse, error) {
	end, err := s.beginScan(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	defer end()
	view := s.view(ctx)
	defer view.Release()
	keys, unchanged := keysOf(req.GetRange()), 0
	caller, by := auth.CallerOf(ctx), fsm.Undoer{Now: time.Now()}
	if s.gate.Guard != nil {
		by.Author = view.AuthorOf(caller.ID())
	}
	var found []fsm.Difference
	if req.GetNextOnly() {
		changes, _ := view.ChangesOf(req.GetAfter() + 1) // DifferencesOf meets the same error
		if err := mayUndo(caller, changes); err != nil {
			return nil, nil, err
		}
		found, err = view.DifferencesOf(req.GetAfter()+1, req.GetRevision(), by)
	} else {
		found, unchanged, err = view.Differences(keys, req.GetAfter(), req.GetRevision(), req.GetAuthor(), by)
	}
	if req.GetNextOnly() && view.IsGone(req.GetAfter()) && errors.Is(err, fsm.ErrCompacted) {
		refusal := kverr.From(s.readError(ctx, err)).WithAdvice("Only a backup can have those values.")
		return nil, nil, refusal.Withf("the values from before revision %d were compacted", req.GetAfter()+1)
	}
	if err != nil {
		return nil, nil, s.readError(ctx, err)
	}
	if req.GetNextOnly() {
		found = slices.DeleteFunc(found, func(d fsm.Difference) bool { return !keys.Contains(d.Last.Key) })
	}
	page := &kvv1.DifferencesResponse{
		Header: s.viewHeader(view, req.GetRevision()), Changed: uint64(len(found)), Unchanged: uint64(unchanged),
	}
	for _, d := range found {
		page.KeyBytes += uint64(len(d.Last.Key))
		if d.Before != nil {
			page.ValueBytes += uint64(len(d.Before.Value))
		}
	}
	if req.GetCountOnly() {
		found = nil
	}
	return found, page, nil
}

func keysOf(r *kvv1.Range) fsm.Range {
	return fsm.Range{From: string(r.GetFrom()), To: string(r.GetTo())}
}

// mayUndo returns an error unless the caller may read and write all keys of a revision. The error names none of them.
func mayUndo(caller *auth.Caller, changes []fsm.Change) error {
	for _, c := range changes {
		if caller.Authorize(&kvv1.RevertRequest{Key: []byte(c.Item.Key)}) != nil {
			return kverr.ErrPermissionDenied.Withf("you may not read and write all keys of that revision")
		}
	}
	return nil
}

// checkAuthor refuses to select the changes of an author in an open cluster.
func (s *KV) checkAuthor(author string) error {
	if author != "" && s.gate.Guard == nil {
		return kverr.ErrNotSecured.Withf("an open cluster has no users, so its changes have no authors")
	}
	return nil
}
