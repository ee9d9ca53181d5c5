package condition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kv/client"
	"kv/internal/words"
	"kv/node/playground"
)

// Sentences returns what is wrong with the cluster and what follows from that, or nothing if all is well.
func (c Condition) Sentences() []string {
	troubled := c.Where(func(m Member) bool { return m.Trouble != None })
	outlook, refusal := c.Outlook(), c.Refusal("")
	for _, m := range c.Members { // one is enough: the members of a new cluster are called by the same old node
		refusal = cmp.Or(refusal, m.Refusal)
	}
	sentences := c.Describe(troubled)
	if len(c.Blocked()) > 0 {
		sentences = append(sentences, c.Sentence(c.blockedClause()))
	}
	if len(sentences) == 0 && refusal == "" && ((outlook == Writable && !c.Held) || outlook == Unknown) {
		return nil
	}
	if refusal != "" {
		sentences = append(sentences, c.Sentence(refusal), UntilLastCall)
		return slices.Concat(sentences, c.Consequence(), []string{stopOldNode})
	}
	if outlook > NoLeader && c.Held && !c.holdsWrites() {
		sentences = append(sentences, "Some messages are held.")
	}
	return append(sentences, c.Consequence()...)
}

// Describe returns sentences about the troubles of members. Members with the same trouble share a sentence.
func (c Condition) Describe(members []Member) (sentences []string) {
	for _, clause := range c.clauses(members) {
		sentences = append(sentences, c.Sentence(clause))
	}
	return sentences
}

// Sentence makes a sentence of a clause. A name at its beginning keeps its case.
func (c Condition) Sentence(clause string) string {
	first, _, _ := strings.Cut(clause, " ")
	if _, isName := c.Member(strings.TrimSuffix(first, ",")); !isName {
		clause = strings.ToUpper(clause[:1]) + clause[1:]
	}
	return clause + "."
}

// clauses returns the troubles of members as parts of a sentence.
func (c Condition) clauses(members []Member) (clauses []string) {
	for members = slices.Clone(members); len(members) > 0; {
		first := members[0]
		var names []string
		members = slices.DeleteFunc(members, func(m Member) bool {
			isAlike := c.clause(m, []string{""}) == c.clause(first, []string{""})
			if isAlike {
				names = append(names, m.Name)
			}
			return isAlike
		})
		clauses = append(clauses, c.clause(first, names))
	}
	return clauses
}

// clause says that the members with some names have the trouble of m.
func (c Condition) clause(m Member, names []string) string {
	who, n := words.List(names), len(names)
	if m.Name == c.Leader {
		who = "the leader " + who
	}
	switch m.Trouble {
	case Down, Silent:
		return who + " " + c.absence(m, n)
	case Hidden:
		if m.Name == c.Leader {
			return "this shell cannot reach " + who + ", but another member can"
		}
		return "this shell cannot reach " + who + ", but the leader can"
	case CutOff:
		switch leader, _ := c.Member(c.Leader); {
		case c.IsEtcd:
			return who + verb(n, " answers this shell, but has", " answer this shell, but have") + " no leader"
		case leader.InContact:
			return who + verb(n, " answers", " answer") + " this shell, but " + are(n) + " cut off from the leader"
		}
		return who + verb(n, " runs", " run") + ", but " + are(n) + " cut off from the others"
	case Late:
		text := who + verb(n, " answers this shell, but has", " answer this shell, but have") +
			" not answered the leader in time"
		if m.Took > 0 {
			text += ": " + m.sync()
		}
		return text
	case Replaced:
		return "another cluster answers in place of " + who
	case Untrusted:
		return "an untrusted node answers in place of " + who
	case Unready:
		return who + verb(n, " runs, but needs", " run, but need") + " a leader to check this shell's user"
	case Starting:
		return who + " " + are(n) + " starting"
	case Empty:
		if !m.Voter && !m.StaysLearner { // the leader lists a new node before that node knows its cluster
			return who + verb(n, " runs, but has", " run, but have") + " not joined yet"
		}
		return who + verb(n, " runs, but has lost its data", " run, but have lost their data")
	case DiskFailed:
		return who + " cannot write to " + verb(n, "its disk", "their disks")
	case SlowDisk:
		return who + verb(n, " has a slow disk", " have slow disks") + ": " + m.sync()
	case Stalled:
		return who +
			verb(n, " answers the leader, but is behind: it is", " answer the leader, but are behind: they are") +
			" still receiving data, or cannot store it"
	case SlowLink:
		return fmt.Sprintf("the %s from the leader %s to %s %s slow: a round trip takes %s",
			verb(n, "link", "links"), c.Leader, who, are(n), words.Duration(m.Took))
	}
	return who + " " + are(n) + " well"
}

