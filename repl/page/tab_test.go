//go:build slow

package page_test

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/repl/shelltest/browse"
)

var site = flag.String("site", "", "test the playground in a tab, which `make site` has written to this directory")

// siteFiles serves the site below a path, as GitHub Pages does. Without -site, the test is skipped.
func siteFiles(t testing.TB) http.Handler {
	t.Helper()
	if *site == "" {
		t.Skip("`make site-test` runs it")
	}
	return http.StripPrefix("/some/path", http.FileServer(http.Dir(*site)))
}

// serve returns the URL of the site at a server.
func serve(t testing.TB, handler http.Handler) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL + "/some/path/"
}

func serveSite(t testing.TB) string { return serve(t, siteFiles(t)) }

func openURL(t testing.TB, link string) window {
	return window{browse.Open(t, link), []string{"n1", "n2", "n3"}}
}

// openTab opens a link to the site, and waits until the nodes run.
func openTab(t testing.TB, link string) window {
	t.Helper()
	w := openURL(t, link)
	w.started()
	return w
}

// started waits until a tab shows its nodes. On a busy machine, compiling the program takes longer than one wait.
func (w window) started() {
	const hasEnded = `document.querySelector(".stopped") || !document.querySelector("#loading")`
	for !w.Eval[bool](`Boolean(document.querySelector("#notice") && (` + hasEnded + `))`) {
		time.Sleep(100 * time.Millisecond) // the tab itself gives up after a while
	}
	w.Wait(`!document.querySelector("#loading") && document.querySelector("[data-member]")`)
}

// answer runs a command, and returns its output.
func (w window) answer(command string) string {
	const run = `.then(shell => shell.run(%q)).then(job => job.text)`
	return w.Eval[string](module("shell.js") + fmt.Sprintf(run, command))
}

// answers fails the test unless the output of a command has a text, wherever its lines are wrapped.
func (w window) answers(t testing.TB, command, want string) {
	t.Helper()
	if got := w.answer(command); !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
		t.Errorf("%s prints\n%s\nwhich lacks %q", command, got, want)
	}
}

// ranInSimulatedTime is like ran, for a command that ends only after several seconds of the tab's clock. On a busy
// machine, that clock is much slower than real time. The command has 30 simulated seconds, and the clock must advance.
func (w window) ranInSimulatedTime(t testing.TB, command string) {
	t.Helper()
	playback, hasEnded := module("playback.js"), runsOf(command)+" > 0"
	for range 30 {
		now := w.Eval[float64](playback + ".then(p => p.latest().time)")
		w.Wait(fmt.Sprintf("%s.then(p => %s || p.latest().time >= %f)", playback, hasEnded, now+1000))
		if w.Eval[bool](hasEnded) {
			return
		}
	}
	t.Fatalf("%s has not ended after 30 simulated seconds; the output shows %q", command, w.commands())
}

// commands returns the commands that the output shows.
func (w window) commands() []string {
	return w.Eval[[]string](`[...document.querySelectorAll("#output .job b")].map(e => e.textContent)`)
}

// TestTab does what people do first. It also fails if a new release of Go changes what the worker needs of
// wasm_exec.js.
func TestTab(t *testing.T) {
	link := serveSite(t)
	t.Parallel()
	w := openTab(t, link)
	w.shows("nav", "times are simulated")
	w.answers(t, "put city Rome", "OK revision 2")
	w.answers(t, "kill n1", "n1 was killed")
	w.answers(t, "get city", "Rome")
	w.answers(t, "why", "because n1, the leader of term 2, was killed")
	w.leader(w.others("n1"), 1)
	for _, command := range []string{"backup b.kv", "get city | wc", "lock l -run true", "edit city", "web"} {
		w.answers(t, command, "needs the installed kv")
	}
	w.enter("every 0s echo busy") // it leaves time for the nodes, and for Cancel
	w.Click(button("#output", "Cancel"))
	w.ran("every 0s echo busy")
	const chaos = "start n1; chaos -for 3s -rate 50"
	w.enter(chaos)
	w.ranInSimulatedTime(t, chaos)
	w.shows("#output .job:last-child", "PASS")

	t.Log("a lesson that is done survives a reload, and a link names a lesson")
	w.Go(link + "#lesson=election")
	w.started()
	w.shows("#lesson .place", "^Lesson 1.2")
	w.skipLesson()
	w.Go(link)
	w.started()
	w.Click(button("nav", "Course"))
	w.shows("#course .done", "learn election")

	t.Log("the licenses")
	w.Click(button("aside", "Licenses"))
	w.shows("#licenses:popover-open", "github.com/hashicorp/raft@v")
	w.Click(button("#licenses", "Close"))
	w.Wait(`!document.querySelector("#licenses").checkVisibility()`)

	t.Log("a panic")
	w.Eval[any](`import("host.js").then(host => { host.request("/", { method: "no method" }) })`)
	w.shows(".stopped #notice", "kv has stopped.*panic: net/http: invalid method.*Start again")
}

// skipLesson lets kv do all steps of the current lesson.
func (w window) skipLesson() {
	const place = `document.querySelector("#lesson .place").textContent`
	for {
		at := w.Eval[string](place)
		if strings.HasSuffix(at, "done") {
			return
		}
		w.answer("learn skip")
		w.Wait(fmt.Sprintf("%s !== %q", place, at))
	}
}

// copyLink returns the link of the button Copy link, which must run so many commands. The button moves when a lesson
// begins or ends, and the page shows that later than the answer of the command. So callers wait for the lesson.
func (w window) copyLink(commands string) string {
	w.Eval[any](`void (navigator.clipboard.writeText = async link => { window.copied = link })`)
	w.Click(button("#prompt", "Copy link"))
	w.shows("#candidates", "Copied a link that runs "+commands)
	return w.Eval[string]("copied")
}

