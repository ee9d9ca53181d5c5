//go:build slow

package lessons

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

const withArrange = "# Mine\narrange -paper n1=1,2 n2=1\n## Elect.\nelect n1\n## Go on.\nrelease\n"

func (s *student) isArranged() bool {
	_, is := s.session.Env.Playground.Arranged()
	return is
}

// TestLessonWithArrange: such a lesson is treated like one with a lie.
func TestLessonWithArrange(t *testing.T) {
	t.Parallel()
	file := lessonFile(t, "arrange.kv", withArrange)
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.tries("learn " + file)
		s.tries("arrange n1=1")
		s.saw("needs a fresh, temporary cluster", "(?s)without -data.*without -data")
	})
	testsched.Virtual(t, func(t *testing.T) {
		s := newPerson(t)
		asked := s.answers(false)
		s.tries("put mine 1; learn " + file)
		s.saw("needs a fresh, temporary cluster")
		*asked = nil
		s.types("expect get mine == 1; delete mine; learn " + file + "; learn skip; learn back; learn skip; learn skip")
		if p := s.progress(); !p.Done || p.Remark != afterArrange.stays || !s.isArranged() {
			t.Errorf("%+v", p)
		}
		s.types("expect get e2 == t2 within 30s; learn stop; expect get e2 fails with not-found")
		if len(*asked) > 0 || s.isArranged() || len(s.session.Env.Playground.Names()) != 3 {
			t.Errorf("asked %q, and left the nodes %v", *asked, s.session.Env.Playground.Names())
		}
		s.inScript()
		s.types("learn " + file + "; learn skip; learn skip")
		if p := s.progress(); !p.Done || p.Remark != afterArrange.replaced || s.isArranged() {
			t.Errorf("%+v", p)
		}
	})
}

// TestLessonAfterArrange: no lesson runs under the paper's rules by accident, not even in a script or after a no.
func TestLessonAfterArrange(t *testing.T) {
	asPerson(t, func(s *student) {
		s.answers(false)
		s.tries("arrange -paper; release; expect put mine 1 succeeds within 30s; learn 1.4")
		s.saw("needs ordinary nodes")
		s.inScript()
		s.types("expect get mine == 1; learn 1.4")
		if s.isArranged() {
			s.t.Error("the lesson has kept the arranged cluster")
		}
	})
}

// TestArrangeEndsALesson: the prompt and the page do not show a lesson beside a cluster that it knows nothing of.
func TestArrangeEndsALesson(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn 1.2; put mine 1")
		s.answers(false)
		s.tries("arrange n1=1,2 n2=2")
		s.types("arrange n1=1 n2=1")
		if ProgressOf(s.session.Env.State) == nil {
			s.t.Fatal("an `arrange` that has failed or was declined has ended the lesson")
		}
		s.types("arrange -y n1=1 n2=1")
		s.awaits("The lesson has ended")
		if p := ProgressOf(s.session.Env.State); p != nil || !s.isArranged() {
			s.t.Errorf("%+v", p)
		}
		s.types("learn " + lessonFile(s.t.(*testing.T), "short.kv", "# Mine\n## Look.\nleader\n") + "; leader")
		s.types("arrange n1=1")
		if p := ProgressOf(s.session.Env.State); p != nil {
			s.t.Errorf("the finished lesson stays: %+v", p)
		}
		s.inScript()
		s.types("learn 1.2; arrange n1=1")
		if ProgressOf(s.session.Env.State) == nil {
			s.t.Error("`arrange` has ended the lesson of a script")
		}
	})
}

// TestArrangeIsADetour: a student who replaces the cluster in a lesson that uses `arrange` is told so, and finds back.
func TestArrangeIsADetour(t *testing.T) {
	asPerson(t, func(s *student) {
		s.types("learn " + lessonFile(s.t.(*testing.T), "arrange.kv", withArrange) + "; arrange n1=1 n2=1 n3=1")
		s.awaits("`arrange n1=1 n2=1 n3=1`")
		s.types("learn skip")
		if len(s.session.Env.Playground.Names()) != 2 || s.progress().Step != 2 {
			s.t.Errorf("%+v", s.progress())
		}
	})
}

// TestExamsEndTheSameWay: each lesson of the chapter on exams ends with the same leader and logs, however long the
// reader waits between the steps. `make lies` runs it 20 times.
func TestExamsEndTheSameWay(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"who-wins":     "n2 " + strings.Repeat("[1 1 1 4 4 5 5 6 6 9 9]", 7),
		"safe-entries": " [1 2][1 3][1 4]",
		"high-term":    "n1 [1 2 2][1 2 2][1 2 2]",
		"overwrite":    "n4 " + strings.Repeat("[1 1 3 5 5]", 5),
	} {
		for _, reading := range slices.Compact([]time.Duration{0, *readingTime}) {
			for i := range *runs {
				t.Run(fmt.Sprint(name, "/", reading, "/", i), func(t *testing.T) {
					t.Parallel()
					testsched.Virtual(t, func(t *testing.T) {
						s := newPerson(t)
						asked := s.answers(true)
						s.types("learn " + name)
						s.takesSlowly(reading)
						if got := s.leaderAndTerms(); got != want || len(*asked) > 0 {
							t.Errorf("the end is %q, want %q; asked %q\n%s", got, want, *asked, &s.printed)
						}
					})
				})
			}
		}
	}
}

// leaderAndTerms returns the leader, and the terms in the log of each node.
func (s *student) leaderAndTerms() string {
	p := s.session.Env.Playground
	text := p.Leader() + " "
	for _, name := range p.Names() {
		log, err := s.session.Env.Client.Log(s.t.Context(), name, &kvv1.LogEntriesRequest{Limit: 100})
		if err != nil {
			s.t.Fatal(err)
		}
		var terms []uint64
		for _, e := range log.GetEntries() {
			terms = append(terms, e.GetTerm())
		}
		text += fmt.Sprint(terms)
	}
	return text
}
