package lessons

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/lessons/judge"
)

// ways has, for each challenge, a solution other than that of its file, and near misses.
var ways = map[string]struct {
	other  string
	misses []string
}{
	"two-leaders": {
		other: `hold; elect n2; elect n3; discard n2 n3; release n2 n3
			expect status -all matches '(?s)\sleader\s.*\sleader\s' within 30s`,
		misses: []string{"transfer n2; transfer n3; kill n3; expect leader != n3 within 30s; start n3"},
	},
	"vanish": {
		other: `transfer n5; expect get city == Rome; hold -pace step; expect put pet dog -at n5 fails
			deliver n5 n3; partition n3 n5; release; expect leader matches 'n[124]' within 30s; heal`,
		misses: []string{
			// Only one node has the write.
			"hold; expect put pet cat -at n1 fails; isolate n1; release; expect leader != n1 within 30s; heal",
			// The write is of another key.
			`hold n1 n3; partition n1 n2; expect put petrol 1 -at n1 fails; release
				expect leader matches 'n[345]' within 30s; heal`,
			// The write is committed, and another one vanishes.
			`put pet cat; hold n1 n3; partition n1 n2; expect put a 1 -at n1 fails; release
				expect leader matches 'n[345]' within 30s; heal`,
			// The write is committed, and then deleted.
			"hold -pace step; expect put pet cat -at n1 fails; deliver n1 n2; release; delete pet",
			// A node crashes.
			`hold n1 n3; partition n1 n2; expect put pet cat -at n1 fails; kill n1; start n1; release
				expect leader matches 'n[345]' within 30s; heal`,
		},
	},
	"three-answers": {
		other: `hold n1 n2; put city Lima; expect get city @n3 == Lima within 30s; cut n1 n3; put city Oslo`,
		misses: []string{
			"isolate n5; put city Oslo; expect get city @n4 == Oslo within 30s; put city Lima",
		},
	},
	"one-liar": {
		other: `kill n2 n3; lie n5 disk; put pet dog; kill all -y; start n2 n3 n5`,
		misses: []string{
			"kill n4 n5; put pet cat; kill all -y; start n3 n4 n5",
			"lie n3 disk; put pet cat; delete pet",
			"kill n5; lie n3 disk; lie n4 disk; put pet cat; kill all -y; start n3 n4 n5",
		},
	},
	"overwrite": {
		other: "kill n1; elect n4; deliver -n 8; release",
		misses: []string{
			"elect n2; release; expect get e3 == t2 within 30s; put e3 t3",
			"lie n5 log; elect n5; release",
			// Only two nodes lose the entry.
			"kill n1 n2; elect n4; release",
		},
	},
	"move": {
		other: "add; add; add; transfer n6; remove n1 -y; kill n2; remove n2 -y; remove n3 -y",
		misses: []string{
			"remove n3 -y; add n4; add n5; add n6; transfer n4; remove n1 -y; remove n2 -y",
			"add n4; add n5; add n6; transfer n4; remove n1 -y; remove n2 -y",
		},
	},
}

// isDone reports whether the outline has a mark for a challenge.
func (s *student) isDone(name string) bool {
	for _, ch := range Outline(s.session.Env.State) {
		if ch.Challenge.Name == name {
			return ch.Challenge.Done
		}
	}
	return false
}

// TestChallenges: near misses are not accepted, a solution that is only shown does not count, and two ways to the goal
// are accepted.
func TestChallenges(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, ch := range chapters {
		t.Run(ch.challenge, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s, l := newPerson(t), named(ch.challenge)
				for _, miss := range ways[l.Name].misses {
					s.types("learn " + l.Name + "; " + miss)
					time.Sleep(5 * time.Second)
					if p := ProgressOf(s.session.Env.State); p.Done || !p.Challenge || p.Commands != "" {
						t.Fatalf("after %s: %+v", miss, p)
					}
				}
				s.types("learn skip")
				if !ProgressOf(s.session.Env.State).Done || s.isDone(l.Name) {
					t.Fatalf("learn skip does not end the challenge, or marks it as done\n%s", &s.printed)
				}
				s.atPrompt()
				s.types("learn " + l.Name + "; " + ways[l.Name].other)
				s.awaits(l.closing())
				s.types("learn " + l.Name)
				s.takes()
				if !s.isDone(l.Name) {
					t.Error("the challenge is not marked as done")
				}
			})
		})
	}
}

const ownChallenge = `# Mine
## Have a key a, and then none. Leave b alone.
#: goal get a succeeds
#: then get a fails with not-found
#: never get b succeeds # You have written b.
#: hint Write it
#:   first.
#: hint Delete it.
`

// TestOwnChallenge: a teacher's file has stages, a rule, and hints that come one at a time.
func TestOwnChallenge(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "mine.kv")
	if err := os.WriteFile(file, []byte(ownChallenge), 0o600); err != nil {
		t.Fatal(err)
	}
	testsched.Virtual(t, func(t *testing.T) {
		s := newPerson(t)
		s.types("learn " + file + "; expect learn skip fails with not-found")
		first, second := "Hint 1 of 2: Write it\nfirst.", "\n\nHint 2 of 2: Delete it."
		for _, want := range []string{"", first, first + second, first + second} {
			if p := ProgressOf(s.session.Env.State); p.Explanation != want || p.Place != "" || p.Done {
				t.Fatalf("%+v, want the hints %q", p, want)
			}
			s.types("learn hint")
		}
		s.types("put c 1")
		s.awaits(judge.NotReached)
		s.types("put c 2")
		if remark := s.progress().Remark; remark != "" {
			t.Errorf("after the next command, the page shows %q", remark)
		}
		s.types("put b 1; delete b; put a 1; delete a")
		time.Sleep(2 * judge.DoubtAfter)
		if p := ProgressOf(s.session.Env.State); p.Done || !strings.HasPrefix(p.Remark, "You have written b.") {
			t.Fatalf("after a rule was broken: %+v", p)
		}
		s.types("learn again; put a 1; delete a")
		s.awaits("The challenge is over.")
	})
}
