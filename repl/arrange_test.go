//go:build slow

package repl

import (
	"regexp"
	"strings"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// examinee is a person at the shell of a temporary playground. They answer each question with no.
type examinee struct {
	t       *testing.T
	session *script.Session
	out     strings.Builder
	asked   []string
}

func asExaminee(t *testing.T, test func(*examinee)) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		tune := func(c *node.Config) { c.Network = testsched.TCP(t).Network }
		p, err := playground.Open(t.Context(), playground.Config{FreePorts: true, Tune: tune})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		c, err := client.Dial(p.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		e := &examinee{t: t}
		e.session = New(Config{Client: c, Playground: p, Out: &e.out, Err: &e.out})
		defer e.session.Close()
		e.session.Env.Audience = command.AtPrompt
		transcript.PersonIn(e.session.Env).Confirms = func(question string) bool {
			e.asked = append(e.asked, question)
			return false
		}
		test(e)
	})
}

// types runs a line, and checks its exit code and that its output matches all patterns.
func (e *examinee) types(line string, code int, patterns ...string) {
	e.t.Helper()
	e.out.Reset()
	got, _ := e.session.Run(e.t.Context(), line)
	text := strings.Join(strings.Fields(e.out.String()), " ")
	if got != code {
		e.t.Fatalf("%s: exit code %d, want %d\n%s", line, got, code, &e.out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			e.t.Errorf("%s: nothing matches %s\n%s", line, pattern, &e.out)
		}
	}
}

func (e *examinee) prompt() string {
	c, _ := condition.In(e.session.Env).Look(e.t.Context(), e.session.Env)
	return print.Uncolored(promptText(c, "", nil, 80))
}

func TestArrangeAsksOnlyForOwnKeys(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		const logs = "arrange n1=1,2 n2=1,2 n3=1"
		e.types(logs+"; elect n1; release; expect get e2 == t2 within 30s; "+logs, print.ExitOK)
		if len(e.asked) > 0 {
			e.t.Fatalf("asked %q about the keys of arrange", e.asked)
		}
		e.types("elect n1; release; expect put e2 mine succeeds within 30s; hold", print.ExitOK)
		e.types(logs, print.ExitOK, command.Unchanged)
		if len(e.asked) != 1 || !strings.Contains(e.asked[0], "(e2)") {
			e.t.Fatalf("asked %q", e.asked)
		}
		e.types("expect faults contains hold; release; expect get e2 == mine", print.ExitOK) // a no has changed nothing
		e.types(logs+" -y; elect n1; release; expect get e2 == t2 within 30s; check", print.ExitOK, "linearizable")
	})
}

func TestRefusedLogsChangeNothing(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("put mine 1", print.ExitOK)
		e.types("arrange n1=1,2,4 n2=1,3,4", print.ExitFailed, "cannot exist", "Log Matching")
		e.types("arrange n1=1 n2=2", print.ExitFailed, "kv cannot build")
		e.types("arrange n1=1 n3=1", print.ExitUsage, "n1=1,1,4 n2=1,1")
		e.types("arrange", print.ExitUsage, "n1=1,1,4 n2=1,1")
		e.types("expect get mine == 1; expect faults == ''", print.ExitOK)
		if len(e.asked) > 0 {
			e.t.Errorf("asked %q in vain", e.asked)
		}
		e.types("arrange -y n1=1,2 n2=1,3 n3=1,4", print.ExitOK, "no leader can have won term 4")
	})
}

// TestArrangedMembersAreKnown: the shell is not cut off when the nodes are killed with which the playground began.
func TestArrangedMembersAreKnown(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("hold -pace 1s; arrange n1=1 n2=1 n3=1 n4=1 n5=1 n6=1 n7=1,2; kill n1 n2 n3 -y", print.ExitOK)
		e.types("elect n7; release; expect get e2 == t2 within 30s", print.ExitOK)
	})
}

// TestPromptCountsArrangedVoters: the new cluster has no leader who could tell of its members.
func TestPromptCountsArrangedVoters(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		for _, step := range [][2]string{
			{"put a 1", " 3/3> "},
			{"arrange -y n1=1 n2=1 n3=1 n4=1 n5=1", "NO LEADER 5/5> "},
			{"arrange n1=1 n2=1", "NO LEADER 2/2> "},
			{"arrange n1=1 n2=1 n3=1 n4=1 n5=1; kill n1 n2", "NO LEADER 3/5> "},
		} {
			e.types(step[0], print.ExitOK)
			if got := e.prompt(); !strings.HasSuffix(got, step[1]) {
				e.t.Errorf("after %s, the prompt is %q", step[0], got)
			}
		}
	})
}

