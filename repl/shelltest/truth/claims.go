package truth

import (
	"slices"
	"strings"
	"time"
)

// claim is something that the shell says about the present, in any of several wordings.
type claim struct {
	name     string
	patterns []pattern
	holds    func(m moment, s said) bool
	// age is how old the fact may be.
	age time.Duration
}

func says(wordings ...string) (patterns []pattern) {
	for _, text := range wordings {
		patterns = append(patterns, compile(text))
	}
	return patterns
}

var claims = slices.Concat(claimsOnWrites, claimsOnLeader, claimsOnVoters, claimsOnMembers, claimsOnSpeed)

var claimsOnWrites = []claim{
	{"writes work", says(`[Ww]rites go on`, `Each write waits`, `writes a write took`),
		func(m moment, _ said) bool { return m.mayCommit() }, noticing},
	{"writes fail", says(`nothing can be written`, `so writes wait`, `does not accept writes`, `writes refused, since`),
		func(m moment, _ said) bool { return !m.mustCommit() }, noticing},
	{"writes wait for a slow member", says(`Each write waits for the slow`),
		func(m moment, _ said) bool {
			isUndelayed := func(name string) bool {
				return m.linked(m.leader, name) && m.members[name].sync == 0 && m.roundTrip(m.leader, name) == 0
			}
			return m.leader != "" && (!isUndelayed(m.leader) || count(m.voters, isUndelayed) < m.needed())
		}, noticing + remembering},
	{"this shell cannot write", says(`so it cannot write|so its writes wait`, `neither read nor write`),
		func(m moment, _ said) bool { return !m.shellFindsLeader() || m.isHeld() }, noticing},
	{"a write is late", says(`[Nn]o write was confirmed`),
		func(m moment, _ said) bool {
			return !m.mustCommit() || m.hasSlowPart() || count(m.voters, m.answers) < len(m.voters)
		}, noticing + remembering},
	{"messages are held", says(`[Mm]essages are held`, `waiting for held messages`),
		func(m moment, _ said) bool { return m.isHeld() }, noticing},
	{"all is well", says(`All is well|All members are well`),
		func(m moment, _ said) bool { return m.mayCommit() && m.mostContacts(m.leader) == len(m.voters) }, noticing},
	{"all links work", says(`All is well`),
		func(m moment, _ said) bool {
			return count(m.voters, func(name string) bool { return m.mostContacts(name) < len(m.voters) }) == 0
		}, noticing},
	{"a link is broken", says(`not all members reach each other`),
		func(m moment, _ said) bool {
			isCut := func(name string) bool { return m.leastContacts(name) < len(m.voters) }
			return count(m.voters, isCut) > 0 || m.hasCutLearner()
		}, noticing},
	{"another cluster answers", says(`[Aa]nother cluster answers`),
		func(m moment, _ said) bool { return m.replaced }, noticing},
}

var claimsOnLeader = []claim{
	{"who leads", says(`NODE (still )?leads`, `NODE is the leader`, `[Tt]he leader NODE`, `leader NODE, which`,
		`^NODE leader `, `revision \d+ leader NODE`),
		func(m moment, s said) bool { return m.leads(s.node[0]) }, noticing},
	{"who leads in which term", says(`NODE\[leader\] tNUM`, `leader NODE in term NUM`, `^NODE \S+ term NUM`),
		func(m moment, s said) bool { return m.leads(s.node[0]) && m.hasTerm(s.node[0], s.num[0]) }, noticing},
	{"who does not lead", says(`NODE\[(follower|(pre-)?candidate)\] tNUM`, `^NODE (follower|candidate) ok \S+ NUM`),
		func(m moment, s said) bool { return m.mayFollowIn(s.node[0], s.num[0]) }, noticing},
	{"there is no leader", says(`error: no leader[:;,]`, `Cluster \w+ has no leader`, `they have no leader`,
		`has been no leader|has had no leader`, `there is no leader`, `leader none($|;)`, `waiting for an election`),
		func(m moment, _ said) bool { return !m.hasSureLeader() }, noticing},
	{"this shell finds no leader", says(`NO LEADER`, `NO QUORUM`, `No leader is known`,
		`finds no leader|none that this client can find|have known no leader`),
		func(m moment, _ said) bool { return !m.shellFindsLeader() }, noticing},
	{"an election can succeed", says(`enough to elect|An election is under way`, `majority is back`,
		`Enough voters answer|Wait for the election`),
		func(m moment, _ said) bool { return m.mayElect() }, noticing},
	{"enough voters run for an election", says(`waiting for an election`, `Enough voters run`),
		func(m moment, _ said) bool { return count(m.voters, m.runs) >= m.needed() }, noticing},
	{"there is no majority", says(`needed, so nothing can be written`, `error: no majority`, `Bring back at least`,
		`the other voters do not answer`),
		func(m moment, _ said) bool {
			return m.withPendingSyncs().able(speed{stallTimeout, slowest.roundTrip}) == nil
		}, noticing},
}

