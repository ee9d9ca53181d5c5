//go:build slow

package page_test

import (
	_ "embed"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/lessons"
)

var (
	wholeCourse = flag.Bool("course", false, "take all lessons in the browser, not only a sample; `make course` does")
	screenshots = flag.String("screenshots", "", "save a picture of each step in this `directory`")
)

//go:embed testdata/faults.js
var faultsScript string

//go:embed testdata/spoken.js
var spokenScript string

// screen is a size of the window with a color scheme.
type screen struct {
	width, height int64
	dark          bool
}

// screens ends with the one in which the tests click.
var screens = []screen{{390, 844, false}, {1920, 1080, true}, {1280, 720, false}}

// courseScreens has the sizes for each time that a lesson is taken. An answer is drawn for the width at which its
// command runs, so a phone takes the lesson by itself. The tests click in the last size.
var courseScreens = map[string][]screen{
	"phone":  {{390, 844, false}, {390, 664, false}},
	"laptop": {{1920, 1080, true}, {1280, 720, false}},
}

// look fails the test if, at any size of the window, something that matters is out of view or covered, or two labels
// overlap. Labels pass each other while they slide, so it waits for a drawing without faults.
func (w window) look(t *testing.T, name string) {
	t.Helper()
	w.lookWith(t, name, screens, faultsScript)
}

// lookWith is look for some sizes, and for the faults that some scripts find.
func (w window) lookWith(t *testing.T, name string, sizes []screen, scripts ...string) {
	t.Helper()
	find := module("playback.js") + ".then(p => [" + strings.Join(scripts, ",") + "].flatMap(script => script(p)))"
	for _, s := range sizes {
		w.Resize(s.width, s.height, s.dark)
		if faults := w.AwaitNone(find); len(faults) > 0 {
			t.Errorf("%s at %d by %d: %s", name, s.width, s.height, strings.Join(faults, "; "))
		}
		w.saveScreenshot(t, fmt.Sprintf("%dx%d-%s", s.width, s.height, name))
	}
}

// saveScreenshot saves a picture of the window, if -screenshots asks for it.
func (w window) saveScreenshot(t *testing.T, name string) {
	t.Helper()
	if *screenshots == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), w.Screenshot(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// take takes a lesson with the keyboard alone, and looks at each step.
func (w window) take(t *testing.T, item lessons.Item, isChallenge bool, sizes []screen) {
	first := sizes[len(sizes)-1]
	w.Resize(first.width, first.height, first.dark)
	w.tabTo("#line")
	w.Type("learn " + item.Name + "\r")
	w.shows("#lesson h2", "^"+quoted(item.Title)+"$")
	for step := 1; ; step++ {
		w.settle()
		w.lookWith(t, fmt.Sprintf("%s-%s-%02d", item.Place, item.Name, step), sizes, faultsScript, spokenScript)
		place := w.Eval[string](`document.querySelector("#lesson .place").textContent`)
		if isChallenge || strings.HasSuffix(place, "done") {
			return
		}
		w.tabTo("#lesson :is(.go, .choice):not([aria-busy])")
		w.Type("\r")
		w.Wait(fmt.Sprintf(`document.querySelector("#lesson .place").textContent !== %q`, place))
		w.Wait(`!document.querySelector("#output .running")`)
	}
}

// TestCourse takes the lessons on the page, and begins the challenges.
func TestCourse(t *testing.T) {
	testsched.Long(t)
	sample := map[string]string{"laptop": "own-term", "phone": "false-log"}
	for _, chapter := range lessons.Outline(new(command.State)) {
		for _, item := range append(slices.Clone(chapter.Lessons), chapter.Challenge) {
			for device, sizes := range courseScreens {
				if *wholeCourse || item.Name == sample[device] {
					t.Run(item.Name+"/"+device, func(t *testing.T) {
						t.Parallel()
						openThree(t).take(t, item, item == chapter.Challenge, sizes)
					})
				}
			}
		}
	}
}

// TestPageShowsAnswerAfterBack: a step that is reached by `learn back` or `learn again` shows the answer that it
// speaks of, although the lesson has run the command unseen.
func TestPageShowsAnswerAfterBack(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.answer("learn race; learn skip; learn skip; learn skip")
	w.atStep(4)
	for _, command := range []string{"learn back", "learn again"} {
		w.answer(command)
		w.atStep(3)
		w.shows("#output .job:last-child", "> put stock 9 -if-rev 2\nerror: ")
		w.settle()
		w.lookWith(t, "back", []screen{{390, 664, false}, {1280, 720, false}}, spokenScript)
	}
}

// TestSpokenFindsHiddenLines: the check of TestCourse notices each way in which a line can be out of view.
func TestSpokenFindsHiddenLines(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.answer("learn race; learn skip; learn skip")
	w.atStep(3)
	w.lookWith(t, "refused", []screen{{390, 664, false}}, spokenScript)
	const withStyle = `%s.then(p => {
		const { style } = document.querySelector(%q)
		style.cssText = %q
		const faults = (%s)(p)
		style.cssText = ""
		return faults.join()
	})`
	for _, c := range []struct{ way, selector, style string }{
		{"clipped", "#quote", "height: 30px"},
		{"covered", "nav", "position: fixed; inset: 0; z-index: 9"},
		{"folded", "#quote .spoken", "display: none"},
		{"cut short", "#quote .spoken", "width: 9em; overflow: clip; white-space: pre; text-overflow: ellipsis"},
		{"off the screen", "#quote", "margin-top: 664px"},
	} {
		script := fmt.Sprintf(withStyle, module("playback.js"), c.selector, c.style, spokenScript)
		if faults := w.Eval[string](script); !strings.Contains(faults, `"error:" is not in view`) {
			t.Errorf("a line that is %s has the faults %q", c.way, faults)
		}
	}
}

// TestFiveNodeLesson: all five nodes of a challenge are in view, at its beginning and after its solution.
func TestFiveNodeLesson(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.answer("learn vanish")
	w.leader([]string{"n1"}, 4)
	w.look(t, "five-nodes")
	w.press("#lesson", "learn hint")
	w.answer("learn skip")
	w.shows("#lesson .place", "done$")
	w.settle()
	w.look(t, "five-nodes-done")
}

// TestPageShowsSolution: a person who solves a challenge sees that at once, on a laptop and on a phone.
func TestPageShowsSolution(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.answer("learn two-leaders")
	w.answer("hold n1 n2; hold n1 n3; elect n2; elect n3")
	w.shows("#lesson .solved", "You have solved it")
	w.settle()
	w.look(t, "solved")
	w.Resize(390, 664, false)
	if faults := w.AwaitNone(layoutFaults); len(faults) > 0 {
		t.Error(strings.Join(faults, "; "))
	}
	w.saveScreenshot(t, "390x664-solved")
}
