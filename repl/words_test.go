//go:build slow

package repl

import (
	"net"
	"strings"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// typist is a person at a prompt, who answers each question with no.
type typist struct {
	*testing.T
	session *script.Session
	nodes   *playground.Cluster
	asked   string // the last question
	shown   string // the question and the output of the last line
	// isCompacted: the history is compacted before each line.
	isCompacted bool
}

// withTypist runs a test in virtual time. With outside, the session does not know that its cluster is a playground.
func withTypist(t *testing.T, nodes int, outside bool, test func(*typist), tune ...func(*node.Config)) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, nodes, tune...)
		p := &typist{T: t, session: s, nodes: s.Env.Playground}
		s.Env.Audience = command.AtPrompt
		transcript.PersonIn(s.Env).Confirms = func(question string) bool {
			p.asked = question
			return false
		}
		if outside {
			s.Env.Playground = nil
		}
		err := s.Set("dir", t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		test(p)
	})
}

// types checks the exit code of a line, and that its output or its question has each of the texts.
func (p *typist) types(line string, code int, texts ...string) {
	p.Helper()
	if p.isCompacted {
		p.compact()
	}
	var out strings.Builder
	p.session.Out.Out, p.session.Err.Out, p.asked = &out, &out, ""
	got, _ := p.session.Run(p.Context(), line)
	shown := strings.Join(strings.Fields(p.asked+" "+out.String()), " ")
	p.shown = shown
	if got != code {
		p.Errorf("%s: exit code %d, want %d: %s", line, got, code, shown)
	}
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			p.Errorf("%s: %q is missing in: %s", line, text, shown)
		}
	}
}

// typesUnasked is types for a line that must not ask a question.
func (p *typist) typesUnasked(line string, code int, texts ...string) {
	p.Helper()
	p.types(line, code, texts...)
	if p.asked != "" {
		p.Errorf("%s asks: %s", line, p.asked)
	}
}

// wordsFor returns the ways to write the address of a node.
func (p *typist) wordsFor(name string) []string {
	n, _ := p.nodes.Describe(name)
	_, port, _ := net.SplitHostPort(n.KVAddress)
	return []string{n.KVAddress, port, ":" + port, "http://" + n.KVAddress}
}

func TestWordsForMembers(t *testing.T) {
	t.Parallel()
	for name, outside := range map[string]bool{"playground": false, "cluster": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withTypist(t, 3, outside, func(p *typist) {
				p.types("transfer n1; put a 1; expect get a == 1 @all within 5s", 0)
				for _, word := range append(p.wordsFor("n2"), "follower") {
					for _, line := range []string{"status ", "settings ", "events ", "snapshot ", "status @"} {
						p.types(line+word, 0, "n2")
					}
					for _, line := range []string{"get a", "list", "get -prefix a", "history a"} {
						p.types(line+" -stale -at "+word, 0, "answered from its own state")
					}
					p.types("ping "+word+"; log "+word+"; put b 1 -at "+word+"; expect get a == 1 @"+word, 0)
					p.types("transfer "+word, 0, "n2")
					p.types("transfer n1", 0)
				}
				for _, word := range p.wordsFor("n3") {
					p.types("remove "+word, 0, "Remove n3 for good?")
				}
				p.types("ping leader", 0, "n1")
				p.types("remove leader", 0, "Remove n1 for good?")
				p.typesUnasked("remove follower -y", print.ExitNotFound, "does not choose")
				p.typesUnasked("remove 127.0.0.1", print.ExitNotFound, "n1, n2 and n3")
				p.typesUnasked("remove n9", print.ExitNotFound, "does not exist")

				// A follower runs. An address also stands for a member that does not.
				dead := p.wordsFor("n2")[1]
				_ = p.nodes.Kill(p.Context(), "n2")
				p.types("ping follower", 0, "n3")
				p.types("remove -y "+dead, 0, "n2 is no longer a member")
			})
		})
	}
}

func TestWordsForNodes(t *testing.T) {
	t.Parallel()
	withTypist(t, 5, false, func(p *typist) {
		p.types("transfer n1", 0)
		port := p.wordsFor("n2")[1]
		p.types("pause follower "+port+"; resume all", 0, "n3 and n2 were paused")
		p.types("clock n3 "+port, print.ExitFailed) // a speed, and no node
		p.typesUnasked("wipe "+port, print.ExitFailed, "n2", "stop or kill it first")
		p.types("kill "+port+"; wipe "+port, 0, "Delete the data of n2?")
		for _, line := range []string{"start follower", "resume follower", "wipe follower", "wipe leader"} {
			p.typesUnasked(line, print.ExitFailed, "only a running node")
		}
		p.types("start "+port, 0, "n2 was started")
	})
}

