// Package keyaudit logs each change of the keys with some prefixes, for `kv node -audit-keys`.
//
// The history and the archive are its buffer. For each prefix it has a position: the revision up to which it has logged
// all changes, or has named them as missed. It reads what is kept after that position, and then waits for its log to
// take the lines. So a slow log loses no line and holds up no write, and a member that was down gets its changes from
// the leader's snapshot. The lines depend only on the replicated state, so elections do not matter.
//
// A position is saved only after its lines are written. So a crash repeats lines, and never skips one.
package keyaudit

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"kv/internal/wait"
	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

const (
	// saveInterval is the time between two saves of the positions, and between two attempts at a log that fails.
	saveInterval = 5 * time.Second
	// stopWait is how long a member that stops waits for the log to take the last lines.
	stopWait = time.Second
)

// Config connects an Auditor to its member. All fields are required.
type Config struct {
	Prefixes  []string
	ClusterID string
	Machine   *fsm.Machine
	Dir       *storage.Dir
	// Log gets the lines, whatever its level is. It may block.
	Log slog.Handler
	// Logger gets the Auditor's own warnings.
	Logger *slog.Logger
}

// Auditor logs the changes that one member applies.
type Auditor struct {
	cfg  Config
	wake chan struct{} // buffered by one: there may be changes to log
}

// New returns an Auditor that logs nothing before Run.
func New(cfg Config) *Auditor {
	var outermost []string // so that no change is logged twice
	for _, prefix := range slices.Sorted(slices.Values(cfg.Prefixes)) {
		if len(outermost) == 0 || !strings.HasPrefix(prefix, outermost[len(outermost)-1]) {
			outermost = append(outermost, prefix)
		}
	}
	cfg.Prefixes = outermost
	return &Auditor{cfg: cfg, wake: make(chan struct{}, 1)}
}

// Notify says that the state has changed. It does not block, and does nothing for a nil Auditor.
func (a *Auditor) Notify() {
	if a != nil {
		wait.Nudge(a.wake)
	}
}

// Run logs changes until ctx ends. The machine must have loaded its snapshot.
func (a *Auditor) Run(ctx context.Context) {
	positions := loadPositions(a.cfg)
	defer positions.save()
	done := make(chan struct{})
	go func() { // a log that nobody reads may block it for ever
		defer close(done)
		a.follow(ctx, positions)
	}()
	for wait.Sleep(ctx, saveInterval) {
		positions.save()
	}
	select {
	case <-done:
	case <-time.After(stopWait):
	}
}

// follow logs the changes after each Notify, and once more after ctx has ended.
func (a *Auditor) follow(ctx context.Context, positions *positions) {
	for {
		isLast := ctx.Err() != nil
		for _, prefix := range a.cfg.Prefixes {
			if err := a.catchUp(prefix, positions); err != nil { // as with a full disk; the position has stayed
				wait.Sleep(ctx, saveInterval)
				a.Notify()
			}
		}
		if isLast {
			return
		}
		select {
		case <-a.wake:
		case <-ctx.Done():
		}
	}
}

// catchUp logs the changes of a prefix after its position.
func (a *Auditor) catchUp(prefix string, positions *positions) error {
	after := positions.get(prefix)
	b := a.read(prefix, after)
	if b.lostUpTo > after {
		err := a.log(slog.LevelWarn, "gap", "first", after+1, "last", b.lostUpTo, "prefix", asText(prefix))
		if err != nil {
			return err
		}
	}
	for _, kv := range b.changes {
		positions.set(prefix, kv.GetModRevision()-1)
		if err := a.logChange(kv); err != nil {
			return err
		}
	}
	positions.set(prefix, b.revision)
	return nil
}

// backlog is what a member has of a prefix after a position.
type backlog struct {
	changes  []*kvv1.KeyValue // without values, in the order of their revisions
	lostUpTo uint64           // changes up to this revision may be missing
	revision uint64           // the next position
}

// read copies the backlog, because a view would keep old values in memory while the log blocks.
func (a *Auditor) read(prefix string, after uint64) backlog {
	view := a.cfg.Machine.View()
	defer view.Release()
	keys := fsm.Range{From: prefix, To: kvv1.PrefixEnd(prefix)}
	if after > view.Revision() { // the member has restarted, and has not reached the position yet
		return backlog{revision: after}
	}
	b := backlog{revision: view.Revision()}
	if after+1 < view.Oldest() { // Reach visits all losses, so it is not called for each write
		b.lostUpTo = view.Reach(keys)
	}
	for c := range view.ChangesBackward(keys, max(after, view.KeptAfter(keys)), view.Revision()) {
		b.changes = append(b.changes, c.Item.Message(true))
	}
	slices.SortFunc(b.changes, func(x, y *kvv1.KeyValue) int {
		return cmp.Or(cmp.Compare(x.GetModRevision(), y.GetModRevision()), bytes.Compare(x.GetKey(), y.GetKey()))
	})
	return b
}

func (a *Auditor) logChange(kv *kvv1.KeyValue) error {
	action, at := "put", ""
	if kv.GetVersion() == 0 {
		action = "delete"
	}
	if kv.GetModifiedAt() != 0 {
		at = time.Unix(0, kv.GetModifiedAt()).UTC().Format(time.RFC3339Nano)
	}
	return a.log(slog.LevelInfo, action,
		"revision", kv.GetModRevision(), "at", at, "author", kv.GetModifiedBy(), "key", asText(string(kv.GetKey())))
}

// log writes one line. Unlike a Logger, the handler writes at any level, and returns its error.
func (a *Auditor) log(level slog.Level, action string, attributes ...any) error {
	r := slog.NewRecord(time.Now(), level, "audit", 0)
	r.Add("action", action, "cluster-id", a.cfg.ClusterID)
	r.Add(attributes...)
	return a.cfg.Log.Handle(context.Background(), r)
}

// asText returns a key as it is if it is printable, and otherwise as a quoted string of Go. JSON would replace bytes
// that are not UTF-8, and its readers would print escape sequences. No two keys have the same text.
func asText(key string) string {
	isUnprintable := func(r rune) bool { return !strconv.IsPrint(r) }
	if !utf8.ValidString(key) || strings.ContainsFunc(key, isUnprintable) || strings.HasPrefix(key, `"`) {
		return strconv.Quote(key)
	}
	return key
}
