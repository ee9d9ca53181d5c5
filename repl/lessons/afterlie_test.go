//go:build slow

package lessons

import (
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

const withLie = "# Mine\nput city Rome\n## Lie.\nlie n2 disk\n## End it.\nheal\n"

// TestAfterLie: after a lie, a lesson starts and stops on a new cluster, also in a script. A person is asked first.
func TestAfterLie(t *testing.T) {
	asPerson(t, func(s *student) {
		asked := s.answers(false)
		s.types("learn 1.2")
		id := s.clusterID()
		s.types("put mine 1; lie n2 disk; learn stop; expect get mine == 1")
		if len(*asked) != 1 || !strings.Contains((*asked)[0], "(mine)") || s.clusterID() != id {
			s.t.Fatalf("asked %q", *asked)
		}
		s.inScript()
		s.types("learn 1.2; expect get mine fails with not-found")
		s.types("put mine 1; lie n2 disk; learn stop; expect get mine fails with not-found")
	})
}

// TestLessonWithLie: such a lesson needs a fresh cluster. It leaves a healthy one to a script, and the damage to a
// person.
func TestLessonWithLie(t *testing.T) {
	t.Parallel()
	file := lessonFile(t, "lie.kv", withLie)
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.tries("learn " + file)
		s.saw("needs a fresh, temporary cluster", "without -data")
	})
	testsched.Virtual(t, func(t *testing.T) {
		s := newPerson(t)
		s.answers(false)
		s.tries("put mine 1; learn " + file)
		s.saw("needs a fresh, temporary cluster")
		s.types("delete mine; learn " + file + "; learn skip; learn skip; expect get city == Rome")
		if p := s.progress(); !p.Done || p.Remark != afterLie.stays || oddityOf(s.session.Env) != afterLie {
			t.Errorf("%+v", p)
		}
		s.types("learn stop; expect get city fails with not-found")
		s.inScript()
		s.types("learn " + file + "; learn skip; learn skip; expect get city fails with not-found")
		if p := s.progress(); !p.Done || p.Remark != afterLie.replaced || oddityOf(s.session.Env) != nil {
			t.Errorf("%+v", p)
		}
	})
}
