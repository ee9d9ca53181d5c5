//go:build slow

package page_test

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

// dial opens a WebSocket to the page, as a script of an origin does.
func (v visitor) dial(origin string) (*websocket.Conn, error) {
	return websocket.Dial("ws"+strings.TrimPrefix(v.url, "http")+"socket", "", strings.TrimSuffix(origin, "/"))
}

// runOverSocket starts a command. It returns the socket, and a function that reads the next message.
func (v visitor) runOverSocket(token, line string) (*websocket.Conn, func() string) {
	v.t.Helper()
	socket, err := v.dial(v.url)
	if err != nil {
		v.t.Fatal(err)
	}
	v.t.Cleanup(func() { socket.Close() })
	socket.SetDeadline(time.Now().Add(30 * time.Second))
	request := map[string]string{"token": token, "method": "POST", "path": "/run", "body": `{"line": "` + line + `"}`}
	if err := websocket.JSON.Send(socket, request); err != nil {
		v.t.Fatal(err)
	}
	return socket, func() (message string) {
		if err := websocket.Message.Receive(socket, &message); err != nil {
			v.t.Fatal(err)
		}
		return message
	}
}

// TestSocket: a request over a WebSocket is protected and answered as any other, and ends with its socket.
func TestSocket(t *testing.T) {
	v := visit(t, oneNode(t))
	for _, origin := range []string{"http://example.com", "http://127.0.0.1:1"} {
		if socket, err := v.dial(origin); err == nil {
			socket.Close()
			t.Errorf("a script of %s gets a socket", origin)
		}
	}
	for _, token := range []string{"", "wrong"} {
		if _, next := v.runOverSocket(token, "put a 1"); next() != "401" || v.run("get a").Code != print.ExitNotFound {
			t.Errorf("the token %q is not refused", token)
		}
	}

	_, next := v.runOverSocket(v.token, "echo hello")
	for _, want := range []string{"200", `"id"`, "hello", `"code":0`, "end"} {
		if got := next(); !strings.Contains(got, want) {
			t.Errorf("the message %q lacks %s", got, want)
		}
	}

	socket, next := v.runOverSocket(v.token, "watch a")
	for !strings.Contains(next(), "Watching") { // a command that is canceled before it begins is not listed
	}
	socket.Close()
	v.watch(func(f frame) bool { return len(f.Commands) > 0 && f.Commands[len(f.Commands)-1].Name == "watch" })
}

// TestPageRunsCommandWhileBusy: a command runs, although the page sends the request six seconds after its socket has
// opened. That happens on a busy machine.
func TestPageRunsCommandWhileBusy(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := open(t, 1)
	w.leader(w.names, 0)
	w.Eval[any](`(send => {
		WebSocket.prototype.send = function (request) {
			setTimeout(() => send.call(this, request), request.includes("put city") ? 6000 : 0)
		}
	})(WebSocket.prototype.send)`)
	w.enter("put city Lima")
	w.data("n1", "Lima")
}
