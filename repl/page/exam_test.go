//go:build slow

package page_test

import (
	"fmt"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// onLaptopAndPhone runs a test once in each of the two smallest windows. look checks the picture, and saves it.
func onLaptopAndPhone(t *testing.T, test func(t *testing.T, w window, look func(name string))) {
	t.Parallel()
	for _, s := range []screen{{1280, 720, false}, {390, 664, false}} {
		t.Run(fmt.Sprint(s.width), func(t *testing.T) {
			w := openThree(t)
			w.Resize(s.width, s.height, s.dark)
			test(t, w, func(name string) {
				w.settle()
				w.lookWith(t, name, []screen{s}, faultsScript)
			})
		})
	}
}

func TestPageGivesVerdictFirst(t *testing.T) {
	testsched.Long(t)
	onLaptopAndPhone(t, func(t *testing.T, w window, look func(string)) {
		w.answer("arrange n1=1,2 n2=1,3 n3=1,4 n4=1,5 n5=1")
		w.says("These logs cannot exist with 5 nodes.")
		w.shows("#output .job:last-child pre", "^These logs cannot exist")
		look("impossible")

		w.answer("arrange S1: 1 2 2 S2: 1 3")
		w.says("With 3 nodes, they can exist.")
		look("third-node")
		w.answers(t, "arrange S1: 1 2; S2: 1 3", "only spaces between logs")
		w.showsLogs("1 2 2", "1 3")
		look("slip")

		w.answer("elect S2; release")
		w.story("n2 became leader")
		w.shows("#caption", "cannot exist")
		story := w.Eval[string](`document.querySelector("#story").textContent`)
		if strings.Contains(story, "started kv") {
			t.Errorf("the story is %s", story)
		}
		w.answer("kill S1 -y; start S1")
		w.story("n1 started kv")

		w.answers(t, "learn 6", "`learn 6.1`")
		w.atStep(1)
		look("learn-6")
	})
}

// TestPageKeepsLogsDuringRepair: the new leader commits eleven puts at once, which must not count as a load.
func TestPageKeepsLogsDuringRepair(t *testing.T) {
	testsched.Long(t)
	onLaptopAndPhone(t, func(t *testing.T, w window, look func(string)) {
		w.answer(arrangeFigure7 + "; elect n5")
		w.showsLogs(figure7...)
		w.Wait(`document.querySelectorAll("#messages .shaft").length === 6`)
		w.Wait(`document.querySelectorAll("#messages .box").length <= 1`)
		look("seven-ask")
		w.answers(t, arrangeFigure7+" 2", "cannot exist") // this command alone would fill the output
		w.shows("#output .job:last-child pre", "^error")
		w.Wait(`(e => Math.abs(e.querySelector(".job:last-child pre").offsetTop - e.scrollTop) < 20)` +
			`(document.querySelector("#output"))`)
		look("refused")
		w.answer("deliver -n 12")
		w.says("n5 leads in term 8")
		look("seven-elected")

		const record = `.then(p => { window.rates = []; setInterval(() => rates.push(p.latest().writes), 50) })`
		w.Eval[any](module("playback.js") + record)
		w.answer("release")
		w.Wait(`document.querySelector("[data-log=n5] .round.applied")`)
		w.saveScreenshot(t, fmt.Sprint(w.Eval[int]("innerWidth"), "-during-repair"))
		log := figure7[4] + " 8 8"
		w.showsLogs(log, log, log, log, log, log, log)
		w.Wait(fmt.Sprintf("rates.length > %d + 30", w.Eval[int]("rates.length"))) // a rate takes a second
		if most := w.Eval[float64]("Math.max(...rates)"); most > 0 {
			t.Errorf("the page has counted %.1f writes a second", most)
		}
		look("seven-repaired")
	})
}

func TestLessonsDrawWhatTheyAskAbout(t *testing.T) {
	testsched.Long(t)
	onLaptopAndPhone(t, func(t *testing.T, w window, look func(string)) {
		w.answer("learn safe-entries; learn b")
		w.atStep(2)
		look("marks")
		w.answer("learn skip")
		w.atStep(3)
		look("past-votes")
		w.answer("learn a")
		w.showsLogs("1 2 4", "1 3 4")
		w.answer("learn skip")
		w.showsLogs("1 2", "1 3", "1 4")
		look("quoted-logs")
		w.answer("learn b; learn skip")
		w.Wait(`!document.querySelector("#quoted")`)
		w.showsLogs("1 2", "1 3", "1 4")

		const entryOfN1 = `document.querySelector('[data-log=n1] .entry[aria-label*="%s"]')`
		w.answer("learn members" + strings.Repeat("; learn skip", 3))
		w.Wait(fmt.Sprintf(entryOfN1, "add voter n4"))
		w.answer(strings.Repeat("learn skip; ", 4))
		w.shows("#lesson .place", "done$")
		look("members")
		w.Wait(fmt.Sprintf(entryOfN1, "add voter n4") + " && " + fmt.Sprintf(entryOfN1, "remove n3"))
	})
}
