package browse

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/inspector"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// chromium is a driver that speaks the DevTools protocol.
type chromium struct{ ctx context.Context }

func startChromium(t testing.TB) chromium {
	t.Helper()
	path := installed(t, "chromium", "chromium-browser", "google-chrome", "headless-shell", "chrome")
	// chromedp makes the profile's directory. The removal of a t.TempDir would fail if one of Chromium's other
	// processes still wrote there.
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox,
		chromedp.DisableGPU, chromedp.WSURLReadTimeout(patience), chromedp.Flag("disable-quic", true))
	// Even with a profile, Chromium would write crash reports and caches to the developer's home folder.
	own, err := os.MkdirTemp("", "kv-chromium")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(own) })
	options = append(options, chromedp.Env("XDG_CONFIG_HOME="+own, "XDG_CACHE_HOME="+own))
	ctx, stop := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...)
	ctx, shut := chromedp.NewContext(ctx, chromedp.WithListener(func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			t.Errorf("error in a script of the page: %v", e.ExceptionDetails.Exception.Description)
		case *inspector.EventTargetCrashed:
			t.Log("the process of the page has crashed, or was killed")
		}
	}))
	t.Cleanup(func() { _ = chromedp.Cancel(ctx); shut(); stop() })
	must(t, chromedp.Do(ctx)) // starts the browser, which would end with a shorter context
	return chromium{ctx}
}

// get returns the result of an action.
func (c chromium) get[T any](action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func (c chromium) do[T any](action chromedp.Action[T]) error {
	_, err := c.get(action)
	return err
}

// send sends a command of the DevTools protocol to the page.
func (c chromium) send[P, R any](command cdp.Command[P, R], params P) error {
	return c.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, command, params)
		return err
	}))
}

func (c chromium) navigate(url string) error   { return c.do(chromedp.Navigate(url)) }
func (c chromium) reload() error               { return c.do(chromedp.Reload()) }
func (c chromium) press(keys string) error     { return c.do(chromedp.KeyEvent(keys)) }
func (c chromium) screenshot() ([]byte, error) { return c.get(chromedp.CaptureScreenshot()) }

func (c chromium) eval(expression string) (json.RawMessage, error) {
	return c.get(chromedp.Evaluate[[]byte](expression, func(p *runtime.EvaluateParams) { p.AwaitPromise = new(true) }))
}

func (c chromium) drag(from, to [2]float64) error {
	if from == to {
		return c.do(chromedp.MouseClickXY(from[0], from[1]))
	}
	return errors.Join(
		c.do(chromedp.MouseEvent("mousePressed", from[0], from[1], chromedp.ButtonLeft)),
		c.do(chromedp.MouseEvent("mouseMoved", to[0], to[1], chromedp.ButtonLeft)),
		c.do(chromedp.MouseEvent("mouseReleased", to[0], to[1], chromedp.ButtonLeft)))
}

func (c chromium) resize(width, height int64, dark bool) error {
	scheme := &emulation.MediaFeature{Name: "prefers-color-scheme", Value: "light"}
	if dark {
		scheme.Value = "dark"
	}
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{scheme}}
	return errors.Join(c.do(chromedp.EmulateViewport(width, height)), c.send(emulation.SetEmulatedMedia, media))
}
