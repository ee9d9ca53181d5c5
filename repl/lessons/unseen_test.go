//go:build slow

package lessons

import (
	"testing"
	"time"
)

// The preparation and a goal of this lesson read an old value at n3. So does the command of its second step.
const withStaleReads = `# Mine
put a 1
expect get a -all == 1 within 30s
isolate n3
put a 2
expect get a -at n3 fails # this takes time, so that the next read does not tie with the write
expect get a -stale -at n3 == 1

## Write.
put a 3
expect get a -stale -at n3 == 1
expect get a == 3

## Read.
expect get a -stale -at n3 == 1

## Look.
leader
`

// TestUnseenStaleReads: `check` knows the stale reads that a person has seen, and all those of a script.
func TestUnseenStaleReads(t *testing.T) {
	file := lessonFile(t, "stale.kv", withStaleReads)
	const clean, accused = "expect check == linearizable", "expect check fails with violated"
	asPerson(t, func(s *student) {
		for _, c := range [][2]string{
			{"learn " + file, clean}, {"put a 3", clean}, {"learn again", clean}, {"learn back", clean},
			{"learn skip", clean}, {"learn skip", accused}, {"learn again", accused}, {"learn back", clean},
		} {
			s.types(c[0])
			time.Sleep(time.Second)
			s.types(c[1])
		}
		s.isAt(2)
		s.inScript()
		s.types("learn " + file + "; learn skip; " + accused)
	})
}
