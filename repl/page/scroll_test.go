//go:build slow

package page_test

import (
	"fmt"
	"testing"
)

func TestPageScrolls(t *testing.T) {
	t.Parallel()
	w := openThree(t)
	w.keepsScrollingOfThePerson(t)
	w.showsVerdicts(t)
}

func TestTabScrolls(t *testing.T) {
	link := serveSite(t)
	t.Parallel()
	w := openTab(t, link)
	w.keepsScrollingOfThePerson(t)
	w.showsVerdicts(t)
}

func (w window) showsVerdicts(t *testing.T) {
	// This run prints about 40 lines of faults. It has little load, because a tab computes all nodes on one thread.
	const chaos = "chaos -for 1s -rate 20 -keys 1 -faults delay -throttle 100Mbit/s -seed 1"
	w.enter(chaos)
	w.ran(chaos)
	for _, s := range []screen{{390, 664, false}, {1280, 720, false}} {
		w.Resize(s.width, s.height, s.dark)
		w.Eval[any](`document.querySelector("#output").scrollIntoView({ block: "nearest" })`)
		w.reads("#output", `PASS\s+\d+ fault`)
		w.saveScreenshot(t, fmt.Sprintf("%dx%d-verdict", s.width, s.height))
	}
}

// keepsScrollingOfThePerson scrolls away from a command whose answer grows with each round, and back again.
func (w window) keepsScrollingOfThePerson(t *testing.T) {
	const output = `document.querySelector("#output")`
	awaitGrowth := func() {
		height := w.Eval[int](output + ".scrollHeight")
		w.Wait(fmt.Sprintf("%s.scrollHeight > %d", output, height))
	}
	w.answer("help; put k 0")
	w.enter("every 200ms put k 1")
	w.shows("#output .running", "revision.*Cancel")
	w.enter("every 200ms history k -limit 1000")
	w.shows("#output .running:last-child", "history.*WHEN.*Cancel")

	w.Eval[any](output + ".scrollTop = 0")
	awaitGrowth()
	if top := w.Eval[float64](output + ".scrollTop"); top != 0 {
		t.Errorf("a round of `every` has scrolled the output from 0 to %v", top)
	}
	w.Eval[any](output + ".scrollTop = 1e6")
	awaitGrowth()
	w.Wait("(e => e.scrollHeight - e.clientHeight - e.scrollTop < 2)(" + output + ")")

	w.Eval[any](`document.querySelectorAll("#output .running button").forEach(cancel => cancel.click())`)
	w.Wait(`!document.querySelector("#output .running")`)
}
