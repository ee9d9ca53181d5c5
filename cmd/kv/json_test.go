package main

import (
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// playgroundLines run in one playground, one after the other. snapshot comes before erase: after an erase each member
// takes a snapshot by itself, at a time of its own, and snapshot fails if nothing was written since.
const playgroundLines = `put a/1 x
get a/1
list a/
list a/ -count
history a/1
watch a/ -from-rev 2 -count 1
txn 'put a/2 y'
revert a/1 2
set r = put a/mistake 1
history a/ -prefix
undo $r
tree
find 'a/*'
copy a/1 b/1
move b/1 b/2
compare a/ a/ -prefix
backup all.kv
restore all.kv -y
export a.json a/
import a.json c/
delete c/ -prefix -y
snapshot
compact 2 -y
erase a/1 -y
lease grant 1h -id 7
lease renew 7
lease list
lease revoke 7
leader
members
status
health
ping
diff
settings
transfer n2
demote n3 -y
promote n3
events
log
timeline
why
explain k v
nodes
faults
heal
delay n1 n3 1ms
throttle n1 n3 100Mbit/s
drop n1 n3 1
slow-disk n3 1ms
clock n3 1.1
cut n1 n3
partition n1 n2 | n3
isolate n3
lie n3 log
heal
load 10
load stop
check
pause n3
resume n3
stop n3
start n3
restart n3
kill n3
fail-disk n3
heal n3
remove n3 -y
wipe n3 -y
add
chaos -for 1s -faults delay
learn
web
set a 1
set
expect get a/1 == x within 30s
every -n 1 1s leader
arrange n1=1 n2=1 n3=1 -y
hold
elect n1
expect messages matches '.\n.' within 30s
messages
deliver
discard 2
release`

// securedLines run as single commands, beside a secured node.
var securedLines = []string{
	"user add ada -read a/", "user set ada -read b/", "user list", "token ada", "token", "whoami", "user remove ada -y",
	"bench -duration 100ms -warmup 0s -clients 1 -keys 1", "context list", "version", "secret",
}

// notRunForFacts are the commands that TestJSONHasFacts does not run, each with the reason.
var notRunForFacts = map[string]string{
	"node": "no answer", "playground": "no answer", "repl": "no answer", "source": "no answer", "clear": "no answer",
	"exit": "no answer", "echo": "a text", "help": "a text", "man": "a text", "completion": "a text",
	"edit": "the answer of put", "lock": "runs until Ctrl-C", "init": "needs new nodes", "join": "needs a new node",
	"recover": "needs a stopped node", "migrate": "needs an etcd",
}

// TestJSONHasFacts: with -o json, no command answers with a sentence, whether bare or in an object.
func TestJSONHasFacts(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me := newAccount(t)
	playground := kvCommand(t, me, "playground", "-free-ports", "-o", "json", "-timeout", "1m", "-c", playgroundLines)
	playground.Dir = t.TempDir()
	checkFacts(t, "the playground", finish(t, playground))

	node := me.bootstrap(t)
	token := strings.TrimSpace(me.kv(t, "user add bob -read b/").out)
	single := slices.Concat(securedLines, []string{"login " + node.address() + " -token " + token, "logout"})
	for _, line := range single {
		checkFacts(t, line, me.kv(t, line, "-o", "json"))
	}

	lines := append(strings.Split(playgroundLines, "\n"), single...)
	groups, _ := documented()
	for _, c := range groups.All() {
		runs := func(line string) bool { return strings.HasPrefix(line+" ", c.Name+" ") }
		if !slices.ContainsFunc(lines, runs) && notRunForFacts[c.Name] == "" {
			t.Errorf("no line of this test runs %s", c.Name)
		}
	}
}

// checkFacts fails unless an output consists of objects with facts, and of arrays of such objects.
func checkFacts(t *testing.T, what string, r result) {
	t.Helper()
	if r.code != 0 || r.out == "" {
		t.Errorf("%s: %+v", what, r)
	}
	for answers := json.NewDecoder(strings.NewReader(r.out)); ; {
		var answer any
		err := answers.Decode(&answer)
		if err == io.EOF {
			return
		}
		must(t, err)
		elements, isArray := answer.([]any)
		if !isArray {
			elements = []any{answer}
		}
		for _, element := range elements {
			fields, _ := element.(map[string]any)
			if len(fields) == 0 || (len(fields) == 1 && fields["text"] != nil) {
				t.Errorf("%s: an answer has no facts: %v", what, answer)
			}
		}
	}
}
