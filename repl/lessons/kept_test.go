//go:build slow

package lessons

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

// values returns what the running nodes have of the keys of lessons. The keys of a load have random names.
func (s *student) values() string {
	var text strings.Builder
	for _, name := range runningNodes(s.session.Env.Playground) {
		for line := range strings.Lines(s.asks("list -stale -at " + name)) {
			if !strings.HasPrefix(line, "load/") && !strings.HasPrefix(line, "mine") {
				fmt.Fprintln(&text, name, strings.TrimSpace(line))
			}
		}
	}
	return text.String()
}

// TestBackAndAgainInEachLesson: both lead to a step from which the lesson goes on. On a cluster that is kept, they
// leave the person's key alone.
func TestBackAndAgainInEachLesson(t *testing.T) {
	t.Parallel()
	for _, l := range testsched.Size(t, []*lesson{named("write")}, all()) {
		for _, cluster := range []string{"fresh", "kept"} {
			if cluster == "kept" && (strings.Contains(l.Text, "\nlie ") || strings.Contains(l.Text, "\narrange ")) {
				continue // the lesson does not start on such a cluster
			}
			t.Run(l.Name+"/"+cluster, func(t *testing.T) {
				asPerson(t, func(s *student) { s.pressesBackAndAgain(l, cluster == "kept") })
			})
		}
	}
}

func (s *student) pressesBackAndAgain(l *lesson, isKept bool) {
	if isKept {
		s.types("put mine 1")
	}
	s.answers(false)
	s.types("learn " + l.Name)
	asked := s.answers(true)
	s.staysAt(1)
	first := s.values()
	for step := 1; step <= len(l.Steps); step++ {
		if l.Challenge == nil {
			s.types("learn skip; learn back")
			s.staysAt(step)
		}
		s.types("learn again")
		s.staysAt(step)
		s.types("learn skip")
	}
	s.types("learn again")
	s.staysAt(1)
	if last := s.values(); last != first {
		s.t.Errorf("the nodes have begun with\n%s\nand begin again with\n%s", first, last)
	}
	if isKept {
		s.types("learn stop; expect get mine == 1")
	}
	isUnsure := func(question string) bool { return strings.Contains(question, " answer") } // no node runs
	if len(slices.DeleteFunc(*asked, isUnsure)) > 0 {
		s.t.Errorf("asked %q", *asked)
	}
}

// staysAt fails unless the lesson is at a step. Its goals must not hold before the person has done anything.
func (s *student) staysAt(step int) {
	s.t.Helper()
	time.Sleep(time.Second / 2)
	s.isAt(step)
}

// TestBackOnKeptCluster: the write that step 3 has left on its way is on no node afterwards.
func TestBackOnKeptCluster(t *testing.T) {
	asPerson(t, func(s *student) {
		s.answers(false)
		s.types("put mine 1; learn 1.1; learn skip; learn skip; learn skip; learn back")
		s.isAt(3)
		if got := s.values(); got != "n1 city\tRome\nn2 city\tRome\nn3 city\tRome\n" {
			s.t.Errorf("the nodes have\n%s", got)
		}
	})
}

// TestKeyThatNoNodeHasAppliedYet: n1 has restarted without a majority, so it answers that there are no keys.
func TestKeyThatNoNodeHasAppliedYet(t *testing.T) {
	asPerson(t, func(s *student) {
		s.answers(false)
		s.types("put mine 1; learn 1.1")
		_, err := s.session.Env.Client.Put(s.t.Context(), "city", []byte("of another program"))
		if err != nil {
			s.t.Fatal(err)
		}
		s.types("kill n1 n2 n3 -y; start n1")
		asked := s.answers(false)
		s.tries("learn again")
		s.types("expect get city == 'of another program' within 1m")
		if len(*asked) != 1 || !strings.Contains((*asked)[0], "(city)") {
			s.t.Errorf("asked %q", *asked)
		}
	})
}

// TestScriptKeepsItsKeys: nobody has agreed, so a lesson deletes only what lessons have written.
func TestScriptKeepsItsKeys(t *testing.T) {
	asPerson(t, func(s *student) {
		s.inScript()
		s.types("put pet Rex; learn 1.1; learn skip; learn back")
		s.types("expect get pet == Rex; expect get city fails with not-found")
		s.types("put city Rome; learn stop; put city Rome; learn 1.1; expect get city == Rome")
	})
}

// TestNoPolledWrite: an expectation that changes the cluster is a command for the person, and no goal.
func TestNoPolledWrite(t *testing.T) {
	file := lessonFile(t, "x.kv", "## Write.\nput a 1\nexpect put a 2 == 0\nexpect kill n3 fails\nexpect get b == 1\n")
	asPerson(t, func(s *student) {
		s.types("learn " + file + "; put a 1")
		time.Sleep(5 * time.Second)
		s.types(`expect get a == 1; expect nodes matches '^n3\srunning'`)
		if p := s.progress(); p.Commands != "put a 1; put a 2; kill n3" {
			s.t.Errorf("%+v", p)
		}
		for _, rule := range []string{"goal put a 3 fails", "never at 1 node: kill $node", "then every 1s put a 3"} {
			file := lessonFile(s.t.(*testing.T), "y.kv", "## Try.\n#: goal leader == n2\n#: "+rule+"\n")
			if code, _ := s.session.Run(s.t.Context(), "learn "+file); code != print.ExitUsage {
				s.t.Errorf("%s: exit code %d", rule, code)
			}
		}
		s.saw("y.kv:3: `kill` may change the cluster")
		s.types("expect get a == 1")
	})
}