const ownLesson = "# <i>My</i> lesson\n# 100% & more.\n\n## Write: `put sum 1+1`.\nput sum 1+1\nexpect get sum == 1+1\n"

// TestTabLinks opens kv.html without a server. A link carries a teacher's lesson and commands, and the button makes a
// link that does the same again.
func TestTabLinks(t *testing.T) {
	siteFiles(t)
	t.Parallel()
	file, err := filepath.Abs(filepath.Join(*site, "kv.html"))
	if err != nil {
		t.Fatal(err)
	}
	const markup = "put tag '<img src=x onerror=alert(1)> 5% & é'"
	w := openTab(t, "file://"+file+"#lesson="+url.QueryEscape(ownLesson)+"&run=put sum 1+1%0A"+markup)
	w.ranInSimulatedTime(t, markup)
	w.shows("#lesson h2", "^<i>My</i> lesson$")
	w.shows("#lesson .place", "done$")
	w.enter("watch sum")
	w.shows("#output", "Watching")
	w.answers(t, "get tag", "<img src=x onerror=alert(1)> 5% & é")
	w.ran("get tag") // its output moves the button
	w.Click(button("#output", "Cancel"))
	w.Wait(`!document.querySelector("#output .running")`)
	w.enter("learn race")
	w.keepsAnswersInPlace(t)
	w.Click(`document.querySelector("#question[open] [value=no]")`)
	w.ran("learn race")
	w.shows("#lesson .place", `^Lesson 3\.2`)
	w.answers(t, "get sum", "1+1")
	want := w.commands()

	w.Go(w.copyLink("6 commands"))
	w.started()
	w.ranInSimulatedTime(t, "get tag") // although the watch goes on
	w.ranInSimulatedTime(t, "get sum") // after the watch was canceled, and the question answered
	w.shows("#output .job:last-child", `1\+1`)
	if got := w.commands(); !slices.Equal(got, want) {
		t.Errorf("the copied link runs %q, want %q", got, want)
	}
	if w.Eval[bool](`document.querySelector("img, #lesson h2 i") !== null`) {
		t.Error("a text of the link has become an element")
	}

	t.Log("whatever is typed comes back out of a link")
	if wrong := w.Eval[string](module("link.js") + ".then(" + read(t, "testdata/links.js") + ")"); wrong != "" {
		t.Error(wrong)
	}

	t.Log("time stands still in a hidden tab, unless a command runs")
	clock := module("playback.js") + ".then(p => p.latest().time)"
	show := w.Hide()
	before := w.Eval[float64](clock)
	time.Sleep(3 * time.Second) // three election timeouts
	if passed := w.Eval[float64](clock) - before; passed > 1000 {
		t.Errorf("%.0f ms have passed in a hidden tab", passed)
	}
	w.answers(t, "every -n 2 1s leader; put a 1", "OK")
	show()
	w.answers(t, "leader", "n1")
	w.says("n1 leads in term 2")
}

// keepsAnswersInPlace checks that the buttons of a question do not move when the shell changes its height.
func (w window) keepsAnswersInPlace(t *testing.T) {
	w.Wait(`document.querySelector("#question[open]")`)
	tops := w.Eval[[]float64](`["16rem", "30rem", ""].map(height => {
		document.body.style.setProperty("--shell", height)
		return Math.round(document.querySelector("#question button").getBoundingClientRect().top)
	})`)
	if slices.Max(tops)-slices.Min(tops) > 1 {
		t.Errorf("the buttons of the question move with the height of the shell: %v", tops)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestTabSteps: a link names a step, and a reload returns to the step that the person has reached.
func TestTabSteps(t *testing.T) {
	link := serveSite(t)
	t.Parallel()
	w := openTab(t, link+"#lesson=1.2&step=3&utm_source=chat.")
	reload := func() {
		w.Reload()
		w.started()
	}
	w.shows("#lesson .place", `^Lesson 1\.23 of`)
	if got := w.copyLink("0 commands"); got != link+"#lesson=1.2&step=3" {
		t.Errorf("the copied link is %s", got)
	}
	w.answer("learn skip")
	w.Wait(`location.hash === "#lesson=1.2&step=4"`)
	reload()
	w.shows("#lesson .place", `^Lesson 1\.24 of`)

	t.Log("a copied link begins with the last fresh cluster, until that is undone")
	w.answer("leader")
	w.answer("learn race; learn skip")
	w.answer("get stock")
	w.shows("#lesson .place", `^Lesson 3\.22 of`)
	if got := w.copyLink("2 commands"); got != link+"#lesson=3.2&run=learn%20skip%0Aget%20stock" {
		t.Errorf("the link to the second lesson is %s", got)
	}
	w.answers(t, "undo", "Took back: learn race")
	w.shows("#lesson .place", `^Lesson 1\.24 of`)
	if got := w.copyLink("1 command"); got != link+"#lesson=1.2&step=4&run=leader" {
		t.Errorf("the link after an undo is %s", got)
	}
	w.answer("learn stop")
	w.Wait(`location.hash === ""`)

	t.Log("a lesson that the link carries")
	w.Go(link + "#lesson=" + url.QueryEscape(ownLesson+"\n## Read it.\nget sum\n"))
	w.started()
	w.shows("#lesson .place", "1 of 2")
	w.answer("put sum 1+1")
	w.Wait(`history.state?.step === 2`)
	reload()
	w.shows("#lesson .place", "2 of 2")
	w.answers(t, "get sum", "1+1")
}
