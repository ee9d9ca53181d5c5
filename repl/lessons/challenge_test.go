//go:build slow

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

// losesA loses a confirmed write of the key a, if n4 and n5 are down.
const losesA = `lie n3 disk; put a 1; kill all -y; start n3 n4 n5; expect get a fails with not-found within 30s`

// moves replaces n1, n2 and n3.
const moves = "add n4; add n5; add n6; transfer n4; remove n1 -y; remove n2 -y; remove n3 -y"

// ways has, for each challenge, a solution other than that of its file, and near misses.
var ways = map[string]struct {
	other  string
	misses []string
}{
	"two-leaders": {
		other: `put a 1; hold; elect n2; elect n3; discard n2 n3; release n2 n3
			expect status -all matches '(?s)\sleader\s.*\sleader\s' within 30s`,
		misses: []string{
			"transfer n2; transfer n3; kill n3; expect leader != n3 within 30s; start n3",
			// The old leader does not run.
			"put a 1; pause n1; expect leader != n1 within 30s",
			// The second node is only a candidate.
			"hold; elect n2; elect n3",
		},
	},
	"vanish": {
		other: `put a 1; transfer n5; expect get city == Rome; hold -pace step; expect put pet dog -at n5 fails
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
			// The same after another write.
			`put a 1; put pet cat; hold n1 n3; partition n1 n2; expect put b 1 -at n1 fails; release
				expect leader matches 'n[345]' within 30s; heal`,
			// Two nodes store the write, but it is committed later. Another one vanishes.
			`put a 1; hold -pace step; expect put pet cat -at n1 fails; deliver n1 n2; release; put b 1
				hold n1 n3; partition n1 n2; expect put c 1 -at n1 fails; release
				expect leader matches 'n[345]' within 30s; heal`,
			// Another write vanishes first, and the write of pet stays in two logs.
			`hold n1 n3; partition n1 n2; expect put a 1 -at n1 fails; release
				expect leader matches 'n[345]' within 30s; heal; expect get city -all == Rome within 30s
				put b 1; expect get b -all == 1 within 30s; transfer n1; put b 2; expect get b -all == 2 within 30s
				hold -pace step; expect put pet cat -at n1 fails; deliver n1 n2`,
			// A node is paused.
			`hold n1 n3; partition n1 n2; expect put pet cat -at n1 fails; pause n1; release
				expect leader matches 'n[345]' within 30s; heal`,
			// The write is committed, and then deleted.
			"hold -pace step; expect put pet cat -at n1 fails; deliver n1 n2; release; delete pet",
			// A node crashes.
			`hold n1 n3; partition n1 n2; expect put pet cat -at n1 fails; kill n1; start n1; release
				expect leader matches 'n[345]' within 30s; heal`,
		},
	},
	"three-answers": {
		other: `put a 1; hold n1 n2; put city Lima; expect get city @n3 == Lima within 30s; cut n1 n3; put city Oslo`,
		misses: []string{
			"isolate n5; put city Oslo; expect get city @n4 == Oslo within 30s; put city Lima",
			// The values are those of another key.
			`put town Rome; expect get town -all == Rome within 30s; isolate n5; put town Oslo
				expect get town @n4 == Oslo within 30s; isolate n4; put town Lima`,
			// There are three values, but Rome is overwritten first.
			`put city Bern; expect get city -all == Bern within 30s; isolate n5; put city Oslo
				expect get city @n4 == Oslo within 30s; isolate n4; put city Lima`,
			// The node that has Rome does not run.
			"kill n5; put city Oslo; expect get city @n4 == Oslo within 30s; isolate n4; put city Lima",
		},
	},
	"one-liar": {
		other: `put a 1; kill n2 n3; lie n5 disk; put pet dog; kill all -y; start n2 n3 n5`,
		misses: []string{
			"kill n4 n5; put pet cat; kill all -y; start n3 n4 n5",
			"lie n3 disk; put pet cat; delete pet",
			// The lost write is of another key.
			"kill n4 n5; " + losesA,
			// The same after pet was written, and after it was deleted again.
			"put pet cat; kill n4 n5; " + losesA,
			"put pet cat; delete pet; kill n4 n5; " + losesA,
			"put pet cat -ttl 2s; expect get pet fails with not-found within 30s; kill n4 n5; " + losesA,
			// Two nodes lie.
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
			// The entry is committed, and a later one is overwritten.
			`elect n2; release; expect get e3 == t2 within 30s; put a 1; hold; expect put b 1 -at n2 fails
				isolate n2; release; expect leader != n2 within 30s; heal`,
			// The entry is lost on other logs.
			`arrange -paper n1=1,1,2 n2=1,1,2 n3=1,1,2 n4=1,1,3 n5=1,1,3 -y; elect n4; release`,
		},
	},
	"move": {
		other: "put a 1; add; add; add; add -learner; transfer n6; remove n1 -y; kill n2; remove n2 -y; remove n3 -y",
		misses: []string{
			"remove n3 -y; add n4; add n5; add n6; transfer n4; remove n1 -y; remove n2 -y",
			"add n4; add n5; add n6; transfer n4; remove n1 -y; remove n2 -y",
			// A voter is only demoted for a moment.
			"demote n3 -y; promote n3; " + moves,
			// The key has another value, and another key has Rome.
			"put town Rome; put city Oslo; " + moves,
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
	t.Parallel()
	every := testsched.Size(t, 2, 1) // `make long` plays all near misses
	for _, ch := range chapters {
		t.Run(ch.challenge, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s, l := newPerson(t), named(ch.challenge)
				for i, miss := range ways[l.Name].misses {
					if i%every != 0 {
						continue
					}
					s.types("learn " + l.Name + "; " + miss)
					time.Sleep(5 * time.Second)
					p, hasArranged := s.progress(), strings.HasPrefix(miss, "arrange")
					if hasArranged && p == nil { // that ends the challenge
						continue
					}
					if p.Done || !p.Challenge || p.Commands != "" || p.Holds {
						t.Errorf("after %s: %+v", miss, p)
					}
				}
				if t.Failed() {
					return
				}
				s.types("learn " + l.Name + "; learn skip")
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

// foundChallenge remembers a stored value, which may look like a pattern or end a quotation.
const foundChallenge = `# Copy
## Write a, and then copy its value to b.
#: goal at 3 nodes: get a @$node matches '^(?<found>.+)$'
#: then get b matches '^$found$'
`

func TestChallengeRemembersText(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "copy.kv")
	if err := os.WriteFile(file, []byte(foundChallenge), 0o600); err != nil {
		t.Fatal(err)
	}
	testsched.Virtual(t, func(t *testing.T) {
		s := newPerson(t)
		s.types("learn " + file + `; put a "it's .*"; put b "it's other"`)
		s.awaits(judge.NotReached)
		s.types(`put b "it's .*"`)
		s.awaits("The challenge is over.")
	})
}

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

// A cluster that keeps its data may have an old write of pet in its logs. Only a new write breaks the rule, whatever
// follows it.
func TestOldWriteBreaksNoRule(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		s.types("put pet dog; learn vanish")
		s.takes()
		s.types("learn vanish; put a 1; put pet cat; put b 1")
		s.awaits("The write was committed")

		t.Log("the write of the last attempt is an old one, too")
		s.types("learn again")
		time.Sleep(5 * time.Second)
		if remark := s.progress().Remark; strings.Contains(remark, "committed") {
			t.Fatalf("after `learn again`, the page shows %q", remark)
		}

		t.Log("the write is committed only together with a later write of city")
		s.types(`hold -pace step; expect put pet cat -at n1 fails; expect put city Oslo -at n1 fails
			release; expect get city -all == Oslo within 30s`)
		time.Sleep(5 * time.Second)
		if remark := s.progress().Remark; !strings.HasPrefix(remark, "The write was committed") {
			t.Errorf("the page shows %q", remark)
		}
	})
}