func (m moment) hasTerm(name string, term int) bool {
	return m.members[name].term == uint64(term) || m.members[name].isUnseen
}

// voterCounts are the wordings of how many of all voters are reachable.
var voterCounts = says(` NUM/NUM[> ]`, `NUM of NUM voters? (is|are) left`, `NUM of NUM voters? (is|are) up`,
	`NUM of NUM voters? ((is|are) )?reachable`, `(reaches|hears from) NUM of NUM voter|NUM of NUM voters answer it`)

var claimsOnVoters = []claim{
	{"how many voters are reachable", voterCounts,
		func(m moment, s said) bool { return m.replaced || (s.num[1] == len(m.voters) && m.mayCount(s.num[0])) },
		noticing},
	{"how many voters are needed", says(`NUM (is|are) needed`, `A candidate needs NUM of`),
		func(m moment, s said) bool { return m.replaced || s.num[0] == m.needed() }, noticing},
	{"how many voters are lacking", says(`Bring back at least NUM`),
		func(m moment, s said) bool { return m.mayCount(m.needed() - s.num[0]) }, noticing},
	{"how many votes a candidate gets", says(`can get only NUM, because the other`),
		func(m moment, s said) bool { return m.mayCount(s.num[0]) }, noticing},
	{"failures are tolerated", says(`NUM more failures? tolerated($|,)`),
		func(m moment, s said) bool { return m.tolerates(s.num[0], moment.mayElect) }, noticing},
	{"no more failures are tolerated", says(`NUM more failures? tolerated`, `next failure (stops|may stop)`,
		`no failure is tolerated`),
		func(m moment, s said) bool {
			return !m.tolerates(append(s.num, 0)[0]+1, moment.isQuick) ||
				m.leastContacts(m.leader) < count(m.voters, m.runs)
		}, noticing + remembering},
	{"all voters answer", says(`[Aa]ll voters answer this shell`, `all members answer`),
		func(m moment, _ said) bool { return count(m.voters, m.answers) == len(m.voters) }, noticing},
	{"all voters run", says(`The other voters run`),
		func(m moment, _ said) bool { return count(m.voters, m.runs) == len(m.voters) }, noticing},
	{"a voter is away", says(`Bring back the other voters`),
		func(m moment, _ said) bool {
			isAway := func(name string) bool { return !m.inContact(m.leader, name) || m.members[name].isUnseen }
			return count(m.voters, isAway) > 0
		}, noticing},
	{"too few voters answer", says(`too few voters answered`),
		func(m moment, _ said) bool { return count(m.voters, m.answers) < m.needed() }, noticing},
	{"no member answers", says(`\(no member answers\)`, `[Nn]o member answers[,:]`, `[Nn]o member (can|could) be`),
		func(m moment, _ said) bool { return count(m.voters, m.answers) == 0 }, noticing},
	{"a member has joined", says(`WHO ha(s|ve) joined`),
		func(m moment, s said) bool { return !slices.Contains(m.founders, s.who) }, noticing},
	{"a member was removed", says(`WHO (was|were) removed from the cluster`),
		func(m moment, s said) bool { return !slices.Contains(m.voters, s.who) }, noticing},
}

