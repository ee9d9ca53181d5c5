//go:build slow

package page_test

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

//go:embed testdata/first.js
var firstScript string

// sees is the JavaScript for a call of a function of testdata/first.js.
func sees(call string, args ...any) string {
	return "(" + firstScript + ")()." + fmt.Sprintf(call, args...)
}

// reads waits until a person can read a text in a part of the page without scrolling.
func (w window) reads(selector, pattern string) {
	w.Wait(fmt.Sprintf(`new RegExp(%q).test(%s)`, pattern, sees("readable(%q)", selector)))
}

// TestPageFirstButtons presses the buttons that everybody presses first, on a laptop and on a phone.
func TestPageFirstButtons(t *testing.T) {
	testsched.Long(t)
	for _, s := range []screen{{1280, 720, false}, {390, 664, false}} {
		t.Run(fmt.Sprint(s.width), func(t *testing.T) {
			t.Parallel()
			w := openThree(t)
			w.Resize(s.width, s.height, s.dark)
			w.pressFirstButtons(t, fmt.Sprintf("%dx%d", s.width, s.height))
		})
	}
}

func (w window) pressFirstButtons(t *testing.T, size string) {
	none := func(fault, script string) {
		t.Helper()
		if found := w.AwaitNone(script); len(found) > 0 {
			t.Errorf("%s: %s", fault, strings.Join(found, "; "))
		}
	}
	w.press("#tools", "why")
	w.reads("#output", "All is well: n1 leads")
	none("buttons show syntax", sees(`texts(":is(#welcome, #motion) code")`))
	w.saveScreenshot(t, size+"-first-why")

	t.Log("the write is paused at each message")
	w.Click(button("#welcome", "Show me one write"))
	w.Eval[any](sees("watchNodes()"))
	w.shows("#write .now", ".")
	w.press("#motion", "hold -pace step")
	hasNext := module("playback.js") + ".then(p => p.latest().held.some(m => m.next))"
	hasEnded := sees(`texts("#write .now b").includes("Everywhere")`)
	for i := 0; ; i++ {
		w.Wait(fmt.Sprintf("%s.then(hasNext => hasNext || %s)", hasNext, hasEnded))
		if !w.Eval[bool](hasNext) {
			break
		}
		w.settle()
		none("labels cover arrows", sees("coveringLabels()"))
		w.Wait(sees(`isWhole("#write .now p")`))
		w.saveScreenshot(t, fmt.Sprintf("%s-first-write-%d", size, i))
		w.step()
	}
	w.reads("#write .now", "Everywhere.* apply the entry, too")
	w.press("#motion", "release")

	t.Log("the leader is killed")
	w.press("#tools", "kill n1")
	cause := w.leader(w.others("n1"), 1) + ` became leader in term \d+ because n1, the leader of term 2, was killed`
	saying := func(parts string) string { return sees(`texts(%q).filter(text => /%s/.test(text))`, parts, cause) }
	w.reads("header", cause)
	none("the headline is repeated", saying("#story li"))
	w.story(`became leader in term ([3-9]|\d\d)\.`)
	w.saveScreenshot(t, size+"-first-kill")
	for range 2 {
		w.press("#tools", "why")
		w.reads("#output .job:last-child", cause+`.* so writes go on\.`)
		none("the answer is repeated", saying("#remark, #story li"))
	}
	none("why calls the write slow", sees(`texts("#output pre").filter(text => /last\s+put/.test(text))`))
	none("meters without a load", sees(`texts("#numbers dt")`))
	none("nodes have moved", "window.movesOfNodes")
	w.saveScreenshot(t, size+"-first-answer")

	w.Click(button("#overview", "Start a load"))
	w.shows("#numbers", "2 of 3Writes a second[1-9]")
	w.saveScreenshot(t, size+"-first-load")
	w.press("#overview", "load stop")
	w.Wait(`!document.querySelector("#numbers")`)
	w.story(cause)
}
