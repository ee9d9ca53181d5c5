package trace

import (
	"fmt"
	"slices"
	"time"
)

// dating says how the end of a leader's time is known, and so the beginning of the time without a leader.
type dating int

const (
	// byNotice: a member noticed then that the leader was gone. The leader may have been unable to commit long before.
	byNotice dating = iota
	// byLastContact: a member has recorded that the contact with the leader ended then. An idle leader may have been
	// well for the rest of that heartbeat interval.
	byLastContact
	// byEvent: the end itself is recorded. The leader was killed or paused, exited, or handed over.
	byEvent
)

// lastLed returns the index of the last span in which a member led, or -1.
func (h *history) lastLed(member string) int {
	for i, s := range slices.Backward(h.spans[member]) {
		if s.State == leading {
			return i
		}
	}
	return -1
}

// dateByEvent notes that an event has ended a member's time as the leader, if that has ended at the time of the event.
func (h *history) dateByEvent(member string, at time.Time) {
	i := h.lastLed(member)
	if i >= 0 && h.spans[member][i].To.Equal(at) {
		h.spans[member][i].dated = byEvent
	}
}

// handedOverQuickly reports whether a leader has handed over, and the next term had a leader right after that. A
// successor with a slow disk may become a candidate long after the old leader has stopped.
func (h *history) handedOverQuickly(leader span) bool {
	isNext := func(s span) bool {
		return s.State == leading && s.Term == leader.Term+1 && s.From.Sub(leader.To) <= lateNews
	}
	for _, spans := range h.spans {
		if slices.ContainsFunc(spans, isNext) {
			return h.handedOver[leader.Term]
		}
	}
	return false
}

// backdate moves the end of a member's time as the leader of a term to an earlier time, unless the end itself is
// recorded.
func (h *history) backdate(member string, term uint64, at time.Time, dated dating) {
	all, i := h.spans[member], h.lastLed(member)
	if i < 0 || i+1 == len(all) || at.IsZero() {
		return
	}
	led, next := &all[i], &all[i+1]
	if led.Term != term || led.dated == byEvent || at.After(led.To) {
		return
	}
	if at.Before(led.From) { // as when a follower with a slow disk has recognized a leader that was already gone
		dated = byNotice
	}
	between := span{Member: member, State: cutOff, Term: term, From: latest(at, led.From), To: led.To}
	led.To, led.dated, led.noticed = between.From, dated, latest(led.noticed, led.To)
	switch {
	case next.State == cutOff, next.State == unknown, next.State == down:
		next.From = between.From
	case between.From.Before(between.To):
		h.spans[member] = slices.Insert(all, i+1, between)
	}
}

// length says how long a time without a leader has lasted. It goes together with origin.
func (s span) length(now time.Time) string {
	if s.dated == byNotice {
		return fmt.Sprint("at least ", s.lasted(now))
	}
	return fmt.Sprint(s.lasted(now))
}

// start says when a time without a leader began.
func (s span) start() string {
	switch s.dated {
	case byNotice:
		return s.From.Format(clock) + " or earlier"
	case byLastContact:
		return "about " + s.From.Format(clock)
	}
	return s.From.Format(clock)
}

// origin returns the clause that says from when a time without a leader is counted, "" if it needs none.
func (s span) origin() string {
	if s.dated != byLastContact {
		return ""
	}
	return ", counted from the last known contact with " + s.after
}
