package keys

import (
	"context"
	"fmt"

	"kv/proto/kverr"
)

// A revert or an undo of several transactions can push its own source out of the history. If it is then interrupted,
// the keys that it has not put yet would be lost for good. So it first saves its changes in a file, with which
// `restore` can finish it.

// save writes that file, if the source is the history and may leave it before the plan is done.
func (r *planRun) save(ctx context.Context) error {
	if !r.plan.IsRevert() || r.isSourceSafe(ctx) {
		return nil
	}
	file, err := r.env.Host.WriteTemp("kv-"+r.verb+"-*.kv", r.plan.Save)
	if err == nil {
		r.saved = file
		return nil
	}
	const text = "this %s is so large that it may push its source out of the history, and kv cannot save the source: %v"
	return kverr.Advise(fmt.Errorf(text, r.verb, err),
		"Nothing was changed. Run this again where kv can write to the temporary directory, which TMPDIR names.")
}

// isSourceSafe reports whether the history has the source, and room for all changes of the plan besides.
func (r *planRun) isSourceSafe(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	status, err := r.env.Client.Status(ctx, r.plan.Present.Member)
	switch {
	case err != nil || r.plan.Backup.Revision+1 < status.OldestRevision:
		return false
	case status.MaxHistoryChanges == 0:
		// etcd does not tell its limits, so only a shell with files takes the precaution.
		return r.env.Host == nil
	case status.HistoryChanges >= status.MaxHistoryChanges || status.HistoryBytes >= status.MaxHistoryBytes:
		return false
	}
	status.MaxHistoryChanges -= status.HistoryChanges
	status.MaxHistoryBytes -= status.HistoryBytes
	return r.plan.FitsHistory(status)
}

// removeSaved deletes the file after success.
func (r *planRun) removeSaved() {
	if r.saved == "" {
		return
	}
	if err := r.env.Host.Remove(r.saved); err != nil {
		r.env.Note("warning: a file with the old keys is left: %v", err)
	}
}