// sync says how long a sync of a member takes.
func (m Member) sync() string {
	if m.syncing {
		return "a sync takes " + words.Duration(m.Took) + " or more"
	}
	return "a sync takes " + words.Duration(m.Took)
}

// absence says how it shows that n members such as m are Down or Silent.
func (c Condition) absence(m Member, n int) string {
	switch m.state {
	case "", playground.Running, playground.Joining:
	case playground.Paused:
		return are(n) + " paused"
	default:
		return are(n) + " not running"
	}
	text := verb(n, "does", "do") + " not answer this shell"
	switch {
	case m.Trouble == Unready:
		text = verb(n, "has", "have") + " no leader"
	case m.Refuses():
		text = verb(n, "refuses", "refuse") + " connections"
	case errors.Is(m.err, client.ErrClusterMismatch), errors.Is(m.err, client.ErrUntrusted),
		errors.Is(m.err, client.ErrUnauthenticated):
		text = verb(n, "does not answer as a member", "do not answer as members")
	case m.Address == "" && !isTimeout(m.err): // a member that has restarted learns the addresses from a leader
		text = verb(n, "has", "have") + " no known address"
	case m.Trouble == Down:
		return verb(n, "answers", "answer") + " neither this shell nor the leader"
	}
	if m.Trouble == Down {
		text += ", and the leader does not reach " + verb(n, "it", "them")
	}
	return text
}

func isTimeout(err error) bool { return errors.Is(err, client.ErrTimeout) }

// voters counts the voters that are in contact, as in "2 of 3 voters".
func (c Condition) voters() string {
	return fmt.Sprintf("%d of %s", c.Reachable, words.Count(c.Voters, "voter"))
}

func (c Condition) votersLeft() string {
	if c.Voters == 1 {
		return c.voters() + " is left"
	}
	return c.voters() + " " + are(c.Reachable) + " left"
}

// Consequence returns a sentence that says what the condition means for writes, or none if that is not known.
func (c Condition) Consequence() []string {
	voters, left, needed := c.voters(), c.votersLeft(), fmt.Sprintf("%d %s needed", c.Needed(), are(c.Needed()))
	if c.holdsWrites() {
		return []string{"Messages are held, so writes wait until they are delivered."}
	}
	if leader, _ := c.Member(c.Leader); leader.Refusal != "" {
		return []string{"Nothing can be written while the leader serves no keys."}
	}
	if c.isLeaderOutOfReach() {
		return []string{"This shell does not reach the leader either, so its writes wait."}
	}
	if c.Outlook() > NoLeader && c.mayHideSuccessor() {
		return nil
	}
	switch c.Outlook() {
	case NoAnswer:
		sentences := []string{"No member answers, so this shell can neither read nor write."}
		switch {
		case c.OtherCluster() != "":
			sentences = append(sentences, switchAdvice(c.OtherCluster()))
		case c.UntrustedNode() != "":
			sentences = append(sentences, c.untrustedAdvice())
		}
		return sentences
	case NoMajority:
		switch {
		case len(c.unseen()) > 0 && !c.IsLeaderAlone():
			return []string{"This shell reaches " + voters + ", and " + needed + ", so it cannot write."}
		case c.IsLeaderAlone():
			return []string{"The leader hears from " + voters + ", and " + needed + ", so writes wait."}
		}
		return append([]string{left + ", and " + needed + ", so nothing can be written."}, c.uncounted()...)
	case NoLeader:
		return c.leaderless()
	case Blocked:
		if c.Reachable-len(namesWith(c.Idle(), DiskFailed)) >= c.Needed() { // the others may only be slow
			return []string{"Each write waits for " + c.Awaited("") + "."}
		}
		return []string{"Too few voters store entries, so nothing can be written."}
	case Writable:
		switch {
		case slices.ContainsFunc(c.Members, func(m Member) bool { return m.InContact && m.Trouble == Silent }):
			return nil // the leader has yet to find out
		case len(c.Delaying()) > 0:
			return []string{"Each write waits for " + c.Awaited("") + "."}
		case c.IsEtcd && !c.Majority():
			return []string{c.Via.Member + " still has a leader, so writes go on."}
		case c.Reachable < c.Voters:
			return []string{left + ", so writes go on."}
		}
		return []string{"Writes go on."}
	}
	return nil
}

