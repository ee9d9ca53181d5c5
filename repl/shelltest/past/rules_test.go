//go:build slow

package past

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// This file has the rules of the manual, and each function quotes its rule. They were written from the manual, and
// not from the code of kv. If the test fails, decide by the manual whether kv or this file is wrong.

// The exit codes of docs/use/scripts.md.
const (
	exitDone     = 0
	exitFailed   = 1 // and nothing was written
	exitNotFound = 3
	exitPartly   = 4
)

// outcome is what a command must do.
type outcome struct {
	writes keys     // all at one revision
	named  []string // the keys that it leaves out
	code   int
}

// leavingOut applies: "If any other key is left out, the command names it, and exits with 4, or with 1 if it has
// written nothing."
func leavingOut(writes keys, named []string) outcome {
	switch {
	case len(named) == 0:
		return outcome{writes, nil, exitDone}
	case len(writes) == 0:
		return outcome{nil, named, exitFailed}
	}
	return outcome{writes, named, exitPartly}
}

// mayUse applies: "A lease is for the user who has granted it, and for admins."
func (r *record) mayUse(caller *user, l *lease) bool {
	return l == nil || !r.isSecured || caller.isAdmin || caller == l.owner
}

// maySee applies: "A user sees only those versions of a key that existed at the moment of the grant, or later. Anything
// earlier is refused as compacted." It also applies the erasures. name is a key or the folder.
func (r *record) maySee(caller *user, name string, revision uint64) bool {
	return revision >= max(r.granted[readable{caller, name}], r.erased[name])
}

// erase records the erasure of a key. It applies: "kv shows no old value of those keys. Their present values stay, and
// so does the past of other keys", "A revision that wrote an erased key can no longer be undone", and "A folder with an
// erased key cannot be read or reverted as a whole before that key's last change."
//
// That change may be the end of a lease, whose revision is not recorded. The first moment after it stands for it.
func (r *record) erase(key string) {
	changes := r.changesOf(key)
	if len(changes) == 0 {
		return
	}
	i := slices.IndexFunc(r.moments, func(m moment) bool {
		return m.revision >= changes[len(changes)-1].revision && m.keys[key] == r.keys[key]
	})
	r.erased[key] = r.moments[i].revision
	r.erased[folder] = max(r.erased[folder], r.erased[key])
}

// regrant records that a user could read only some prefixes at a revision, and can read the folder again. It applies:
// "`user set` keeps the past of each key that the user could read before, and may still read."
func (r *record) regrant(u *user, prefixes []string, revision uint64) {
	for _, name := range append([]string{folder}, keyNames...) {
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			r.granted[readable{u, name}] = revision
		}
	}
}

// takeBack undoes the selected ones of a key's changes, the newest first, and skips the conflicts. It returns the state
// that the key then has, and whether it could undo any change.
//
// It applies: "`undo REV` returns each key of a revision to its state before that revision, or deletes it if that state
// has expired. A later write is a conflict, unless the key is again as the revision left it, and its last writer is you
// or the author of that revision. An open cluster has no authors. The end of a lease is no conflict."
func (r *record) takeBack(caller *user, changes []change, isSelected func(change) bool) (_ state, isUndone bool) {
	last := changes[len(changes)-1]
	now, writer := r.aged(last.after), last.author
	for _, c := range slices.Backward(changes) {
		isAsLeft := now == r.aged(c.after)
		isWriterAllowed := !r.isSecured || writer == caller || writer == c.author
		if isSelected(c) && isAsLeft && isWriterAllowed {
			now, writer, isUndone = r.aged(c.before), caller, true
		}
	}
	return now, isUndone
}

// undoKey returns the state that an undo of the selected changes gives a key. At least one change must be selected.
func (r *record) undoKey(caller *user, key string, isSelected func(change) bool) (_ state, isConflict bool) {
	changes, now := r.changesOf(key), r.keys[key]

	// "If your own last write has given a key the state that the command would have given it, the command leaves that
	// key alone."
	if n := len(changes); n > 1 && changes[n-1].author == caller {
		if target, isUndone := r.takeBack(caller, changes[:n-1], isSelected); isUndone && target == now {
			return now, false
		}
	}
	if target, isUndone := r.takeBack(caller, changes, isSelected); isUndone {
		return target, false
	}

	// A key that is already back is no conflict. "A key is already back only if it is as it would be had the command
	// run right after that user's last change."
	for !isSelected(changes[len(changes)-1]) {
		changes = changes[:len(changes)-1]
	}
	old, _ := r.takeBack(caller, changes, isSelected)
	return now, now != old
}

