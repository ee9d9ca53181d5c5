package browse

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"testing"
)

// webKit is a driver that speaks WebDriver to WebKitGTK, which has the engine of Safari. It needs a display of at least
// 2000 by 1300 pixels, as xvfb-run provides.
type webKit struct {
	t   testing.TB
	url string // of the session
}

func startWebKit(t testing.TB) webKit {
	t.Helper()
	path := installed(t, "WebKitWebDriver")
	address := listening(t, func(port string) *exec.Cmd { return exec.Command(path, "--port="+port) })
	w := webKit{t, "http://" + address + "/session"}
	var session struct{ SessionID string }
	must(t, w.call(http.MethodPost, "", object{"capabilities": object{}}, &session))
	w.url += "/" + session.SessionID
	t.Cleanup(func() { _ = w.call(http.MethodDelete, "", nil, nil) }) // ends the browser, unless it has crashed
	must(t, w.call(http.MethodPost, "/timeouts", object{"script": patience.Milliseconds()}, nil))
	return w
}

// call sends a command, and decodes its result unless result is nil.
func (w webKit) call(method, path string, params object, result any) error {
	body, err := json.Marshal(params)
	if err != nil {
		return err
	}
	if params == nil {
		body = nil
	}
	request, err := http.NewRequest(method, w.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Close = true
	response, err := (&http.Client{Timeout: 2 * patience}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // a part is better than nothing
		return fmt.Errorf("%s %s: %s", method, path, text)
	}
	return json.NewDecoder(response.Body).Decode(&struct{ Value any }{result})
}

func (w webKit) navigate(url string) error {
	return w.call(http.MethodPost, "/url", object{"url": url}, nil)
}

func (w webKit) reload() error { return w.call(http.MethodPost, "/refresh", object{}, nil) }

func (w webKit) eval(expression string) (json.RawMessage, error) {
	var text string
	params := object{"script": reporting(expression) + ".then(arguments[0])", "args": []any{}}
	if err := w.call(http.MethodPost, "/execute/async", params, &text); err != nil {
		return nil, err
	}
	return outcome(w.t, text)
}

func (w webKit) perform(actions []object) error {
	return w.call(http.MethodPost, "/actions", object{"actions": actions}, nil)
}

func (w webKit) drag(from, to [2]float64) error { return w.perform(dragActions(from, to)) }
func (w webKit) press(keys string) error        { return w.perform(keyActions(keys)) }

// resize makes the window as much larger than the page as its toolbar needs. The toolbar also keeps the window from
// getting narrower than about 450 pixels.
func (w webKit) resize(width, height int64, _ bool) error {
	var toolbar int64
	params := object{"script": "return window.toolbarHeight ??= outerHeight - innerHeight", "args": []any{}}
	if err := w.call(http.MethodPost, "/execute/sync", params, &toolbar); err != nil {
		return err
	}
	return w.call(http.MethodPost, "/window/rect", object{"width": width, "height": height + toolbar}, nil)
}

func (w webKit) screenshot() (png []byte, err error) {
	err = w.call(http.MethodGet, "/screenshot", nil, &png)
	return png, err
}
