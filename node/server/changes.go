package server

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/node/auth"
	"kv/node/connlimit"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// Changes implements kvv1.KVServer, in the way of List.
func (s *KV) Changes(req *kvv1.ChangesRequest, to grpc.ServerStreamingServer[kvv1.ChangesResponse]) error {
	freshness, err := s.awaitReadable(to.Context(), req.GetConsistency())
	if err := cmp.Or(s.checkAuthor(req.GetAuthor()), err); err != nil {
		return err
	}
	found, page, err := s.changes(to.Context(), req)
	if err != nil {
		return err
	}
	release, err := connlimit.Reserve(to.Context(), (cap(found.items)+cap(found.revisions))*pointerBytes)
	if err != nil {
		return err
	}
	defer release()
	page.Freshness = freshness
	size := proto.Size(page) // of the losses
	for _, it := range found.items {
		if len(page.Changes) == pageKeys || size >= pageBytes {
			if err := to.Send(page); err != nil {
				return err
			}
			page, size = &kvv1.ChangesResponse{Header: page.Header}, 0
		}
		if len(found.scopes) > 0 && found.scopes[0].GetRevision() == it.ModRevision {
			page.Scopes, found.scopes = append(page.Scopes, found.scopes[0]), found.scopes[1:]
		}
		c := fsm.Change{Item: it}
		page.Changes = append(page.Changes, c.Message(req.GetKeysOnly()))
		size += c.MessageSize(req.GetKeysOnly())
	}
	page.More = found.more
	return to.Send(page)
}

// foundChanges are the changes that a request has asked for, in the order in which they are sent.
type foundChanges struct {
	items     []*fsm.Item // the versions that the changes have made
	revisions []uint64    // of the items, each once
	scopes    []*kvv1.Scope
	more      bool // there are more revisions than the limit
}

// changes returns the requested changes, and the first page.
func (s *KV) changes(ctx context.Context, req *kvv1.ChangesRequest) (*foundChanges, *kvv1.ChangesResponse, error) {
	end, err := s.beginScan(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	defer end()
	view := s.view(ctx)
	defer view.Release()
	keys, after := keysOf(req.GetRange()), max(req.GetAfter(), 1) // revision 1 is the empty store
	page := &kvv1.ChangesResponse{Header: s.viewHeader(view, 0)}
	reach := view.KeptAfter(keys)
	if !req.GetWithGaps() {
		reach = view.Reach(keys)
	}
	if reach > after {
		after, page.Compacted = reach, reach
		page.BeginsAtGrant = reach == view.Horizon(keys) && view.IsBoundByGrant(keys)
	}
	if after > view.Revision() {
		return nil, nil, StateError(s.Machine, fsm.ErrFutureRevision)
	}
	found := newestRevisions(view.ChangesBackward(keys, after, cmp.Or(req.GetRevision(), view.Revision())), req)
	if found.more { // earlier losses are beyond the limit
		after = found.items[len(found.items)-1].ModRevision - 1
	}
	if losses := view.LossesAfter(keys, after); len(losses) > 0 { // there are none after the reach of the range
		page.Losses = lossMessages(auth.CallerOf(ctx), keys, losses)
		page.PartialRevisions = partialRevisions(view, found.revisions, losses[0].Revision)
	}
	if req.GetWithScopes() {
		found.scopes = scopesOf(auth.CallerOf(ctx), view, keys, found.revisions)
	}
	return found, page, nil
}

// scopesOf returns the scopes of some revisions that have changed a range. It leaves out the empty ones.
func scopesOf(caller *auth.Caller, view *fsm.View, keys fsm.Range, revisions []uint64) (scopes []*kvv1.Scope) {
	for _, revision := range revisions {
		var changes []fsm.Change
		if !view.IsPartlyLost(revision) {
			changes, _ = view.ChangesOf(revision) // it fails only for a revision that has lost changes
		}
		scope := &kvv1.Scope{Revision: revision, Lost: len(changes) == 0, Denied: mayUndo(caller, changes) != nil}
		for _, c := range changes {
			key := c.Item.Key
			switch {
			case keys.Contains(key), caller.Authorize(&kvv1.GetRequest{Key: []byte(key)}) != nil:
			case revision <= view.Horizon(fsm.KeyRange(key)): // the caller's grant for this key is newer
				scope.Lost = true
			default:
				scope.KeysOutside++
			}
		}
		if scope.KeysOutside > 0 || scope.Denied || scope.Lost {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}

// newestRevisions takes changes with the newest revision first, and returns those that a request selects.
func newestRevisions(changes iter.Seq[fsm.Change], req *kvv1.ChangesRequest) *foundChanges {
	found, begin := new(foundChanges), 0 // the items of the last revision begin there
	sortLast := func() {
		slices.SortFunc(found.items[begin:], func(a, b *fsm.Item) int { return strings.Compare(a.Key, b.Key) })
	}
	for c := range changes {
		if req.GetAuthor() != "" && c.Item.Author() != req.GetAuthor() {
			continue
		}
		if n := len(found.revisions); n == 0 || found.revisions[n-1] != c.Item.ModRevision {
			found.more = n > 0 && uint64(n) == req.GetLimit()
			if found.more {
				break
			}
			sortLast()
			found.revisions, begin = append(found.revisions, c.Item.ModRevision), len(found.items)
		}
		found.items = append(found.items, c.Item)
	}
	sortLast()
	return found
}