var claimsOnMembers = []claim{
	{"a member is down", says(`WHO refuses? connections`, `WHO (is|are) not running`, `WHO is still (killed|stopped)`,
		`warning WHO cannot reach \S+ connection refused`),
		func(m moment, s said) bool { return m.members[s.who].state == down || m.replaced }, noticing},
	{"a member is paused", says(`WHO (is|are) paused`),
		func(m moment, s said) bool { return m.members[s.who].state == paused }, noticing},
	{"a member is starting", says(`WHO(,? which| it)? (is|are) starting|^WHO \w+ starting`),
		func(m moment, s said) bool { return m.members[s.who].isUnseen }, noticing},
	{"a member is silent", says(`WHO(, which)? do(es)? not answer this`, `WHO did not answer, so`,
		`^WHO \w+ no answer`, `warning WHO (no answer in time|cannot reach)`),
		func(m moment, s said) bool { return !m.answers(s.who) }, noticing},
	{"a member is gone", says(`WHO answers? neither`, `WHO [a-z ]+, and the leader does not reach`, `^WHO \w+ down`),
		func(m moment, s said) bool { return !m.answers(s.who) && !m.inContact(m.leader, s.who) }, noticing},
	{"a member is hidden", says(`cannot reach (the leader )?WHO, but`, `WHO [a-z ]+ reaches it, this client does not`),
		func(m moment, s said) bool { return m.mayLookHidden(s.who) && m.linked(m.leader, s.who) }, noticing},
	{"a member is cut off from the leader", says(`WHO answers? this shell, but (is|are) cut off`, `^WHO \w+ cut off`,
		`WHO it runs, but the leader does not reach it`),
		func(m moment, s said) bool {
			return m.runs(s.who) && m.leader != "" && (!m.surelyLinked(m.leader, s.who) || m.isCutOff(s.who))
		}, noticing},
	{"a member is cut off from others", says(`WHO runs?, but (is|are) cut off|WHO it still leads, but does not`),
		func(m moment, s said) bool { return m.runs(s.who) && m.mostContacts(s.who) < count(m.voters, m.runs) },
		noticing},
	{"a member cannot call another", says(`WHO cannot reach the \w+ port of NODE`),
		func(m moment, s said) bool { return !m.surelyLinked(s.who, s.node[0]) }, noticing},
	{"a member cannot be called", says(`NODE cannot connect to WHO`),
		func(m moment, s said) bool { return !m.surelyLinked(s.node[0], s.who) }, noticing},
	// After a trouble has ended, a member hears its leader at once, but connects only at its next attempt. So the two
	// halves of this sentence may be true of different moments.
	{"a member hears its leader", says(`WHO hears? the leader NODE, but`),
		func(m moment, s said) bool { return m.linked(s.node[0], s.who) }, noticing},
	{"a member cannot call its leader", says(`WHO hears? the leader NODE, but cannot connect`),
		func(m moment, s said) bool { return !m.surelyLinked(s.who, s.node[0]) }, noticing},
	{"a member answers", says(`^WHO \w+ ok `, `WHO answers? this shell`, `WHO it runs`, `WHO (is|are) back`),
		func(m moment, s said) bool { return m.answers(s.who) }, noticing},
	{"a member works", says(`^WHO follower ok \S+ \d+ \d+ \d+`, `WHO (is|are) back`),
		func(m moment, s said) bool { return m.linked(m.leader, s.who) || !m.shellFindsLeader() }, noticing},
	{"a member is awaited", says(`waiting for (\d of )?WHO \(`),
		func(m moment, s said) bool {
			return !m.answers(s.who) || m.isSlow(s.who) || m.leastContacts(s.who) < count(m.voters, m.runs)
		}, noticing},
	// No plan loses data. The pattern also matches advice with a condition, so that it is seen to work.
	{"data is lost",
		says("[^.\n]*(lost (its|their) data|does not belong to a cluster|`(remove|wipe|kv recover))[^.\n]*"),
		func(m moment, s said) bool {
			return strings.Contains(strings.ToLower(s.words), "if ") || strings.Contains(s.words, "was removed")
		}, 0},
}

// isCutOff reports whether a cut keeps a node from a majority.
func (m moment) isCutOff(name string) bool {
	return m.mostContacts(name) < min(m.needed(), count(m.voters, m.runs))
}

var claimsOnSpeed = []claim{
	{"how long a sync takes", says(`WHO (has a slow disk|have slow disks): a sync takes TIME`,
		`WHO its disk is slow: a sync takes TIME`),
		func(m moment, s said) bool {
			sync, margin := m.members[s.who].sync, measuring
			if sync >= stallTimeout {
				margin = rounding
			}
			return s.isBetween(sync-margin, sync+margin)
		}, noticing + remembering},
	{"a disk is slow", says(`the slow disk of WHO`, `Check the disk of WHO`),
		func(m moment, s said) bool { return m.members[s.who].sync > 0 }, noticing + remembering},
	{"how long a round trip takes", says(`to WHO (is|are) slow: a round trip takes TIME`,
		`WHO its link to the leader is slow: a round trip takes TIME`,
		`round trip between NODE and WHO takes TIME`),
		func(m moment, s said) bool {
			took := m.roundTrip(append(s.node, m.leader)[0], s.who)
			return s.isBetween(took-measuring, took+measuring+min(m.members[s.who].sync, heartbeatWait))
		}, noticing + remembering},
	{"a link is slow", says(`the slow link to WHO`),
		func(m moment, s said) bool { return m.roundTrip(m.leader, s.who) > 0 }, noticing + remembering},
	{"a member lags", says(`WHO (it )?answers? the leader, but`, `^WHO \w+ (stalled|late)|WHO to store an entry`,
		`WHO (answers? this shell|it runs), but ha(s|ve) not answered the leader`),
		func(m moment, s said) bool { return m.mayLag(s.who) }, noticing + remembering},
	{"how many members lag", says(`\(NUM slow\)`, `\(NUM stalled\)`),
		func(m moment, s said) bool { return s.num[0] <= count(m.voters, m.mayLag) }, noticing + remembering},
	{"a member is fast again", says(`WHO (is|are) fast again`),
		func(m moment, s said) bool {
			return m.mayLookFast(s.who) && m.roundTrip(m.leader, s.who) < plainlySlow.roundTrip
		}, noticing},
}
