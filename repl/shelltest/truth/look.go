package truth

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/proto/fault"
)

// This file is the second judge, as far as it needs a settled cluster: the statements agree, and name each trouble.

// plainlySlow is the speed from which the shell has to call a disk or a link slow.
var plainlySlow = speed{sync: 600 * time.Millisecond, roundTrip: 350 * time.Millisecond}

// look lets the cluster settle, and then reads all that the shell says about it.
func (w *world) look() {
	time.Sleep(settling)
	began := w.truth.now()
	prompt := w.hear(statement{source: fromPrompt, text: w.heard.last(fromPrompt).text}) // it must still be true
	page := w.readPage()
	answers := w.person.askAll()
	answers[fromPrompt], answers[fromPage] = prompt, page
	w.demandSameOutcome(answers[put], answers[whyWrite])
	w.tryAtOnce(answers[put])
	w.askAboutSlowPut(answers[put])
	w.askForLastContact()

	truth, before := w.truth.timeline(), w.person.lastLook
	w.person.lastLook = moment{}
	for _, m := range truth.between(began.at.Add(-noticing-remembering), time.Now()) {
		if !m.isLike(began) {
			return // answers of different moments may differ
		}
	}
	w.person.lastLook = truth.last()
	w.demandAgreement(began, answers)
	w.demandNames(began, answers)
	if w.operator != nil { // the playground's own shell does not repeat what its commands have said
		w.demandNews(before, began)
	}
}

// isLike reports whether two moments have the same leader and voters, and each contact is sure to work or to fail.
func (m moment) isLike(other moment) bool {
	return m.leader == other.leader && m.term() == other.term() && slices.Equal(m.voters, other.voters) &&
		m.leastContacts(m.leader) == m.mostContacts(m.leader) && slices.Equal(m.introduced, other.introduced)
}

var (
	deniesWrites   = compile(`NO (LEADER|QUORUM)|can be written|cannot write|not accept writes|no member answers`)
	promisesWrites = compile(`[Ww]rites go on|All is well|^ok writes`)
)

// demandAgreement compares the answers about a settled cluster with each other.
func (w *world) demandAgreement(m moment, answers map[string]statement) {
	counts := make(map[string][]string)
	for source, st := range answers {
		for _, p := range voterCounts {
			for _, s := range p.find(st.text) {
				if source == "leader" && m.hasMinorityLeader() {
					continue
				}
				counted := fmt.Sprint(s.num[0], " of ", s.num[1])
				counts[counted] = append(counts[counted], source)
			}
		}
		switch succeeded := answers[put].succeeded; {
		case succeeded && deniesWrites.isIn(st.text):
			w.log.alarm(st.at, "agreement on writes", "%s denies writes, but a put succeeds", source)
		case !succeeded && promisesWrites.isIn(st.text) && !m.hasSlowPart():
			w.log.alarm(st.at, "agreement on writes", "%s promises writes, but a put fails", source)
		}
	}
	if len(counts) > 1 {
		w.log.alarm(time.Now(), "agreement on voters", "the counts differ: %v", counts)
	}
}

// demandNames raises an alarm for each trouble that the shell can see, but does not name.
func (w *world) demandNames(m moment, answers map[string]statement) {
	demand := func(source, wording, trouble string) {
		if !compile(wording).isIn(answers[source].text) {
			w.log.alarm(answers[source].at, "silence", "%s does not say that %s", source, trouble)
		}
	}
	if m.replaced && slices.ContainsFunc(m.introduced, m.runs) {
		demand(fromPrompt, `another cluster`, "another cluster answers")
		demand(put, "`context use ", "the shell can switch")
	}
	if !m.mayCommit() && !m.isHeld() {
		demand(fromPrompt, `NO |answers\)`, "writes fail")
	}
	isInformed := func(name string) bool { return m.answers(name) && slices.Equal(m.members[name].voters, m.voters) }
	if !slices.ContainsFunc(m.introduced, isInformed) {
		return
	}
	if !m.mayCommit() {
		demand(health, `^bad writes`, "writes fail")
		demand(why, `^Now: .*(written|cannot write|writes wait|are held)`, "writes fail")
		demand(put, `^error: .*(n\d|held|no election has succeeded)`, "which trouble stops it")
	}
	isOnlyHeld := m.isHeld() && m.leastContacts(m.leader) == len(m.voters) && !m.hasSlowPart()
	if isOnlyHeld && !m.mayCommit() {
		demand(health, `are held`, "messages are held")
	}
	for _, name := range m.voters {
		member, isLed := m.members[name], m.mustFindLeader() && !m.isHeld()
		if member.state == down && !member.hidden && len(m.faults) == 0 && !m.blocksCallsTo(name) {
			demand(why, `^Now: .*`+name+`[^.]* (refuses? connections|not running)`, name+" is down")
		}
		finding := `^(warning|bad) ` + name + ` `
		switch {
		case !m.answers(name), isLed && !m.linked(m.leader, name):
			demand(why, `^Now: .*`+name, name+" is missing")
			demand(health, finding, name+" is missing")
			demand(members, `^`+name+` \w+ (down|no answer|cut off|late)`, name+" is missing")
		case isLed && member.sync >= plainlySlow.sync:
			demand(health, finding+`its disk`, name+" has a slow disk")
		case isLed && m.roundTrip(m.leader, name) >= plainlySlow.roundTrip:
			demand(health, finding+`its link`, name+" has a slow link")
			demand(fromPrompt, `slow`, name+" has a slow link")
		}
	}
	for _, f := range m.faults {
		if w.operator == nil && f.Kind != fault.Hold {
			demand(why, "`"+string(f.Kind), f.String()+" is active")
		}
	}
}

// demandNews raises an alarm for each change between two settled moments of which the person was not told.
func (w *world) demandNews(before, now moment) {
	// A shell whose only address was silent has not seen the members before, so it cannot tell what has changed.
	if !before.mustFindLeader() || !now.shellFindsLeader() || !now.knowsAll() {
		return
	}
	var told strings.Builder
	for _, st := range w.heard.all() {
		switch {
		case st.asked.Before(before.at), !st.asked.Before(now.at):
		case st.source == why, st.source == put && !st.succeeded:
			return // the news does not repeat what an answer has said about the cluster
		case st.source == fromNews:
			told.WriteString(st.text + "\n")
		}
	}
	demand := func(wording, change string) {
		if !compile(wording + `|kv will sum up`).isIn(told.String()) {
			w.log.alarm(now.at, "silent news", "no news says that %s", change)
		}
	}
	if now.leader != before.leader {
		demand(now.leader+` leads`, now.leader+" leads")
	}
	for _, name := range now.names() {
		works := func(m moment) bool { return m.answers(name) && m.linked(m.leader, name) }
		switch was, is := slices.Contains(before.voters, name), slices.Contains(now.voters, name); {
		case was != is && now.members[name].wasLearner:
		case was && !is:
			demand(name+`[^.]* removed`, name+" was removed")
		case !was && is && before.members[name].state == down:
			demand(name+`[^.]* joined`, name+" has joined")
		case was && works(before) != works(now):
			demand(name, name+" has failed or is back")
		}
	}
}