func TestNoQuestionWithoutMajority(t *testing.T) {
	t.Parallel()
	withTypist(t, 3, true, func(p *typist) {
		p.types("transfer n1; lease grant 1h; put a 1 -lease 1; put b 1 -lease 1; put c 1; backup $dir/b; put c 2", 0)
		lines := []string{
			"remove n3", "compact 2", "lease revoke 1", "txn 'delete \"\" -prefix'", "delete '' -prefix",
			"restore $dir/b", "revert a 1", "user remove ada",
		}
		for _, line := range lines {
			p.types(line, 0, "?", command.Unchanged)
		}
		_ = p.nodes.Kill(p.Context(), "n2")
		_ = p.nodes.Kill(p.Context(), "n3")
		for _, line := range lines {
			p.typesUnasked(line, print.ExitNoQuorum, command.Unchanged)
		}
	})
}

func TestRevertAsksBeforeALoss(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		p.types("put color red; put x 1; put x 2; put color green; put color blue", 0) // revisions 2, 5 and 6
		p.types("revert color 1", 0, "did not exist at revision 1", "`revert color 2`", "Delete color?")
		p.types("revert color 3", 0, "`revert color 6`", "Restore version 1?")
		p.types("revert x 1", 0, "`revert x 3`", "Delete x?")
		p.types("expect get color == blue", 0)
		p.typesUnasked("revert color 5; expect get color == green", 0)
		p.typesUnasked("revert color 99", print.ExitFailed)
		p.typesUnasked("delete x; revert x 1", 0, "`revert x 3`")
		p.typesUnasked("revert x 7; expect get x == 2", 0)
		p.types("put y 1; put y 2; compact -y 10", 0)
		p.typesUnasked("revert y 1", print.ExitFailed, "`revert y 10`")

		p.session.Env.Audience = command.Unattended // a script
		p.typesUnasked("put new 1; revert new 11; get new", print.ExitNotFound)
	})
}

func TestUndoNamesLaterWrites(t *testing.T) {
	t.Parallel()
	youngAndCompacted(t, func(p *typist) {
		p.types("put u/a 1; put u/b 1; put u/c 1; delete u/ -prefix -y", 0, "`undo 5`")
		p.types("put u/b 2; put u/new 1; backup $dir/undo -rev 4 u/", 0)
		if !p.isCompacted { // the typist compacts before each line
			p.types("revert u/ 4 -prefix", 0, "delete u/new 1 change u/b -2 +1 add u/a", "Revert?")
		}
		p.types("restore $dir/undo", 0, "delete u/new 1 change u/b -2 +1 add u/a")
		p.types("put u/1 1; put u/2 1; put u/3 1; put u/4 1; put u/5 1; put u/6 1; restore $dir/undo", 0,
			"delete u/6 1 delete u/5 1 change u/b -2 +1 add u/a 1 add u/c 1 and 5 more")
	})
}

func TestFlagsOfOtherCommands(t *testing.T) {
	t.Parallel()
	withTypist(t, 1, true, func(p *typist) {
		for line, want := range map[string]string{
			"watch -limit 3":             "here you can use -at, -count,",
			"copy a b -y":                "-force",
			"remove n1 -force":           "use -y",
			"history a -n 3":             "here you can use -at, -by, -limit",
			"members --json":             "write -o json",
			"status -at n1":              "status [MEMBER]",
			"put a 1 -rev 3":             "did you mean -if-rev?",
			"delete a -dry-run":          "here you can use -at, -if-rev",
			"get a -ttl 5":               "here you can use -all",
			"leader -stale":              "leader has no flags",
			"get a -timeout 9s":          "`kv repl -timeout 30s`",
			"every 1s get a -timeout=9s": "`kv repl -timeout 30s`",
			"lock a -timeout 9s":         "use -wait TIME",
			"get a -addr db1:8080":       "use -at MEMBER",
			"put a -x":                   "put -- before it",
			"echo -n a":                  "put -- before it",
		} {
			p.types(line, print.ExitUsage, want)
		}
	})
}

func TestUndoOutsideAPlayground(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s := New(Config{Out: &out, Err: &out})
	defer s.Close()
	s.Run(t.Context(), "undo")
	if !strings.Contains(out.String(), "`history PREFIX -prefix`") || strings.Contains(out.String(), "heal") {
		t.Errorf("the answer is %s", &out)
	}
}

func TestOnlyAddressIsDown(t *testing.T) {
	t.Parallel()
	withTypist(t, 3, true, func(p *typist) {
		address := p.wordsFor("n1")[0]
		_ = p.nodes.Kill(p.Context(), "n1")
		c, err := client.Dial([]string{address}, client.WithDialOptions(testsched.DialOption(p.T)))
		if err != nil {
			p.Fatal(err)
		}
		defer c.Close()
		p.session.Connect(script.Connection{Client: c})
		p.types("get a", print.ExitFailed, address, "open the shell on another one")
		p.types("health", print.ExitNoQuorum, address, "ask another one")
	})
}
