// Package browse lets tests use pages in a browser. That is Chromium, if it is installed. KV_BROWSER=firefox or
// KV_BROWSER=webkit chooses another one.
package browse

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// patience is how long a browser may take for one call.
const patience = time.Minute

// Page is a page in a browser. A call that fails ends the test, and an error in a script of the page fails it.
type Page struct {
	t      testing.TB
	driver driver
}

// driver controls one kind of browser.
type driver interface {
	navigate(url string) error
	reload() error
	// eval returns the value of a JavaScript expression as JSON. It waits for a promise.
	eval(expression string) (json.RawMessage, error)
	// drag presses the mouse button at one point, and releases it at another one or the same.
	drag(from, to [2]float64) error
	press(keys string) error
	resize(width, height int64, dark bool) error
	screenshot() ([]byte, error)
}

// Open opens a URL in a window of 1280 by 720 pixels. The browser ends with the test.
func Open(t testing.TB, url string) *Page {
	t.Helper()
	p := &Page{t: t}
	switch name := os.Getenv("KV_BROWSER"); name {
	case "", "chromium":
		p.driver = startChromium(t)
	case "firefox":
		p.driver = startFirefox(t)
	case "webkit":
		p.driver = startWebKit(t)
	default:
		t.Fatalf("KV_BROWSER is %q; it must be chromium, firefox or webkit", name)
	}
	must(t, p.driver.resize(1280, 720, false))
	must(t, p.driver.navigate(url))
	return p
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Go loads a URL, even if it differs from the present one only behind the #.
func (p *Page) Go(url string) {
	p.t.Helper()
	must(p.t, p.driver.navigate("about:blank"))
	must(p.t, p.driver.navigate(url))
}

// Reload loads the page again, and waits for the new document. A script must not do that instead: the next call would
// fail if it reached the browser between the two documents.
func (p *Page) Reload() {
	p.t.Helper()
	must(p.t, p.driver.reload())
}

// Eval returns the value of a JavaScript expression. It waits for a promise.
func (p *Page) Eval[T any](expression string) (value T) {
	p.t.Helper()
	text, err := p.driver.eval(expression)
	if err != nil {
		p.t.Fatalf("%v: %.300s\n%s", err, expression, p.describe())
	}
	if len(text) > 0 { // undefined has none
		must(p.t, json.Unmarshal(text, &value))
	}
	return value
}

// describe returns what the page shows, for the message of a failed test. If the worker of a tab has crashed or hangs,
// that is the notice which says so.
func (p *Page) describe() string {
	var text string
	quoted, err := p.driver.eval(`document.body.innerText + (window.missedClick ?? "")`)
	if err == nil {
		err = json.Unmarshal(quoted, &text)
	}
	if err != nil {
		return "The page itself does not answer: " + err.Error()
	}
	return "The page shows:\n" + text
}

// Wait waits until a JavaScript expression is true, for up to 30 seconds. If it stays false, the test fails with the
// text of the page.
func (p *Page) Wait(condition string) {
	p.t.Helper()
	isTrue := "Promise.resolve(" + condition + ").then(Boolean)"
	for deadline := time.Now().Add(30 * time.Second); !p.Eval[bool](isTrue); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.t.Fatalf("this stays false: %s\n%s", condition, p.describe())
		}
	}
}

// AwaitNone waits until a JavaScript expression returns an empty list, for up to 10 seconds. It returns the last list.
func (p *Page) AwaitNone(expression string) []string {
	p.t.Helper()
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		found := p.Eval[[]string](expression)
		if len(found) == 0 || time.Now().After(deadline) {
			return found
		}
	}
}

// standsStill is a JavaScript function. It reports whether the element that find returns is visible, is not busy, and
// keeps its place while the browser paints twice. It leaves its middle in window.middleToClick.
const standsStill = `(async find => {
	const middle = () => {
		if (!find()?.checkVisibility() || find().matches("[aria-busy]")) return false
		if (find() instanceof HTMLElement) find().scrollIntoView({ block: "nearest" })
		const box = find().getBoundingClientRect()
		return [box.x + box.width / 2, box.y + box.height / 2]
	}
	const before = middle()
	await new Promise(requestAnimationFrame)
	await new Promise(requestAnimationFrame)
	window.middleToClick = middle()
	return before && String(before) === String(window.middleToClick)
})`

// noteMiss is a JavaScript function. If the next click does not reach an element, it leaves a note for describe.
const noteMiss = `(element => addEventListener("click", ({ target }) => {
	const note = "\nThe last click has missed its element, and landed on " + target.outerHTML.slice(0, 200)
	window.missedClick = element?.contains(target) ? "" : note
}, { capture: true, once: true }))`

// Click clicks the middle of the element that a JavaScript expression returns, once it is visible and stands still.
func (p *Page) Click(element string) {
	p.t.Helper()
	p.Wait(standsStill + "(() => " + element + ")")
	at := p.Eval[[2]float64]("(" + noteMiss + "(" + element + "), window.middleToClick)")
	must(p.t, p.driver.drag(at, at))
}

// Drag moves the mouse from one point to another with the button pressed. The points are in pixels.
func (p *Page) Drag(x1, y1, x2, y2 float64) {
	p.t.Helper()
	must(p.t, p.driver.drag([2]float64{x1, y1}, [2]float64{x2, y2}))
}

// Resize sets the size of the window in pixels, and in Chromium whether the system prefers dark colors.
func (p *Page) Resize(width, height int64, dark bool) {
	p.t.Helper()
	must(p.t, p.driver.resize(width, height, dark))
	p.Eval[any]("new Promise(drawn => setTimeout(requestAnimationFrame, 150, () => requestAnimationFrame(drawn)))")
}

// Type presses the keys of a text, in the element that has the focus. Package kb of chromedp has the special keys.
func (p *Page) Type(keys string) {
	p.t.Helper()
	must(p.t, p.driver.press(keys))
}

// Screenshot returns what the window shows, as a PNG.
func (p *Page) Screenshot() []byte {
	p.t.Helper()
	png, err := p.driver.screenshot()
	must(p.t, err)
	return png
}

// Look opens a page and returns what a JavaScript expression says of it.
func Look[T any](t *testing.T, page []byte, expression string) T {
	t.Helper()
	file := filepath.Join(t.TempDir(), "page.html")
	must(t, os.WriteFile(file, page, 0o600))
	return Open(t, "file://"+file).Eval[T](expression)
}

// installed returns the path of the first of some programs that is installed. Without one, the test is skipped, unless
// KV_BROWSER has asked for the browser.
func installed(t testing.TB, names ...string) string {
	t.Helper()
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil && !lacksSnap(path) {
			return path
		}
	}
	missing := "no browser is installed: looked for " + strings.Join(names, ", ")
	if os.Getenv("KV_BROWSER") != "" {
		t.Fatal(missing)
	}
	t.Skip(missing)
	return ""
}

// snapStub matches the scripts that Ubuntu installs as chromium-browser and firefox. They only start a snap.
var snapStub = regexp.MustCompile(`(?s)^#!.*! \[ -x (/snap/bin/[\w-]+) \]`)

// lacksSnap reports whether a program is a stub for a snap that is not installed, as in a container with Ubuntu.
func lacksSnap(program string) bool {
	file, err := os.Open(program)
	if err != nil {
		return false
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 1024)) // the start of the browser reports a damaged file
	match := snapStub.FindSubmatch(head)
	if match == nil {
		return false
	}
	_, err = exec.LookPath(string(match[1]))
	return err != nil
}
