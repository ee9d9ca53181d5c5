//go:build slow

package page_test

import (
	"fmt"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// figure7 has the logs of figure 7 in the Raft paper.
var figure7 = []string{
	"1 1 1 4 4 5 5 6 6 6", "1 1 1 4 4 5 5 6 6", "1 1 1 4", "1 1 1 4 4 5 5 6 6 6 6", "1 1 1 4 4 5 5 6 6 6 7 7",
	"1 1 1 4 4 4 4", "1 1 1 2 2 2 3 3 3 3 3",
}

var arrangeFigure7 = func() string {
	line := "arrange -paper"
	for i, log := range figure7 {
		line += fmt.Sprintf(` "n%d=%s"`, i+1, log)
	}
	return line
}()

// showsLogs waits until the cells of n1, n2 and so on have these terms.
func (w window) showsLogs(logs ...string) {
	const termsOf = `log => [...log.querySelectorAll(".entry .what")].map(e => e.textContent).join(" ")`
	w.Wait(fmt.Sprintf(`[...document.querySelectorAll("[data-log]")].map(%s).join() === %q`,
		termsOf, strings.Join(logs, ",")))
}

// lookAtLaptopAndPhone is look for the smallest windows that show figure 7 whole.
func (w window) lookAtLaptopAndPhone(t *testing.T, name string, logs ...string) {
	t.Helper()
	for _, s := range []screen{{390, 664, false}, {1280, 720, false}} {
		w.lookWith(t, name, []screen{s}, faultsScript)
		w.showsLogs(logs...)
	}
}

// TestPageShowsFigure7: the logs are whole before and after an election, and each answer says why. n1 is killed before
// the page has seen it, and n5 gets the longest logs that figure 7 can have.
func TestPageShowsFigure7(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.answer(arrangeFigure7 + "; kill n1")
	w.says("No leader yet in term 7. Messages are held.")
	w.shows("#rules", "Paper’s rules")
	w.lookAtLaptopAndPhone(t, "figure-7-before", figure7...)
	w.Click(`document.querySelector("[data-log=n7] [data-index='6']")`)
	w.shows("#details", "Entry 6 of n7, term 2, stored.*put e6 t2")

	t.Log("n2 loses, and the answers stay after their delivery")
	w.Click(member("n2"))
	w.press("#details", "elect n2")
	for _, voter := range []string{"n4", "n5", "n7"} {
		w.answer(fmt.Sprintf("deliver n2 %s; deliver %s n2", voter, voter))
	}
	w.Reload()
	w.shows("[data-log=n4] .vote", "no to n2: my log is longer.*index 11 > 9")
	w.shows("[data-log=n5] .vote", "no to n2: my log is newer.*7 > its 6")
	w.shows("[data-log=n7] .vote", "yes to n2: its log is newer.*3 < its 6")

	t.Log("n5 asks in a later term, and wins in real time")
	w.answer("elect n5; release")
	w.says("n5 leads in term 9")
	repaired := figure7[4] + " 9 9"
	w.lookAtLaptopAndPhone(t, "figure-7-after", figure7[0], repaired, repaired, repaired, repaired, repaired, repaired)
	w.Click(`document.querySelector("[data-log=n7] .round")`)
	w.shows("#details", "Entry 13 of n7.*A new leader adds two entries")
}

// TestPageControlsArrangedCluster: the page's own buttons elect a leader among one and among two nodes.
func TestPageControlsArrangedCluster(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.answer("arrange n1=1,2")
	w.showsLogs("1 2")
	w.Click(member("n1"))
	w.press("#details", "elect n1")
	w.showsLogs("1 2 3 3")

	w.answer("arrange -paper n1=1,2 n2=1")
	w.showsLogs("1 2", "1")
	w.Click(member("n2"))
	w.press("#details", "elect n2")
	w.press("#motion", "deliver n2 n1 -n 1")
	w.press("#motion", "deliver n1 n2 -n 1")
	w.says("n2 cannot win term 3")
	w.press("#motion", "hold -pace 1.5s")
	w.says("n1 leads in term 4")
	w.press("#motion", "hold -pace step")
	w.press("#motion", "release")
	w.showsLogs("1 2 4 4", "1 2 4 4")
}
