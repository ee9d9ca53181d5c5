//go:build slow

package judge

import (
	"strings"
	"testing"
	"time"
)

// These steps are put together to lessons.
const (
	status   = "## Look.\nstatus\n"
	log      = "## Look.\nlog\n"
	kill     = "## Kill.\nkill n1\nexpect leader != n1 within 30s # until another node leads\n"
	killTwo  = "## Kill.\nkill n2 n3\n"
	twoGoals = "## Kill.\nkill n1\nexpect get a == 1\nexpect get b == 2\n"
	twoPuts  = "## Write.\nexpect leader == n1\nput a 1\nput b 2\n"
	read     = "## Read.\nexpect get a == 1\n"
	deliver  = "hold\n## Deliver.\ndeliver n1 n2\nexpect get a == 1\n"
	deliverN = "hold\n## Deliver.\ndeliver -n 2\nexpect get a == 1\n"
	holdKill = "## Hold.\nhold n2 n3\nkill n1\nexpect get a == 1\n"
	inOrder  = "## Kill.\nkill n2\nkill n1\nexpect get a == 1 # until a is 1\n"
	putGet   = "## Write and read.\nput a 1\nget a\nexpect get a == 1\n"
	load     = "## Load.\nload -n 1\nexpect get a == 1\n"
	question = "## Which?\n## [ ] This.\n## [x] That.\n# So it is.\n"
	puzzle   = "## Win.\n#: goal get a == 1\n#: then get a == 2\n#: never get b == 1 # No b.\n#: hint One.\nput a 2\n"
)

const lookAtLeader = "look leader != n1"

