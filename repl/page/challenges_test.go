//go:build slow

package page_test

import (
	"fmt"
	"testing"

	"kv/node/nodetest/testsched"
)

// onNode clicks a node, and then its button for a command.
func (w window) onNode(name, command string) {
	w.Click(member(name))
	w.press("#details", command+" "+name)
	w.Type(keyEscape)
}

// solutions has a way through each challenge, with buttons where the page has them.
var solutions = map[string]func(w window){
	"two-leaders": func(w window) {
		w.answer("hold n1 n2; hold n1 n3")
		w.onNode("n2", "elect")
		w.onNode("n3", "elect")
	},
	"vanish": func(w window) {
		w.answer("put a 1; hold n1 n3; partition n1 n2; put pet cat -at n1")
		w.press("#motion", "release")
		w.leader([]string{"n3", "n4", "n5"}, 2)
		w.press("#tools", "heal")
	},
	"three-answers": func(w window) {
		w.onNode("n5", "isolate")
		w.answer("put city Oslo; expect get city @n4 == Oslo within 30s; isolate n4; put city Lima")
	},
	"move": func(w window) {
		w.answer("add; add; add; transfer n4; remove n1 -y; remove n2 -y; remove n3 -y")
	},
	"one-liar": func(w window) {
		w.onNode("n4", "kill")
		w.onNode("n5", "kill")
		w.answer("lie n3 disk; put pet cat; kill all -y; start n3 n4 n5")
	},
	"overwrite": func(w window) {
		w.onNode("n4", "elect")
		w.Wait(`document.querySelectorAll("#motion button:not([aria-disabled])").length >= 3`)
		w.Click(button("#motion", "Step"))
		w.shows("#output", "delivered")
		w.press("#motion", "release")
	},
}

// TestPageSolvesChallenges: each challenge can be solved on the page without a hint.
func TestPageSolvesChallenges(t *testing.T) {
	testsched.Long(t)
	for name, solve := range solutions {
		t.Run(name, func(t *testing.T) {
			onLaptopAndPhone(t, func(t *testing.T, w window, _ func(string)) {
				w.answer("learn " + name)
				w.shows("#lesson .place", "^Challenge")
				w.settle()
				solve(w)
				w.shows("#lesson .solved", "You have solved it")
				w.saveScreenshot(t, fmt.Sprint(w.Eval[int]("innerWidth"), "-solved-", name))
			})
		})
	}
}