func TestWhyCountsVotes(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("arrange -paper n1=1,2 n2=1,2,2 n3=1,3 n4=1 n5=1,2,2; why", print.ExitOK, "No node has won an election")
		e.types("health", print.ExitNoQuorum, "Messages are held")
		if strings.Contains(e.out.String(), "restarted") {
			e.t.Errorf("health says\n%s", &e.out)
		}
		e.types("elect n1; deliver n1 n4; deliver n1 n2; why", print.ExitOK,
			`n1 needs 3 of 5 votes for term 4\. Granted: n1 and n4\. Refused: n2\. \d`)
		e.types("deliver n1 n3; deliver n1 n5; why", print.ExitOK, `Refused: n2, n3 and n5\. So it cannot win`)
		e.types("elect n3; deliver n3 n2; deliver n3 n4; why", print.ExitOK, `Granted: n2, n3 and n4\. It wins when`)
	})
}

func TestPaperRulesAreShown(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("add; arrange -paper; expect nodes matches '\\A(n\\d\\srunning.*\\n?){4}\\z'", print.ExitOK)
		if got := e.prompt(); !strings.HasPrefix(got, "[paper's rules] ") {
			e.t.Errorf("the prompt is %q", got)
		}
		e.types("elect n1; release; expect put a 1 succeeds within 30s; isolate n3; put a 2", print.ExitOK)
		e.types(`expect status n3 -o jsonl contains '"term":5' within 30s; heal`, print.ExitOK)
		e.types("expect get a -stale -at n3 == 2 within 60s; why", print.ExitOK,
			`stepped down when n3 came with the higher term \d`, "n3 had raised its term as a candidate")
		e.types("learn stop", print.ExitOK, command.Unchanged) // the key a is the user's
		e.types("delete a; learn stop", print.ExitOK, "ordinary")
		if got := e.prompt(); !strings.HasPrefix(got, "playground n") {
			e.t.Errorf("after `learn stop`, the prompt is %q", got)
		}
	})
}

func TestVerdictComesFirst(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("arrange n1=1,2,2 n2=1,3 -o table", print.ExitOK,
			"^These logs cannot exist with 2 nodes, but they can with 3", "possible with a third node, such as n3=1")
		e.types("arrange n1=1,2,2 n2=1,3 n3=1 -o table", print.ExitOK, "^OK")
		e.types("arrange n1=1,2 n2=1,3 n3=1,4 -o plain", print.ExitOK, "^OK In a cluster of", "such as n4=1 n5=1")
	})
}

func TestSeparatorsBetweenLogsChangeNothing(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("put mine 1", print.ExitOK)
		for _, logs := range []string{
			"n1=1,2; n2=1,3", "n1=1,2 | n2=1,3", "S1: 1 2\nS2: 1 3", "S1: 1 2; 1 3", "S1: 1 | 2", "n1=1 n2=1;n3=1; log",
		} {
			e.types("arrange -y "+logs, print.ExitUsage, "only spaces between logs", "n1=1,1,4 n2=1,1")
		}
		e.types("expect get mine == 1; expect faults == ''", print.ExitOK)
		e.types("arrange -y n1=1,2; nodes", print.ExitOK)
	})
}

func TestNamesOfCoursesWorkInCommands(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("arrange -paper S1: 1 2 S2: 1 2 S3: 1; elect S1; deliver S1 s2; deliver P2 N1; release", print.ExitOK)
		e.types("expect get e2 -stale -at S3 == t2 within 30s; get e2 @S3; log S2; status S1; events S2", print.ExitOK)
		e.types("transfer S2; expect leader == n2 within 30s; partition S1 S2 | S3; heal S3; kill S3", print.ExitOK)
		e.types("put S1 S2; expect get S1 == S2", print.ExitOK)
	})
}

func TestNumberOfLessonMentionsChapter(t *testing.T) {
	asExaminee(t, func(e *examinee) {
		e.types("learn 6", print.ExitOK, "lesson 2.6. For chapter 6, type `learn 6.1`")
	})
}
