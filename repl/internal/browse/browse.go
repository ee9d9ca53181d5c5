// Package browse lets tests use pages in a browser, if one is installed.
package browse

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// names are the browsers that can be driven.
var names = []string{"chromium", "chromium-browser", "google-chrome", "headless-shell", "chrome"}

// Page is a page in a browser. A call that fails ends the test, and an error in a script of the page fails it.
type Page struct {
	t   testing.TB
	ctx context.Context
}

// Open opens a URL in a window of 1280 by 720 pixels. The browser ends with the test, which is skipped if there is no
// browser.
func Open(t testing.TB, url string) *Page {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(browser(t)), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.WSURLReadTimeout(time.Minute), chromedp.UserDataDir(t.TempDir()), chromedp.Flag("disable-quic", true))
	ctx, stop := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...)
	ctx, shut := chromedp.NewContext(ctx, chromedp.WithListener(func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("error in a script of the page: %v", e.ExceptionDetails.Exception.Description)
		}
	}))
	t.Cleanup(func() { _ = chromedp.Cancel(ctx); shut(); stop() })
	if err := chromedp.Do(ctx); err != nil { // starts the browser, which would end with a shorter context
		t.Fatal(err)
	}
	p := &Page{t, ctx}
	do(p, chromedp.EmulateViewport(1280, 720))
	do(p, chromedp.Navigate(url))
	return p
}

// do does something within a minute.
func do[T any](p *Page, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		p.t.Fatal(err)
	}
	return value
}

// Eval returns the value of a JavaScript expression. It waits for a promise.
func Eval[T any](p *Page, expression string) T {
	p.t.Helper()
	return do(p, chromedp.Evaluate[T](expression, func(p *runtime.EvaluateParams) { p.AwaitPromise = new(true) }))
}

// Wait waits until a JavaScript expression is true, for up to 30 seconds. If it stays false, the test fails with the
// text of the page.
func (p *Page) Wait(condition string) {
	p.t.Helper()
	isTrue := "Promise.resolve(" + condition + ").then(Boolean)"
	for deadline := time.Now().Add(30 * time.Second); !Eval[bool](p, isTrue); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.t.Fatalf("this stays false: %s\nThe page shows:\n%s", condition, Eval[string](p, "document.body.innerText"))
		}
	}
}

// AwaitNone waits until a JavaScript expression returns an empty list, for up to 10 seconds. It returns the last list.
func (p *Page) AwaitNone(expression string) []string {
	p.t.Helper()
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		found := Eval[[]string](p, expression)
		if len(found) == 0 || time.Now().After(deadline) {
			return found
		}
	}
}

// standsStill is a JavaScript function. It reports whether the element that find returns is visible and keeps its place
// while the browser paints twice. It leaves the middle of the element in window.middleToClick.
const standsStill = `(async find => {
	const middle = () => {
		const box = find()?.checkVisibility() && find().getBoundingClientRect()
		return box && [box.x + box.width / 2, box.y + box.height / 2]
	}
	const before = middle()
	await new Promise(requestAnimationFrame)
	await new Promise(requestAnimationFrame)
	window.middleToClick = middle()
	return before && String(before) === String(window.middleToClick)
})`

// Click clicks the middle of the element that a JavaScript expression returns, once it is visible and stands still.
func (p *Page) Click(element string) {
	p.t.Helper()
	p.Wait(standsStill + "(() => " + element + ")")
	at := Eval[[2]float64](p, "window.middleToClick")
	do(p, chromedp.MouseClickXY(at[0], at[1]))
}

// Drag moves the mouse from one point to another with the button pressed. The points are in pixels.
func (p *Page) Drag(x1, y1, x2, y2 float64) {
	p.t.Helper()
	do(p, chromedp.MouseEvent("mousePressed", x1, y1, chromedp.ButtonLeft))
	do(p, chromedp.MouseEvent("mouseMoved", x2, y2, chromedp.ButtonLeft))
	do(p, chromedp.MouseEvent("mouseReleased", x2, y2, chromedp.ButtonLeft))
}

// Resize sets the size of the window in pixels, and whether the system prefers dark colors.
func (p *Page) Resize(width, height int64, dark bool) {
	p.t.Helper()
	scheme := &emulation.MediaFeature{Name: "prefers-color-scheme", Value: "light"}
	if dark {
		scheme.Value = "dark"
	}
	do(p, chromedp.EmulateViewport(width, height))
	do(p, chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{scheme}}
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, media)
		return err
	}))
	Eval[any](p, "new Promise(drawn => setTimeout(requestAnimationFrame, 150, () => requestAnimationFrame(drawn)))")
}

// Type presses the keys of a text, in the element that has the focus. Package kb of chromedp has the special keys.
func (p *Page) Type(keys string) {
	p.t.Helper()
	do(p, chromedp.KeyEvent(keys))
}

// Screenshot returns what the window shows, as a PNG.
func (p *Page) Screenshot() []byte {
	p.t.Helper()
	return do(p, chromedp.CaptureScreenshot())
}

// Look opens a page and returns what a JavaScript expression says of it.
func Look[T any](t *testing.T, page []byte, expression string) T {
	t.Helper()
	file := filepath.Join(t.TempDir(), "page.html")
	if err := os.WriteFile(file, page, 0o600); err != nil {
		t.Fatal(err)
	}
	return Eval[T](Open(t, "file://"+file), expression)
}

func browser(t testing.TB) string {
	t.Helper()
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("no browser is installed: looked for " + strings.Join(names, ", "))
	return ""
}
