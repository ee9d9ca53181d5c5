package browse

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/net/websocket"
)

// firefox is a driver that speaks WebDriver BiDi, which Firefox offers without a further program.
type firefox struct {
	t      testing.TB
	socket *websocket.Conn
	lastID int
	tab    string
}

func startFirefox(t testing.TB) *firefox {
	t.Helper()
	const origin = "http://localhost"
	path := installed(t, "firefox-esr", "firefox")
	profile, err := os.MkdirTemp("", "kv-firefox")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(profile) }) // Firefox's other processes may still write there
	address := listening(t, func(port string) *exec.Cmd {
		return exec.Command(path, "--headless", "--no-remote", "--profile", profile,
			"--remote-debugging-port", port, "--remote-allow-origins", origin)
	})
	f := &firefox{t: t}
	// Firefox listens a moment before it knows the path.
	for deadline := time.Now().Add(patience); f.socket == nil; time.Sleep(100 * time.Millisecond) {
		f.socket, err = websocket.Dial("ws://"+address+"/session", "", origin)
		if time.Now().After(deadline) {
			must(t, err)
		}
	}
	t.Cleanup(func() { _ = f.socket.Close() })
	must(t, f.call("session.new", object{"capabilities": object{}}, nil))
	var created struct{ Context string }
	must(t, f.call("browsingContext.create", object{"type": "tab"}, &created))
	f.tab = created.Context
	return f
}

// call sends a command, and decodes its result unless result is nil.
func (f *firefox) call(method string, params object, result any) error {
	f.lastID++
	_ = f.socket.SetDeadline(time.Now().Add(patience)) // the next line reports a broken connection
	if err := websocket.JSON.Send(f.socket, object{"id": f.lastID, "method": method, "params": params}); err != nil {
		return err
	}
	answer := struct {
		Result         any
		Error, Message string
	}{Result: result}
	if err := websocket.JSON.Receive(f.socket, &answer); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	if answer.Error != "" {
		return fmt.Errorf("%s: %s: %s", method, answer.Error, answer.Message)
	}
	return nil
}

func (f *firefox) navigate(url string) error {
	return f.call("browsingContext.navigate", object{"context": f.tab, "url": url, "wait": "complete"}, nil)
}

func (f *firefox) reload() error {
	return f.call("browsingContext.reload", object{"context": f.tab, "wait": "complete"}, nil)
}

func (f *firefox) eval(expression string) (json.RawMessage, error) {
	var answer struct {
		Result           struct{ Value string }
		ExceptionDetails struct{ Text string }
	}
	params := object{"expression": reporting(expression), "target": object{"context": f.tab}, "awaitPromise": true}
	if err := f.call("script.evaluate", params, &answer); err != nil {
		return nil, err
	}
	if answer.ExceptionDetails.Text != "" {
		return nil, fmt.Errorf("%s in %s", answer.ExceptionDetails.Text, expression)
	}
	return outcome(f.t, answer.Result.Value)
}

func (f *firefox) perform(actions []object) error {
	return f.call("input.performActions", object{"context": f.tab, "actions": actions}, nil)
}

func (f *firefox) drag(from, to [2]float64) error { return f.perform(dragActions(from, to)) }
func (f *firefox) press(keys string) error        { return f.perform(keyActions(keys)) }

func (f *firefox) resize(width, height int64, _ bool) error {
	viewport := object{"width": width, "height": height}
	return f.call("browsingContext.setViewport", object{"context": f.tab, "viewport": viewport}, nil)
}

func (f *firefox) screenshot() ([]byte, error) {
	var answer struct{ Data []byte }
	err := f.call("browsingContext.captureScreenshot", object{"context": f.tab}, &answer)
	return answer.Data, err
}
