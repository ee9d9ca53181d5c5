package server

import (
	"context"

	"google.golang.org/grpc"

	"kv/node/connlimit"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// Differences implements kvv1.KVServer, in the way of List.
func (s *KV) Differences(req *kvv1.DifferencesRequest, to grpc.ServerStreamingServer[kvv1.DifferencesResponse]) error {
	if err := s.AwaitReadIndex(to.Context()); err != nil {
		return err
	}
	found, page, err := s.differences(to.Context(), req)
	if err != nil {
		return err
	}
	release, err := connlimit.Reserve(to.Context(), cap(found)*4*pointerBytes)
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
	view := s.Machine.View()
	defer view.Release()
	keys := fsm.Range{From: string(req.GetRange().GetFrom()), To: string(req.GetRange().GetTo())}
	found, unchanged, err := view.Differences(keys, req.GetAfter(), req.GetRevision())
	page := &kvv1.DifferencesResponse{Header: s.viewHeader(view, req.GetRevision()), Unchanged: uint64(unchanged)}
	return found, page, StateError(s.Machine, err)
}
