package truth

import (
	"strings"
	"time"
)

// This file is the second judge, as far as it types a line that has only one right answer at that moment.

var (
	namesNode    = compile(`^waiting for (\d of )?n\d`)
	namesCause   = compile(`\Aerror: .*n\d`)
	namesOutcome = compile(`Nothing was changed|may or may not have happened`)
	deniesChange = compile(`Nothing was changed`)
)

// interrupt types a put and presses Ctrl-C. The waiting line must appear, and the error must repeat its cause.
func (w *world) interrupt() {
	const patience = 3500 * time.Millisecond
	answer := w.person.typeUntil(put, patience)
	if answer.succeeded || answer.at.Sub(answer.asked) < patience {
		return
	}
	switch line := w.heard.last(fromWaiting); {
	case line.at.Before(answer.asked):
		w.log.alarm(answer.at, "silence", "no line says what the put is waiting for")
	case namesNode.isIn(line.text) && !namesCause.isIn(answer.text):
		w.log.alarm(answer.at, "silence", "after Ctrl-C, the error lacks the cause of %q", line.text)
	case !namesOutcome.isIn(answer.text):
		w.log.alarm(answer.at, "silence", "after Ctrl-C, the error does not say whether anything has changed")
	}
}

// demandSameOutcome demands that `why write` does not rule out a write that its error has left open, or the reverse.
func (w *world) demandSameOutcome(failed, explained statement) {
	bothTell := namesOutcome.isIn(failed.text) && namesOutcome.isIn(explained.text)
	if bothTell && deniesChange.isIn(failed.text) != deniesChange.isIn(explained.text) {
		w.log.alarm(explained.at, "agreement on a write", "the error and `why write` name different outcomes")
	}
}

// askForQuorum demands that `leader` finds no quorum if a majority is down, even if that has happened a moment ago.
func (w *world) askForQuorum() {
	m := w.truth.now()
	mayRun := func(name string) bool { return m.members[name].state != down }
	if count(m.voters, mayRun) >= m.needed() {
		return
	}
	answer := w.person.typeLine("leader -o json")
	if strings.Contains(answer.text, `"quorum":true`) {
		w.log.alarm(answer.at, "quorum", "`leader` finds a quorum, but a majority is down")
	}
}

// askAboutSlowPut demands that `why` points to `explain` after a put that has succeeded slowly.
func (w *world) askAboutSlowPut(written statement) {
	const slow = 150 * time.Millisecond
	if !written.succeeded || written.at.Sub(written.asked) < slow {
		return
	}
	answer := w.person.typeLine("why")
	if promisesWrites.isIn(answer.text) || strings.Contains(answer.text, "all members answer") {
		if !strings.Contains(answer.text, "`explain") {
			w.log.alarm(answer.at, "silence", "after a slow put, `why` does not point to `explain`")
		}
	}
}

// askForLastContact makes a stale read while there is no leader. Its answer tells since when the member has had none.
func (w *world) askForLastContact() {
	if w.truth.now().leader == "" {
		w.person.typeLine("get " + oldKey + " -stale")
	}
}