// uncounted returns a sentence about the learners that run, which a person may take for a part of the majority.
func (c Condition) uncounted() []string {
	running := Names(c.Where(func(m Member) bool { return m.StaysLearner && m.err == nil && !c.faults.Stop(m.Name) }))
	if len(running) == 0 {
		return nil
	}
	are := verb(len(running), " is a learner, and does not count.", " are learners, and do not count.")
	return []string{words.List(running) + are}
}

// Awaited says what a request is waiting for, as in "n2 or n3". asked is the only member to which the request goes, or
// "" for any. The result is "" if the condition does not tell.
func (c Condition) Awaited(asked string) string {
	m, _ := c.Member(asked)
	delaying := c.Delaying()
	allHave := func(t Trouble) bool { return len(delaying) > 0 && len(namesWith(delaying, t)) == len(delaying) }
	switch outlook := c.Outlook(); {
	case m.Trouble == CutOff:
		return m.Name + ", which is cut off"
	case m.Trouble == Starting:
		return m.Name + ", which is starting"
	case m.Trouble != None && m.err != nil:
		return m.Name + ", which " + c.absence(m, 1)
	case c.isLeaderOutOfReach():
		return "a connection to the leader " + c.HeardLeader()
	case outlook == NoAnswer && len(c.Members) > 0:
		return either(Names(c.Members))
	case outlook == NoMajority:
		return c.enoughOf(Names(c.missing()))
	case len(c.Obstacles()) > 0:
		return "an election; " + c.Obstacles()[0]
	case outlook == NoLeader:
		return "an election"
	case allHave(SlowDisk):
		return "the slow disk of " + c.neededOf(Names(delaying))
	case allHave(SlowLink):
		return "the slow link to " + c.neededOf(Names(delaying))
	case len(delaying) > 0:
		return c.neededOf(Names(delaying)) + " to store an entry"
	case asked != "":
		return asked
	case c.Leader != "":
		return "the leader " + c.Leader
	}
	return ""
}

// neededOf joins the names of voters that are in contact: with "and" if the majority has no voter to spare.
func (c Condition) neededOf(names []string) string {
	if c.Tolerated() == 0 {
		return words.List(names)
	}
	return either(names)
}

// enoughOf says how many of the missing voters a majority needs, as in "n2 or n3" and "2 of n2, n3 and n4".
func (c Condition) enoughOf(missing []string) string {
	switch lacking := c.Needed() - c.Reachable; lacking {
	case 1:
		return either(missing)
	case len(missing):
		return words.List(missing)
	default:
		return fmt.Sprintf("%d of %s", lacking, words.List(missing))
	}
}

func namesWith(members []Member, t Trouble) []string {
	return Names(slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Trouble != t }))
}

// either joins names with "or".
func either(names []string) string {
	last := len(names) - 1
	if last <= 0 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
