package console

import (
	"log/slog"
	"slices"
	"strings"
	"time"

	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
)

// entry is a record of the log. Its level and its facts decide how it is shown; the wording of its message never does.
type entry struct {
	time    time.Time
	level   slog.Level
	message string
	facts   []fact
	// mismatch says that one of the facts is the error of a call to another cluster.
	mismatch bool
}

// fact is an attribute of a record. Its value is not empty.
type fact struct{ key, value string }

// get returns the value of a fact, or "" if the entry has no such fact.
func (e entry) get(key string) string {
	for _, f := range e.facts {
		if f.key == key {
			return f.value
		}
	}
	return ""
}

func (e entry) has(key string) bool { return e.get(key) != "" }

func (e entry) isAudit() bool { return e.has("action") && e.has("method") }

func (e entry) isShutdown() bool { return e.get("cause") == words.Enum(kvv1.Event_CAUSE_SHUT_DOWN) }

func (e entry) isElectionWon() bool { return e.get("role") == words.Enum(kvv1.Role_ROLE_LEADER) }

// isStepOfStart reports whether an entry is news only after the start. A node that starts gets a certificate, and it
// shuts down if it has to start again or cannot join.
func (e entry) isStepOfStart() bool { return e.has("expires") || e.isShutdown() }

// isRoutine reports whether an entry that is not a warning would tell the person nothing new.
func (e entry) isRoutine() bool {
	switch {
	case e.has("data-dir"), e.has("cluster-id"), e.get("event") == words.Enum(kvv1.Event_KIND_STARTED):
		return true // the greeting says it
	case e.get("event") == words.Enum(kvv1.Event_KIND_STOPPED):
		return !e.isShutdown() // the node was removed, and ends with an error that says so
	case e.has("available-mib"):
		return true // too little memory is a warning
	case e.has("former-leader"):
		return true // only a timer has changed, and the events say who leads
	case e.get("role") == words.Enum(kvv1.Role_ROLE_CANDIDATE):
		return e.get("cause") == words.Enum(kvv1.Event_CAUSE_ONLY_VOTER) // the next event says that it leads
	default:
		return false
	}
}

// isSpare reports whether a fact is only for programs that filter the log.
func (e entry) isSpare(key string) bool {
	switch {
	case e.has("event"): // its message is a whole sentence with these facts
		return slices.Contains([]string{"event", "member", "term", "role", "peer", "cause"}, key)
	case e.isAudit() && e.level < slog.LevelWarn:
		return key == "method" || key == "fingerprint"
	default:
		return key == "needed-under-overload-mib" // the warning is about "needed-mib"
	}
}

// text returns the message with its facts, as in "cannot connect to a member (address: db2:9090): no route to host".
// Advice and commands follow on lines of their own. The line of a command begins with two blanks.
func (e entry) text() string {
	message, causes, below := e.message, "", ""
	var details []string
	for _, f := range e.facts {
		name, inMiB := strings.CutSuffix(f.key, "-mib")
		switch {
		case e.isSpare(f.key):
		case f.key == "action":
			message += ": " + f.value
		case f.key == "error", f.key == "why", f.key == "reason":
			causes += ": " + f.value
		case f.key == "advice":
			below += "\n" + f.value
		case f.key == "command":
			below += "\n" + commandIndent + f.value
		case strings.Contains(f.value, "\n"):
			below += "\n" + f.key + ": " + f.value
		case f.key == "unreachable":
			details = append(details, f.value)
		case inMiB:
			details = append(details, name+": "+f.value+" MiB")
		default:
			details = append(details, f.key+": "+f.value)
		}
	}
	message, more, hasMore := strings.Cut(message, "\n")
	if hasMore { // it may end with a command, which nothing may follow
		below = "\n" + more + below
	}
	if len(details) > 0 {
		message += " (" + strings.Join(details, ", ") + ")"
	}
	return message + causes + below
}
