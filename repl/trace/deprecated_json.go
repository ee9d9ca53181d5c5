package trace

import (
	"fmt"
	"slices"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
)

// This file adds the fields of release e01555d to JSON and CSV; package print explains DeprecatedFields.

// oldReason says why an event happened or, in a playground, what was done.
func oldReason(e client.Event) string {
	switch {
	case e.Fault != nil:
		return e.Fault.String()
	case e.Kind == kvv1.Event_KIND_ACTION:
		return sentence(e)
	case e.Kind == kvv1.Event_KIND_STARTED:
		return "kv " + e.Version
	case e.Kind == kvv1.Event_KIND_STOPPED && e.Err == nil:
		return verbPhrase(e)
	}
	return reason(e)
}

func (e event) DeprecatedFields() (string, map[string]any) {
	return "time member term kind role peer index count pre_vote reason? text", map[string]any{"pre_vote": false, "reason": e.reason}
}

func (entry) DeprecatedFields() (string, map[string]any) {
	return "index term kind size commands summary state", nil
}

func (l memberLog) DeprecatedFields() (string, map[string]any) {
	const names = "member answers=answered role term first_index last_index commit_index applied_index snapshot_index match? entries overwritten"
	if !l.Answered {
		return names, nil
	}
	var match []map[string]any
	for _, p := range l.progress {
		match = append(match, map[string]any{"member": p.Member, "index": p.MatchIndex})
	}
	return names, map[string]any{"term": 0, "first_index": 0, "last_index": 0, "commit_index": 0, "applied_index": 0, "snapshot_index": 0,
		"match": match, "overwritten": []event{}}
}

func (span) DeprecatedFields() (string, map[string]any) { return "from to term", nil }

func (t timeline) DeprecatedFields() (string, map[string]any) {
	votes, refused, done, faults := []event{}, []event{}, []event{}, []map[string]any{}
	active := make(map[string]map[string]any) // by the text of the fault
	for _, e := range t.events {
		inSight := !e.Time.Before(t.From)
		switch text := fmt.Sprint(e.Fault); {
		case e.Kind == kvv1.Event_KIND_FAULT_BEGAN:
			active[text] = map[string]any{"from": e.Time, "to": nil, "fault": text}
			faults = append(faults, active[text])
		case e.Kind == kvv1.Event_KIND_FAULT_ENDED && active[text] != nil:
			active[text]["to"] = e.Time
			delete(active, text)
		case inSight && e.Kind == kvv1.Event_KIND_VOTE_GRANTED && !e.PreVote:
			votes = append(votes, eventOf(e))
		case inSight && e.Kind == kvv1.Event_KIND_WRITE_FAILED:
			refused = append(refused, eventOf(e))
		case inSight && e.Kind == kvv1.Event_KIND_ACTION:
			done = append(done, eventOf(e))
		}
	}
	faults = slices.DeleteFunc(faults, func(f map[string]any) bool {
		to, ended := f["to"].(time.Time)
		return ended && to.Before(t.From)
	})
	return "from to members led=leaders without_quorum=gaps faults votes refused done",
		map[string]any{"faults": faults, "votes": votes, "refused": refused, "done": done}
}

// oldSubject is what an explanation is about: a failed write, or else a leader and the one before.
type oldSubject struct {
	write         *command.FailedWrite
	previous, now span
}

func (x explanation) DeprecatedFields() (string, map[string]any) {
	const evidence = " sentences=summary silent events"
	if w := x.old.write; w != nil {
		failure := print.Describe(&command.WriteError{Err: w.Err})
		return "about command began took_ms error outcome?" + evidence, map[string]any{"command": w.Line, "began": w.Began,
			"took_ms": print.Duration(w.Ended.Sub(w.Began)), "error": failure.Error, "outcome": failure.Outcome, "silent": []string{}}
	}
	previous, now := x.old.previous, x.old.now
	values := map[string]any{"leader": now.Member, "term": now.Term, "elected": now.From,
		"leader_before": previous.Member, "term_before": previous.Term, "silent": []string{}}
	if now.Term == 0 {
		values["leaderless_since"] = previous.To
	}
	return "about leader? term? elected? leader_before? term_before? leaderless_since?" + evidence, values
}

func (all writeSteps) DeprecatedFields() (string, map[string]any) {
	return "title leader steps notes=summary", map[string]any{"title": all.title}
}

func (s step) DeprecatedFields() (string, map[string]any) {
	values := map[string]any{"decides": s.Decisive}
	if s.To != "" {
		values["from"] = s.At
	}
	return "offset_ms=after_ms at from text decides", values
}
