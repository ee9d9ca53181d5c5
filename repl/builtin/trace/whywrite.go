package trace

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/waiting"
)

// aboutCluster are the errors whose reason lies in the state of the cluster, not in the request.
var aboutCluster = []*kverr.Error{kverr.ErrNoLeader, kverr.ErrNotLeader, kverr.ErrNoQuorum, kverr.ErrTransferring, kverr.ErrStopping, kverr.ErrOverloaded,
	kverr.ErrUnreachable, kverr.ErrTimeout, kverr.ErrCanceled, kverr.ErrLostLeadership, kverr.ErrLostConnection, kverr.ErrShutdown}

// notTheRequest are further errors that the request has not caused. Events do not explain them.
var notTheRequest = []*kverr.Error{kverr.ErrQuota, kverr.ErrTooManyLeases, kverr.ErrInternal, kverr.ErrNotKV, kverr.ErrWaiting, kverr.ErrRemoved,
	kverr.ErrClusterMismatch, kverr.ErrWrongReceiver, kverr.ErrUntrusted, kverr.ErrVersion, kverr.ErrSessionUnknown,
	kverr.ErrNodeUnreachable}

// failedWrite is a part of the explanation of a write.
type failedWrite struct {
	Command string         `json:"command" csv:"2"`
	Began   time.Time      `json:"began" csv:"3"`
	Took    print.Duration `json:"took_ms" csv:"4"`
	Error   string         `json:"error" csv:"5"`
	Outcome string         `json:"outcome" csv:"6" print:"null"`
}

// whyWrite explains why a write failed.
func whyWrite(r record, w *command.FailedWrite) explanation {
	x := explanationOf("write", r)
	failure := print.Describe(&print.WriteError{Err: w.Err})
	x.failedWrite = &failedWrite{w.Line, w.Began, print.Duration(w.Ended.Sub(w.Began)), failure.Error, failure.Outcome}
	reason := print.Describe(w.Err).Error
	isFailure := func(e *kverr.Error) bool { return errors.Is(w.Err, e) }
	known := slices.IndexFunc(aboutCluster, isFailure)
	h := historyOf(r)
	// If the cluster had a leader all the time, only the member that was asked lacked one, and the error names it.
	oneMember := (errors.Is(w.Err, kverr.ErrNoLeader) || errors.Is(w.Err, kverr.ErrNoQuorum)) && slices.ContainsFunc(h.leaders(), func(s span) bool {
		return s.From.Before(w.Began) && (s.To.IsZero() || s.To.After(w.Ended))
	})
	if known >= 0 && !oneMember {
		reason = aboutCluster[known].Text // without the addresses and what each of them answered
	}
	reason = cmp.Or(waiting.CauseOf(w.Err), reason)
	x.say("`%s` failed at %s after %s: %s.", w.Line, w.Ended.Format(clock), x.Took, reason)
	switch {
	case client.OutcomeOf(w.Err) == client.NotDone:
		x.say("Nothing was changed.")
	case slices.ContainsFunc(r.events, func(e client.Event) bool { return e.Kind == kvv1.Event_KIND_OVERWRITTEN && e.Time.After(w.Began) }):
		entries := "Uncommitted entries"
		if len(r.lies()) > 0 {
			entries = "Entries"
		}
		x.say("%s were overwritten since, and the write may have been among them; read the key to find out.", entries)
	default:
		x.say("The write may or may not have happened; read the key to find out.")
	}
	if known < 0 {
		if !slices.ContainsFunc(notTheRequest, isFailure) && client.OutcomeOf(w.Err) == client.NotDone {
			x.say("The reason is the request, not the state of the cluster.")
		}
		return x
	}
	if len(r.events) == 0 {
		x.say("No member could be asked what happened. See `health`.")
		return x
	}
	x.sayLeader(r, h, w)
	begin, end := w.Began.Add(-contextBefore), w.Ended.Add(contextAfter)
	for _, s := range h.leaders() {
		if !s.From.After(w.Began) {
			begin = latest(begin, s.From)
		}
	}
	x.Events = selectEvents(r, begin, r.now, func(e client.Event) bool {
		switch e.Kind {
		case kvv1.Event_KIND_ROLE:
			return !e.Time.After(end) && (e.Role != client.RoleFollower || e.Cause == kvv1.Event_CAUSE_QUORUM_TIMEOUT || e.Cause == kvv1.Event_CAUSE_DISK_FAILED)
		case kvv1.Event_KIND_WRITE_FAILED:
			return !e.Time.Before(w.Began) && !e.Time.After(end) // earlier ones are attempts of other writes
		case kvv1.Event_KIND_OVERWRITTEN:
			return e.Time.After(w.Began) && client.OutcomeOf(w.Err) == client.Unknown
		}
		return false
	})
	markUndone(x.Events, r, w.Began)
	return x
}

// sayLeader says who was leader during a write, and who is now.
func (x *explanation) sayLeader(r record, h *history, w *command.FailedWrite) {
	for _, s := range h.gaps() {
		switch {
		case !s.within(w.Began, w.Ended):
		case s.To.IsZero() && h.mayHide(r):
			x.say("The members that answered have known no leader since %s, but the others may have one.", s.start())
		case s.unproven:
			x.say("The members that answered have known no leader since %s, and a write needs one.", s.start())
		case s.To.IsZero():
			x.say("The cluster has had no leader since %s, and a write needs one.", s.start())
		default:
			x.say("The cluster had no leader from %s to %s, and a write needs one.", s.start(), s.To.Format(clock))
		}
	}
	if _, now := h.lastLeaders(); now.Term != 0 && !r.leaderInDoubt {
		x.say("%s is the leader now.", now.Member)
	}
}
