package truth

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// This file is the second judge, as far as it follows the shell's advice.

var (
	staleAdvice   = regexp.MustCompile("`get (-stale[^`]*)` (still )?works")
	switchAdvice  = regexp.MustCompile("`context use ([^`]+)`")
	commandAdvice = regexp.MustCompile("`((?:start|resume) [^`]+|heal|release)`")
	startAdvice   = regexp.MustCompile(`(?m)^Start (it|them|(one|\d) of them|n\d[^.]*)\.`)
)

// tryAtOnce follows the advice of an error that changes nothing in the cluster.
func (w *world) tryAtOnce(failure statement) {
	if advice := staleAdvice.FindStringSubmatch(failure.text); advice != nil {
		answer := w.person.typeLine("get " + oldKey + " " + advice[1])
		if !strings.Contains(answer.text, oldValue) {
			w.log.alarm(answer.at, "advice", "%q, but it does not", advice[0])
		}
	}
	if advice := switchAdvice.FindStringSubmatch(failure.text); advice != nil {
		c, err := client.Dial(advice[1:], client.WithDialOptions(testsched.DialOption(w.t)))
		w.must(err)
		defer c.Close()
		if _, err := c.Get(w.ctx, oldKey); err != nil {
			w.log.alarm(time.Now(), "advice", "%s leads to no cluster: %v", advice[0], err)
		}
	}
}

// obey does what the errors of a put advise, until they advise no command. Each command must succeed, and must end the
// trouble for which it was advised: afterwards the shell may not ask for that command again.
func (w *world) obey() {
	var done []string
	for failure := w.heard.last(put); ; failure = w.person.typeLine(put) {
		lines := remedies(failure.text)
		if lines == nil {
			return
		}
		for _, line := range lines {
			possible := w.withoutMissedRemovals(line, failure)
			if possible == "start" { // no node is left, so the shell has no other advice
				return
			}
			if slices.Contains(done, line) || !w.command(possible) {
				w.log.alarm(time.Now(), "advice", "`%s` does not help", line)
				return
			}
		}
		done = append(done, lines...)
		if now := w.truth.now(); len(now.faults) == 0 && !now.mayElect() && isWholeAdvice(failure.text, now) {
			w.log.alarm(now.at, "advice", "too few voters run after %q", lines)
		}
		w.demandPut()
		time.Sleep(noticing)
	}
}

// withoutMissedRemovals returns an advised command without the nodes of whose removal nobody can tell a remote shell.
func (w *world) withoutMissedRemovals(line string, failure statement) string {
	if w.operator == nil || !strings.HasPrefix(failure.text, "error: no member answers") {
		return line
	}
	past := w.truth.timeline()
	isMissed := func(word string) bool { return nodeName.MatchString(word) && past.mayHaveMissedRemoval(word) }
	return strings.Join(slices.DeleteFunc(strings.Fields(line), isMissed), " ")
}

// isWholeAdvice reports whether an error asks for nothing but commands, and counts the voters rightly.
func isWholeAdvice(text string, m moment) bool {
	isOutdated := func(name string) bool { return !slices.Equal(m.members[name].voters, m.voters) }
	return strings.HasPrefix(text, "error: no majority") && !strings.Contains(text, "Check ") &&
		!slices.ContainsFunc(m.names(), isOutdated)
}

// remedies returns the commands that carry out the advice of an error.
func remedies(text string) (lines []string) {
	for _, advice := range commandAdvice.FindAllStringSubmatch(text, -1) {
		lines = append(lines, advice[1])
	}
	advice := startAdvice.FindStringSubmatch(text)
	if advice == nil {
		return lines
	}
	names := nodeName.FindAllString(advice[1], -1)
	if names == nil { // "them" are those of the first row
		cause, _, _ := strings.Cut(text, "\n")
		names = nodeName.FindAllString(cause, -1)
	}
	if enough, err := strconv.Atoi(strings.Replace(advice[2], "one", "1", 1)); err == nil {
		names = names[:min(enough, len(names))]
	}
	return append(lines, "start "+strings.Join(names, " "))
}