var rules = []struct {
	rule, lesson string
	inScript     bool
	exchanges    []exchange
}{
	// Commands

	{rule: "a step without goals ends before its last command returns", lesson: status + log, exchanges: []exchange{
		{types("status"), "show 2 | release status"},
	}},
	{rule: "another command or a typo brings a reminder", lesson: status + log, exchanges: []exchange{
		{types("members"), "say This step waits for `status`. | release members"},
		{mistypes, "say This step waits for `status`. | release typo"},
		{types("clear"), "release clear"},
		{remark, "page"},
	}},
	{rule: "a near miss is named", lesson: read + log, exchanges: []exchange{
		{types("get b"), "say `get b` has not done it. This step waits for `get a`. | release get b"},
	}},
	{rule: "an answer is compared before any later command is judged", lesson: read + log + kill, exchanges: []exchange{
		{types("get a"), "recheck get a"},
		{types("status"), ""},
		{result(Rechecked{}), "say `get a` has not done it. The step expects another result.… | " +
			"say This step waits for `get a`. | release get a | release status"},
		{types("get a"), "recheck get a"},
		{result(Rechecked{AsExpected: true}), "show 2 | release get a"},
	}},
	{rule: "a command for several nodes may be typed for each", lesson: killTwo + log, exchanges: []exchange{
		{types("kill n3"), "say This step waits for `kill n2`. | release kill n3"},
		{types("kill n2"), "show 2 | release kill n2"},
	}},
	{rule: "the messages of `deliver -n` may be delivered one by one", lesson: deliverN + log, exchanges: []exchange{
		{types("deliver"), "release deliver"},
		{tick, "look get a == 1"},
		{met, ""},
		{types("deliver 7"), "look get a == 1"},
		{met, "show 2 | release deliver 7"},
		{remark, "page"},
	}},
	{rule: "skip delivers only the rest of them", lesson: deliverN + log, exchanges: []exchange{
		{types("deliver"), "release deliver"},
		{learn("skip"), "perform deliver -n 1 strictly"},
	}},
	{rule: "one message too many leaves the path", lesson: deliverN + log, exchanges: []exchange{
		{types("deliver"), "release deliver"},
		{types("deliver -n 2"), "look get a == 1"},
		{offPath, "page `deliver -n 2`"},
	}},
	{rule: "the messages of a link may be delivered one by one", lesson: deliver + log, exchanges: []exchange{
		{types("deliver n1 n2 -n 1"), "look get a == 1"},
		{unmet, ""},
		{types("deliver n1 n2"), "look get a == 1"},
		{met, "show 2 | release deliver n1 n2 -n 1 | release deliver n1 n2"},
		{offPath, "page"},
	}},
	{rule: "a script gets no remarks, and ends no step", lesson: status + log, inScript: true, exchanges: []exchange{
		{types("members"), "release members"},
		{types("status"), "release status"},
		{learn("skip"), "perform status"},
		{played, "show 2 | release learn skip"},
	}},

	// Goals

	{rule: "the last command waits for the look", lesson: kill + log, exchanges: []exchange{
		{types("kill n1"), lookAtLeader},
		{met, "show 2 | release kill n1"},
	}},
	{rule: "it waits longer while messages are held", lesson: deliver + log, exchanges: []exchange{
		{types("deliver n1 n2"), "look get a == 1"},
		{waits(LookEvery), ""},
		{waits(StepWait - LookEvery), "release deliver n1 n2"},
	}},
	{rule: "there is one look at a time, and a pause after it", lesson: kill + log, exchanges: []exchange{
		{tick, lookAtLeader},
		{tick, ""},
		{unmet, ""},
		{tick, ""},
		{waits(LookEvery), lookAtLeader},
		{types("kill n1"), ""},
		{unmet, lookAtLeader},
	}},
	{rule: "goals hold in their order, and again after a detour", lesson: twoGoals + log, exchanges: []exchange{
		{tick, "look get a == 1"},
		{met, "look get b == 2"},
		{types("put c 3"), ""},
		{met, "look get a == 1"},
	}},
	{rule: "goals do not replace a command that only looks", lesson: putGet + log, exchanges: []exchange{
		{types("put a 1"), "release put a 1"},
		{tick, "look get a == 1"},
		{met, ""},
		{types("get a"), "look get a == 1"},
		{met, "show 2 | release get a"},
	}},
	{rule: "they do not replace the rest of a step that was begun", lesson: inOrder + log, exchanges: []exchange{
		{types("kill n2"), "release kill n2"},
		{tick, "look get a == 1"},
		{met, ""},
		{waits(StepWait), "say This step waits for `kill n1`. | look get a == 1"},
	}},
	{rule: "they do not excuse another node", lesson: kill + log, exchanges: []exchange{
		{types("kill n1 n2"), lookAtLeader},
		{met, ""},
		{offPath, "page `kill n1 n2`"},
	}},
	{rule: "they do not excuse a missing flag", lesson: load + log, exchanges: []exchange{
		{types("load"), "look get a == 1"},
		{met, ""},
		{waits(StepWait), "say `load` has not done it.… | look get a == 1 | release load"},
	}},
	{rule: "a step that ends off the path says so", lesson: kill + log, exchanges: []exchange{
		{types("kill n3"), lookAtLeader},
		{types("kill n1"), ""},
		{met, "show 2 | say `kill n3` has taken the cluster off the path… | release kill n3 | release kill n1"},
	}},
	{rule: "a person learns once what kv waits for", lesson: kill + log, exchanges: []exchange{
		{types("kill n1"), lookAtLeader},
		{waits(LookEvery), "release kill n1"},
		{waits(Patience), ""},
		{tick, "say Waiting until another node leads."},
		{tick, ""},
		{waits(DoubtAfter), ""},
		{tick, "say Waiting until another node leads. If that does not happen,…"},
		{pauses, ""},
		{tick, "say Waiting until another node leads. Messages are held.…"},
	}},
	{rule: "the last step ends after the wrap-up", lesson: status, exchanges: []exchange{
		{types("status"), "WrapUp"},
		{learn("skip"), ""},
		{result(WrappedUp{Cluster: "Damaged."}), "show 2 | fail learn skip: no lesson is running… | release status"},
		{remark, "page Damaged."},
		{learn("again"), "ask"},
		{agrees, "replay 1"},
	}},

	// Commands that are typed ahead

	{rule: "a command of the next step is kept for it", lesson: kill + log + status, exchanges: []exchange{
		{types("kill n1"), lookAtLeader},
		{waits(LookEvery), "release kill n1"},
		{types("log"), "release log"},
		{met, "show 2 | show 3"},
	}},
	{rule: "it is kept across a prediction", lesson: question + log + status, exchanges: []exchange{
		{types("log"), "release log"},
		{learn("b"), "show 2 | release learn b | show 3"},
	}},
	{rule: "it also counts if that step begins while it runs", lesson: kill + log + status, exchanges: []exchange{
		{types("kill n1"), lookAtLeader},
		{met, "show 2 | release kill n1"},
		{endsFromVisit(1, "log"), "show 3 | release log"},
	}},
	{rule: "the goals may hold before their command ends", lesson: kill + log, exchanges: []exchange{
		{tick, lookAtLeader},
		{met, "show 2"},
		{endsFromVisit(1, "kill n1"), "release kill n1"},
		{offPath, "page"},
	}},
	{rule: "a command after learn back is one of the earlier step", lesson: status + log, exchanges: []exchange{
		{types("status"), "show 2 | release status"},
		{learn("back"), "ask"},
		{agrees, "replay 1"},
		{replayed, "show 1 | release learn back"},
		{types("log"), "say This step waits for `status`. | release log"},
		{types("status"), "show 2 | release status"},
	}},
	{rule: "a command that begins during learn back does not count", lesson: status + log, exchanges: []exchange{
		{types("status"), "show 2 | release status"},
		{learn("back"), "ask"},
		{agrees, "replay 1"},
		{types("log"), "release log"},
		{replayed, "show 1 | release learn back"},
		{endsFromVisit(2, "status"), "release status"},
	}},
	{rule: "it does count if the person declines to go back", lesson: status + log + kill, exchanges: []exchange{
		{types("status"), "show 2 | release status"},
		{learn("back"), "ask"},
		{types("log"), "release log"},
		{result(Consented{Err: errFailed}), "fail learn back: failed | show 3 | " + lookAtLeader},
	}},

	// The path

	{rule: "a detour leaves the path until it is undone", lesson: status + log, exchanges: []exchange{
		{types("kill n3"), "say `kill n3` has taken the cluster off the path… | release kill n3"},
		{types("start n3"), "say This step waits for `status`. | release start n3"},
		{offPath, "page"},
	}},
	{rule: "the remark on a detour waits if it may do the step", lesson: kill + log, exchanges: []exchange{
		{types("kill n2"), lookAtLeader},
		{waits(LookEvery), "release kill n2"},
		{waits(StepWait - LookEvery), "say `kill n2` has taken the cluster off the path…"},
	}},
	{rule: "a detour that reaches the goals is excused", lesson: kill + log, exchanges: []exchange{
		{types("kill leader"), lookAtLeader},
		{met, "show 2 | release kill leader"},
		{offPath, "page"},
		{types("kill n1"), "release kill n1"},
		{offPath, "page"},
	}},
	{rule: "it is not excused by the step's own command that still runs", lesson: deliver + log, exchanges: []exchange{
		{types("deliver n1 n3"), "look get a == 1"},
		{waits(StepWait), "say `deliver n1 n3` has taken… | release deliver n1 n3"},
		{begins("deliver n1 n2"), "release deliver n1 n2"},
		{met, ""},
		{types("deliver n1 n2"), "look get a == 1"},
		{met, ""},
		{offPath, "page `deliver n1 n3`"},
	}},
	{rule: "it is excused if that command then fails", lesson: kill + log, exchanges: []exchange{
		{types("kill leader"), lookAtLeader},
		{waits(LookEvery), "release kill leader"},
		{begins("kill n1"), "release kill n1"},
		{met, "show 2"},
		{failsFromVisit(1, "kill n1"), "release kill n1"},
		{offPath, "page"},
	}},
	{rule: "off the path, the way back is told once, and no reminder", lesson: killTwo + log, exchanges: []exchange{
		{types("kill n1"), "say `kill n1` has taken… | release kill n1"},
		{types("kill n3"), "release kill n3"},
		{types("help"), "release help"},
		{mistypes, "release typo"},
		{offPath, "page `kill n1`"},
	}},
	{rule: "it is told again after a return to the path", lesson: status + log, exchanges: []exchange{
		{types("kill n1"), "say `kill n1` has taken… | release kill n1"},
		{types("start n1"), "say This step waits for `status`. | release start n1"},
		{types("kill n1"), "say `kill n1` has taken… | release kill n1"},
	}},
	{rule: "a key matters only if the lesson uses it", lesson: status + read, exchanges: []exchange{
		{types("put b 1"), "say This step waits for `status`. | release put b 1"},
		{types("put a 2"), "say `put a 2` has taken… | release put a 2"},
	}},
	{rule: "it does not if the step overwrites it", lesson: twoPuts + read, exchanges: []exchange{
		{types("put a 2"), "say `put a 2` has not done it.… | release put a 2"},
	}},
	{rule: "no step is done after a detour among held messages", lesson: deliver + log, exchanges: []exchange{
		{types("deliver n1 n3"), "look get a == 1"},
		{types("deliver n1 n2"), ""},
		{met, ""},
		{offPath, "page `deliver n1 n3`"},
	}},
	{rule: "a command that comes before its hold leaves the path", lesson: holdKill + log, exchanges: []exchange{
		{types("kill n1"), "release kill n1"},
		{waits(StepWait), "say `kill n1` has taken the cluster off the path… | look get a == 1"},
		{types("hold n2 n3"), ""},
		{waits(LookEvery), "release hold n2 n3"},
		{waits(Patience), ""},
		{tick, ""},
		{offPath, "page `kill n1`"},
	}},
	{rule: "a wait after another order says that it may be in vain", lesson: inOrder + log, exchanges: []exchange{
		{types("kill n1"), "release kill n1"},
		{types("kill n2"), "look get a == 1"},
		{waits(LookEvery), "release kill n2"},
		{waits(Patience), ""},
		{tick, "say Waiting until a is 1. The commands have run in another order,…"},
	}},

	// learn

	{rule: "any answer ends a prediction", lesson: question + log, exchanges: []exchange{
		{types("status"), "say This step waits for your prediction: `learn a` to `learn b`. | release status"},
		{learn("c"), "fail learn c: the choices are `learn a` to `learn b`"},
		{learn("back"), "fail learn back: this is the first step…"},
		{learn("a"), "show 2 without praise | release learn a"},
		{learn("a"), "fail learn a: this step asks for no prediction…"},
	}},
	{rule: "learn waits for the end of a look", lesson: kill + log, exchanges: []exchange{
		{tick, lookAtLeader},
		{learn("skip"), "StopLooking"},
		{unmet, "perform kill n1 strictly"},
		{types("kill n1"), "release kill n1"},
		{tick, ""},
		{played, "await leader"},
		{played, "show 2 | release learn skip"},
	}},
	{rule: "skip ends a pause, and leaves out what has run", lesson: twoPuts + log, exchanges: []exchange{
		{types("put a 1"), "say This step waits for `put b 2`. | release put a 1"},
		{pauses, ""},
		{learn("skip"), "EndPause | perform put b 2 strictly"},
		{played, "show 2 | release learn skip"},
		{remark, "page " + pauseEnded},
	}},
	{rule: "skip first returns to the path", lesson: status + log, exchanges: []exchange{
		{types("kill n3"), "say `kill n3` has taken… | release kill n3"},
		{learn("skip"), "ask `kill n3` has taken the cluster off the path of the lesson."},
		{agrees, "replay 1"},
		{replayed, "perform status"},
		{played, "show 2 | release learn skip"},
		{remark, "page `kill n3` has taken the cluster off the path of the lesson. So kv has first played…"},
	}},
	{rule: "skip first returns after another order", lesson: twoPuts + log, exchanges: []exchange{
		{types("put b 2"), "say This step waits for `put a 1`. | release put b 2"},
		{learn("skip"), "ask The commands have run in another order…"},
	}},
	{rule: "skip returns once if the step fails", lesson: twoPuts + log, exchanges: []exchange{
		{learn("skip"), "await leader briefly"},
		{played, "perform put a 1 strictly"},
		{result(Played{Err: errFailed}), "ask The step has not worked from here."},
		{agrees, "replay 1"},
		{replayed, "await leader briefly"},
		{played, "perform put a 1"},
		{result(Played{Err: errFailed}), "fail learn skip: failed"},
	}},
	{rule: "skip does not return after Ctrl-C", lesson: status + log, exchanges: []exchange{
		{learn("skip"), "perform status strictly"},
		{result(Played{Err: errFailed, Interrupted: true}), "fail learn skip: failed"},
	}},
	{rule: "nothing is judged after a replay has failed", lesson: status + log, exchanges: []exchange{
		{learn("again"), "ask"},
		{agrees, "replay 1"},
		{result(Replayed{Err: errFailed}), "fail learn again: failed"},
		{types("status"), "say An unfinished `learn` command has taken… | release status"},
	}},

	// Challenges

	{rule: "stages hold in their order, and the last one has to last", lesson: puzzle, exchanges: []exchange{
		{types("put a 1"), "look get a == 1"},
		{met, "look get a == 2"},
		{met, "look after 1s"},
		{unmet, "release put a 1"},
		{waits(LookEvery), "look get a == 2"},
		{met, "look after 1s"},
		{met, "WrapUp"},
		{result(WrappedUp{}), "show 2"},
	}},
	{rule: "a person who stops typing gets a verdict", lesson: puzzle, exchanges: []exchange{
		{types("log"), "look get a == 1"},
		{unmet, "release log"},
		{waits(DoubtAfter), "say " + NotReached + " | look get a == 1"},
	}},
	{rule: "a broken rule ends the attempt", lesson: puzzle, exchanges: []exchange{
		{types("put b 1"), "look get a == 1"},
		{breaks, "say No b. `learn again` starts the challenge again. | release put b 1"},
		{types("put a 1"), "release put a 1"},
		{waits(DoubtAfter), ""},
		{remark, "page No b.…"},
	}},
	{rule: "the hints run out", lesson: puzzle, exchanges: []exchange{
		{wantsHint, "release learn hint"},
		{wantsHint, "release learn hint"},
		{page(func(v Visit) string { return strings.Join(v.Hints(), " ") }), "page Hint 1 of 1: One."},
	}},
	{rule: "the solution of a challenge earns nothing", lesson: puzzle, exchanges: []exchange{
		{learn("back"), "fail learn back: a challenge has no steps… | look get a == 1"},
		{learn("skip"), "StopLooking"},
		{unmet, "ask"},
		{agrees, "replay 1"},
		{replayed, "perform put a 2"},
		{played, "WrapUp"},
		{waits(time.Second), ""},
		{result(WrappedUp{}), "show 2 without praise | release learn skip"},
	}},
}

func TestRules(t *testing.T) {
	for _, row := range rules {
		t.Run(row.rule, func(t *testing.T) { newWorld(t, row.lesson, !row.inScript).play(row.exchanges) })
	}
}
