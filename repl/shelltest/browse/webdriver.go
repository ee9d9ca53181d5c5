package browse

import (
	"encoding/json"
	"errors"
	"math"
	"net"
	"os/exec"
	"strconv"
	"testing"
	"time"
)

// This file has what Firefox and WebKit share: the first speaks WebDriver BiDi, and the second the older WebDriver.

// object is one of JSON.
type object = map[string]any

// listening starts the program that command returns for a free port, and returns its address once it listens there. The
// program ends with the test.
func listening(t testing.TB, command func(port string) *exec.Cmd) (address string) {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, free.Close())
	cmd := command(strconv.Itoa(free.Addr().(*net.TCPAddr).Port))
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	address = free.Addr().String()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			must(t, conn.Close())
			return address
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s does not listen: %v", cmd.Path, err)
		}
	}
}

// reporting returns an expression for a promise of a text that outcome reads. It has the value of an expression, and
// the errors in scripts of the page since the last such expression.
func reporting(expression string) string {
	return `(async () => {
		if (!window.scriptErrors) {
			window.scriptErrors = []
			addEventListener("error", event => scriptErrors.push(event.message + " in " + event.filename))
			addEventListener("unhandledrejection", event => scriptErrors.push(event.reason + " " + event.reason?.stack))
		}
		try {
			return JSON.stringify({ value: await (` + expression + `
			), errors: scriptErrors.splice(0) })
		} catch (error) {
			return JSON.stringify({ thrown: String(error) })
		}
	})()`
}

// outcome returns the value in the result of reporting, and fails the test for each error in a script.
func outcome(t testing.TB, text string) (json.RawMessage, error) {
	var result struct {
		Value  json.RawMessage
		Errors []string
		Thrown string
	}
	if err := json.Unmarshal([]byte(text), &result); err != nil {
		return nil, err
	}
	for _, e := range result.Errors {
		t.Errorf("error in a script of the page: %s", e)
	}
	if result.Thrown != "" {
		return nil, errors.New(result.Thrown)
	}
	return result.Value, nil
}

// dragActions returns the input of driver.drag. It begins with a pause, so that two clicks are no double click.
func dragActions(from, to [2]float64) []object {
	move := func(to [2]float64) object {
		return object{"type": "pointerMove", "x": math.Round(to[0]), "y": math.Round(to[1])}
	}
	return []object{{"type": "pointer", "id": "mouse", "actions": []object{
		move(from), {"type": "pause", "duration": 700}, {"type": "pointerDown", "button": 0},
		move(to), {"type": "pointerUp", "button": 0},
	}}}
}

// specialKeys translates the keys of chromedp's package kb: Tab, Enter, Escape, the arrows, End and Home.
var specialKeys = map[rune]rune{
	'\t': '\ue004', '\r': '\ue006', '\x1b': '\ue00c',
	'\u0301': '\ue015', '\u0302': '\ue012', '\u0303': '\ue014',
	'\u0304': '\ue013', '\u0305': '\ue010', '\u0306': '\ue011',
}

// keyActions returns the input of driver.press.
func keyActions(keys string) []object {
	var actions []object
	for _, key := range keys {
		if special, ok := specialKeys[key]; ok {
			key = special
		}
		actions = append(actions, object{"type": "keyDown", "value": string(key)})
		actions = append(actions, object{"type": "keyUp", "value": string(key)})
	}
	return []object{{"type": "key", "id": "keyboard", "actions": actions}}
}
