package page

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/websocket"
)

// A browser opens only six HTTP connections to a server, for all its tabs together, and lets further requests wait.
// WebSockets do not count. So the page sends each request whose answer can last over a WebSocket of its own.

// socketTimeout is how long a new socket may take to send its request. The page's script sends that, and on a busy
// machine the script may wait for many seconds while the browser draws.
const socketTimeout = 30 * time.Second

// socketRequest is the only message that the page sends on a socket. It closes the socket to abort the request.
type socketRequest struct {
	Token  string `json:"token"`
	Method string `json:"method"`
	Path   string `json:"path"`
	Body   string `json:"body"`
}

// overSocket returns a handler that reads a request from a WebSocket and lets routes answer it. The answer is the
// status as a text message, the body in binary messages, and the text message "end".
func overSocket(routes http.Handler) http.Handler {
	return websocket.Server{Handler: func(socket *websocket.Conn) { // protect has checked the origin
		socket.MaxPayloadBytes = 8 * mostRequest // JSON may take six bytes for one of the body
		var req socketRequest
		_ = socket.SetReadDeadline(time.Now().Add(socketTimeout)) // the read reports a broken connection
		if websocket.JSON.Receive(socket, &req) != nil || socket.SetReadDeadline(time.Time{}) != nil {
			return
		}
		ctx, cancel := context.WithCancel(socket.Request().Context())
		defer cancel()
		r, err := http.NewRequestWithContext(ctx, req.Method, req.Path, strings.NewReader(req.Body))
		if err != nil {
			return
		}
		r.Header.Set("Authorization", "Bearer "+req.Token)
		go func() {
			defer cancel()
			_, _ = io.Copy(io.Discard, socket) // until either side closes the socket
		}()
		w := &socketResponse{socket: socket, header: make(http.Header)}
		routes.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		_ = websocket.Message.Send(socket, "end") // the browser may be gone
	}}
}

// socketResponse is an http.ResponseWriter that sends each write at once. The page reads no headers.
type socketResponse struct {
	socket   *websocket.Conn
	header   http.Header
	hasBegun bool
}

func (w *socketResponse) Header() http.Header { return w.header }

func (w *socketResponse) WriteHeader(status int) {
	if !w.hasBegun {
		w.hasBegun = true
		_ = websocket.Message.Send(w.socket, strconv.Itoa(status)) // the next Write meets the same error
	}
}

func (w *socketResponse) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if err := websocket.Message.Send(w.socket, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush and SetWriteDeadline are for http.ResponseController.
func (*socketResponse) Flush()                               {}
func (w *socketResponse) SetWriteDeadline(t time.Time) error { return w.socket.SetWriteDeadline(t) }
