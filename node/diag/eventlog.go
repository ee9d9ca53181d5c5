package diag

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"kv/internal/eventwords"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
)

// This file writes the events of a member to its log, in the sentences of the command `events`.
//
// It reads them as a client does, on a goroutine of its own. Events are recorded on Raft's main goroutine and under
// locks, where nothing may wait for a log.

// EventLogConfig says what to log, and where.
type EventLogConfig struct {
	Events *Events
	// From is the sequence of the first event to log. A playground keeps those of earlier runs.
	From   uint64
	Logger *slog.Logger
	// Unreachable returns the members to which the last attempt to connect has failed.
	Unreachable func() []*kvv1.UnreachableMember
}

// StartEventLog logs events until stop is called, which returns when all that were recorded by then are logged.
func StartEventLog(cfg EventLogConfig) (stop func()) {
	w := &writer{EventLogConfig: cfg, levels: newLevels()}
	ctx, cancel := context.WithCancel(context.Background())
	var logging sync.WaitGroup
	logging.Go(func() {
		w.read(ctx, true)
		w.read(ctx, false)
	})
	return func() {
		cancel()
		logging.Wait()
	}
}

// writer logs events. Its From is the sequence of the next one.
type writer struct {
	EventLogConfig
	levels *levels
}

// read logs the events that are recorded and, with follow, further ones until ctx ends.
func (w *writer) read(ctx context.Context, follow bool) {
	noHeader := func() *kvv1.Header { return nil }
	// The only error is that of ctx.
	_ = w.Events.Serve(ctx, &kvv1.EventsRequest{Follow: follow}, noHeader, nil, func(page *kvv1.EventsResponse) error {
		for _, e := range page.GetEvents() {
			if e.GetSequence() < w.From {
				continue
			}
			if e.GetSequence() > w.From {
				w.Logger.Warn("dropped events, because the log was too slow", "events", e.GetSequence()-w.From)
			}
			w.From = e.GetSequence() + 1
			w.log(ctx, e)
		}
		return nil
	})
}

// log writes one event, with the time at which it happened.
func (w *writer) log(ctx context.Context, e *kvv1.Event) {
	level := w.levels.of(e)
	if !w.Logger.Enabled(ctx, level) {
		return
	}
	r := slog.NewRecord(time.Unix(0, e.GetWallNs()), level, eventwords.Sentence(e), 0)
	for _, a := range []slog.Attr{
		slog.String("event", words.Enum(e.GetKind())),
		slog.String("member", e.GetMember()),
		slog.Uint64("term", e.GetTerm()),
		slog.String("role", words.Enum(e.GetRole())),
		slog.String("peer", e.GetPeer()),
		slog.String("cause", words.Enum(e.GetCause())),
		slog.String("unreachable", w.whyUnreachable(e)),
	} {
		if !a.Value.Equal(slog.StringValue("")) && !a.Value.Equal(slog.Uint64Value(0)) {
			r.AddAttrs(a)
		}
	}
	_ = w.Logger.Handler().Handle(ctx, r) // there is no other place to say that it failed
}

// whyUnreachable says why the member cannot connect to a peer that does not answer, "" if that is not known.
func (w *writer) whyUnreachable(e *kvv1.Event) string {
	if e.GetKind() != kvv1.Event_KIND_PEER_LOST && e.GetKind() != kvv1.Event_KIND_VOTE_UNANSWERED {
		return ""
	}
	for _, u := range w.Unreachable() {
		if u.GetName() == e.GetPeer() {
			return u.GetAddress() + ": " + u.GetReason()
		}
	}
	return ""
}
