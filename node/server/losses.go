package server

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"kv/node/auth"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// This file tells a caller which folders have lost changes. It names only folders that the caller may read.

func mayReadFolder(caller *auth.Caller, loss fsm.Loss) bool {
	keys := &kvv1.Range{From: []byte(loss.Folder), To: []byte(kvv1.PrefixEnd(loss.Folder))}
	return caller.Authorize(&kvv1.ListRequest{Range: keys}) == nil
}

// readError is StateError for a read. If a folder has lost the changes that the read needs, the error names it.
func (s *KV) readError(ctx context.Context, err error) error {
	reach, isCompacted := errors.AsType[*fsm.CompactedError](err)
	if !isCompacted || reach.Cause == nil || !mayReadFolder(auth.CallerOf(ctx), *reach.Cause) {
		return StateError(s.Machine, err)
	}
	refusal := errCompacted(reach)
	return refusal.Withf("%s because %s", refusal.Text, describeLoss(*reach.Cause)) // no comma: people copy the time
}

func describeLoss(loss fsm.Loss) string {
	switch {
	case loss.IsErased && loss.IsPrefix:
		return fmt.Sprintf("earlier changes of keys that begin with %q were erased", loss.Folder)
	case loss.IsErased:
		return fmt.Sprintf("earlier changes of %q were erased", loss.Folder)
	case loss.IsPrefix:
		return fmt.Sprintf("busy folders that begin with %q have lost earlier changes", loss.Folder)
	case loss.Folder == "":
		return "the busy keys without a slash have lost earlier changes"
	}
	return fmt.Sprintf("the busy folder %q has lost earlier changes", loss.Folder)
}

// lossMessages returns the losses of a range that the caller may read. A folder that the caller may not read lies
// around that range, so the beginning of the range stands for it.
func lossMessages(caller *auth.Caller, keys fsm.Range, losses []fsm.Loss) []*kvv1.Loss {
	messages := make([]*kvv1.Loss, len(losses))
	for i, loss := range losses {
		if !mayReadFolder(caller, loss) {
			loss.Folder, loss.IsPrefix = keys.From, true
		}
		messages[i] = &kvv1.Loss{
			Folder: []byte(loss.Folder), Prefix: loss.IsPrefix, Revision: loss.Revision, Erased: loss.IsErased,
		}
	}
	return messages
}

// partialRevisions takes revisions of a range, the newest first. It returns those that may have lost other changes of
// that range, in ascending order. lastLost is the revision of the last change that the range has lost.
func partialRevisions(view *fsm.View, revisions []uint64, lastLost uint64) (partial []uint64) {
	for _, revision := range slices.Backward(revisions) {
		if revision <= lastLost && view.IsPartlyLost(revision) {
			partial = append(partial, revision)
		}
	}
	return partial
}
