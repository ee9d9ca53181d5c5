//go:build slow

package page_test

import (
	_ "embed"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"

	"kv/repl/command"
	"kv/repl/lessons"
)

var (
	clickSeeds = flag.Int("click-seeds", 0, "click at random with `N` seeds, not only a sample; `make clicks` does")
	firstSeed  = flag.Int("first-seed", 1, "the first of those seeds")
)

//go:embed testdata/clicks.js
var clicksScript string

// rawError matches what only a programmer or a teacher should see: the words of gRPC and of a failed
// expectation, and the advice for a mistyped address.
var rawError = regexp.MustCompile(`rpc error|desc = |while dialing|transport: |Check the address|` +
	`context (canceled|deadline)|(?m:(^|error: )expected )|within \d+s`)

// clicker is a person who clicks on the page without a plan.
type clicker struct {
	window
	t      *testing.T
	random *rand.Rand
}

// target is a place to click.
type target struct {
	X, Y float64
	Name string
}

// sight is what the person knows of the page.
type sight struct {
	Step      string // of a lesson; "" in a challenge and at the end
	HasLesson bool
	LastWrite int // the ID of the last put that has succeeded
	Text      string
}

// ask returns the JavaScript for a part of what testdata/clicks.js offers as page.
func ask(part string) string {
	return fmt.Sprintf("%s.then(%s).then(page => %s)", module("playback.js"), clicksScript, part)
}

// see fails the test if the page shows a raw error.
func (c clicker) see() sight {
	s := c.Eval[sight](ask("({...page, anyControl: 0, wayOn: 0})"))
	if at := rawError.FindStringIndex(s.Text); at != nil {
		c.t.Fatalf("the page shows a raw error: %s", s.Text[max(0, at[0]-300):min(len(s.Text), at[1]+200)])
	}
	return s
}

// click clicks where a function of testdata/clicks.js says, if it names a place.
func (c clicker) click(choice string, times int) {
	at := c.Eval[*target](ask(choice))
	for i := 0; at != nil && i < times; i++ {
		c.t.Logf("%s click %s", time.Now().Format("04:05.0"), at.Name)
		c.Drag(at.X, at.Y, at.X, at.Y)
	}
}

// stray clicks on random controls, at times twice, and waits for nothing.
func (c clicker) stray(clicks int) {
	for range clicks {
		choice := fmt.Sprintf("page.anyControl(%f, %f, %f)", c.fraction(), c.fraction(), c.fraction())
		c.click(choice, 1+c.random.IntN(6)/5)
		time.Sleep(time.Duration(c.random.IntN(800)) * time.Millisecond)
		c.see()
	}
}

// fraction returns a number below 1, even when it is rounded.
func (c clicker) fraction() float64 { return float64(c.random.IntN(1000)) / 1000 }

// goOn follows the enabled controls to another step of the lesson, or outside of a lesson to a write that succeeds.
func (c clicker) goOn() {
	c.t.Log("from here on, the clicks lead on")
	before := c.see()
	for deadline := time.Now().Add(90 * time.Second); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		now := c.see()
		if before.Step != "" && now.Step != before.Step {
			return
		}
		if !now.HasLesson && now.LastWrite > before.LastWrite {
			return
		}
		if before.Step == "" && now.Step != "" { // a click has begun a lesson meanwhile
			before = now
		}
		c.click("page.wayOn()", 1)
	}
	c.t.Fatalf("no control leads on. The page shows:\n%s", c.Eval[string]("document.body.innerText"))
}

// openClicker opens a page for a seed. With an even seed, it begins in a random lesson.
func openClicker(t *testing.T, seed int) clicker {
	c := clicker{openThree(t), t, rand.New(rand.NewPCG(uint64(seed), 0))}
	if seed%2 == 0 {
		chapters := lessons.Outline(new(command.State))
		chapter := chapters[c.random.IntN(len(chapters))]
		items := append(chapter.Lessons, chapter.Challenge)
		line := "learn " + items[c.random.IntN(len(items))].Name
		t.Log(line)
		c.enter(line)
		c.ran(line)
	}
	return c
}

// TestClicks clicks on random controls. No script may fail, no raw error may appear, and afterwards the controls must
// lead on. A seed repeats the choices, but not the timing of the cluster.
func TestClicks(t *testing.T) {
	sizes := []screen{{1280, 720, false}, {390, 664, false}}
	if *clickSeeds == 0 {
		c := openClicker(t, *firstSeed)
		for _, s := range sizes {
			c.Resize(s.width, s.height, s.dark)
			c.stray(6)
		}
		c.goOn()
	}
	for seed := *firstSeed; seed < *firstSeed+*clickSeeds; seed++ {
		for _, s := range sizes {
			t.Run(fmt.Sprintf("seed=%d,width=%d", seed, s.width), func(t *testing.T) {
				c := openClicker(t, seed)
				c.Resize(s.width, s.height, s.dark)
				for range 4 {
					c.stray(10)
					c.goOn()
				}
			})
		}
	}
}