// undoKeys returns what an undo of the selected changes writes, and the keys that it leaves out for either reason.
//
// It applies: "Only its owner and admins can attach a key to a lease. For other users, `undo` and `revert -by` name the
// key and leave it out." A key that still has its old lease need not be attached.
func (r *record) undoKeys(caller *user, isSelected func(change) bool) (writes keys, conflicts, denied []string) {
	writes = keys{}
	for _, key := range keyNames {
		if !slices.ContainsFunc(r.changesOf(key), isSelected) {
			continue
		}
		target, isConflict := r.undoKey(caller, key, isSelected)
		switch now := r.keys[key]; {
		case isConflict:
			conflicts = append(conflicts, key)
		case target == now:
		case target.lease == now.lease || r.mayUse(caller, target.lease):
			writes[key] = target
		default:
			denied = append(denied, key)
		}
	}
	return writes, conflicts, denied
}

// undo applies: After a conflict, `undo REV` "changes nothing, names the keys, and fails". With -partial, it "undoes
// the other keys, and names the conflicts. It succeeds if it has undone a key and has left out only conflicts."
func (r *record) undo(caller *user, number uint64, isPartial bool) outcome {
	isSelected := func(c change) bool { return c.revision == number }
	for _, key := range keyNames {
		if slices.ContainsFunc(r.changesOf(key), isSelected) && !r.maySee(caller, key, number-1) {
			return outcome{code: exitFailed}
		}
	}
	writes, conflicts, denied := r.undoKeys(caller, isSelected)
	switch {
	case len(conflicts) > 0 && !isPartial:
		return outcome{nil, conflicts, exitFailed}
	case len(writes) > 0 && len(denied) == 0:
		return outcome{writes, conflicts, exitDone}
	}
	return leavingOut(writes, append(conflicts, denied...))
}

// revertBy applies: "It undoes each revision of that user after REV, newest first, and skips the conflicts. If it can
// undo none of the user's changes to a key, it names that key and fails."
func (r *record) revertBy(caller, author *user, since uint64) outcome {
	if !r.maySee(caller, folder, since) {
		return outcome{code: exitFailed}
	}
	if r.lastChange[author] <= since {
		return outcome{code: exitNotFound}
	}
	isSelected := func(c change) bool { return c.author == author && c.revision > since }
	writes, conflicts, denied := r.undoKeys(caller, isSelected)
	return leavingOut(writes, append(conflicts, denied...))
}

// restoreKey applies the table "Keys that expire", for `restore` and for `revert -prefix` without -by. ends is when the
// source says that the key expires.
func (r *record) restoreKey(caller *user, source state, ends time.Duration, now state) state {
	isLiving := source.lease != nil && source.lease.ends > r.now
	if isLiving {
		ends = source.lease.ends
	}
	isGone := source == absent || (ends != 0 && ends <= r.now)
	switch {
	case isGone && now.ends() != 0: // "It is spared if it has a lease now."
		return now
	case isGone:
		return absent
	case ends == 0: // "written without a lease"
		return source
	case now.lease != nil: // "If the source expires and the key has a granted lease by now, the key keeps that lease."
		return state{value: source.value, lease: now.lease}
	case isLiving && r.mayUse(caller, source.lease): // "attached to that lease again"
		return source
	}
	return state{value: source.value, expires: ends} // "written for the time that is left"
}

// restore applies: "If neither the source nor the store has a key with the prefix, `restore` and `revert` exit with 3."
func (r *record) restore(caller *user, source backup) outcome {
	if len(source.keys)+len(r.keys) == 0 {
		return outcome{code: exitNotFound}
	}
	writes := keys{}
	for _, key := range keyNames {
		target := r.restoreKey(caller, source.keys[key], source.ends[key], r.keys[key])
		if target != r.keys[key] {
			writes[key] = target
		}
	}
	return outcome{writes: writes}
}

// revert is restore from a moment of the history. It applies: "For `revert` and `undo`, a key that was deleted by the
// revocation of its lease has expired."
func (r *record) revert(caller *user, to moment) outcome {
	if !r.maySee(caller, folder, to.revision) {
		return outcome{code: exitFailed}
	}
	return r.restore(caller, backupOf(to.keys))
}

// backupOf applies: "A key with a lease is saved with its time of expiry."
func backupOf(all keys) backup {
	b := backup{keys: maps.Clone(all), ends: make(map[string]time.Duration)}
	for key, s := range all {
		b.ends[key] = s.ends()
	}
	return b
}
