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

	"kv/node/testsched"
	"kv/repl/command"
	"kv/repl/internal/browse"
	"kv/repl/lessons"
)

var (
	wholeCourse = flag.Bool("course", false, "take all lessons in the browser, not only a sample; `make course` does")
	screenshots = flag.String("screenshots", "", "save a picture of each step in this `directory`")
)

//go:embed testdata/faults.js
var faultsScript string

// screen is a size of the window with a color scheme.
type screen struct {
	width, height int64
	dark          bool
}

// screens ends with the one in which the tests click.
var screens = []screen{{390, 844, false}, {1920, 1080, true}, {1280, 720, false}}

// look fails the test if, at any size of the window, something that matters is out of view or covered, or two labels
// overlap. Labels pass each other while they slide, so it waits for a drawing without faults.
func (w window) look(t *testing.T, name string) {
	t.Helper()
	for _, s := range screens {
		w.Resize(s.width, s.height, s.dark)
		if faults := w.AwaitNone(module("playback.js") + ".then(" + faultsScript + ")"); len(faults) > 0 {
			t.Errorf("%s at %d by %d: %s", name, s.width, s.height, strings.Join(faults, "; "))
		}
		w.saveScreenshot(t, fmt.Sprintf("%d-%s", s.width, name))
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
func (w window) take(t *testing.T, item lessons.Item, isChallenge bool) {
	w.tabTo("#line")
	w.Type("learn " + item.Name + "\r")
	w.shows("#lesson h2", "^"+quoted(item.Title)+"$")
	for step := 1; ; step++ {
		w.settle()
		w.look(t, fmt.Sprintf("%s-%s-%d", item.Place, item.Name, step))
		place := browse.Eval[string](w.Page, `document.querySelector("#lesson .place").textContent`)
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
	for _, chapter := range lessons.Outline(new(command.State)) {
		for _, item := range append(slices.Clone(chapter.Lessons), chapter.Challenge) {
			if *wholeCourse || item.Name == "own-term" {
				t.Run(item.Name, func(t *testing.T) {
					t.Parallel()
					openThree(t).take(t, item, item == chapter.Challenge)
				})
			}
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
