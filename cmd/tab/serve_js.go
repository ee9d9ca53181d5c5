package main

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"syscall/js"
	"time"

	"kv/repl/page"
)

// serve passes the requests of the page to a handler, and never returns.
func serve(ctx context.Context, handler http.Handler, steps *lessonSteps) {
	var running sync.Map // the context.CancelFunc of each request, by its ID

	begin := js.FuncOf(func(_ js.Value, args []js.Value) any {
		id, method, path, body := args[0].Int(), args[1].String(), args[2].String(), args[3].String()
		ctx, cancel := context.WithCancel(ctx)
		running.Store(id, cancel)
		go func() { // a function that JavaScript calls must not block
			if path == "/run" {
				steps.commandBegins(id)
			}
			ctx := page.CountChanges(ctx, func(difference int) { countChanges(id, difference) })
			request, err := http.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
			must(err)
			w := &response{id: id, status: http.StatusOK, header: make(http.Header), steps: steps}
			handler.ServeHTTP(w, request)
			cancel()
			running.Delete(id)
			worker.Call("reply", id, w.status)
		}()
		return nil
	})
	abort := js.FuncOf(func(_ js.Value, args []js.Value) any {
		if cancel, ok := running.Load(args[0].Int()); ok {
			cancel.(context.CancelFunc)()
		}
		return nil
	})
	worker.Call("ready", begin, abort)
	select {}
}

// response is an http.ResponseWriter that sends each write to the page at once. The page reads no headers.
type response struct {
	id, status int
	header     http.Header
	steps      *lessonSteps
}

func (w *response) Header() http.Header    { return w.header }
func (w *response) WriteHeader(status int) { w.status = status }

func (w *response) Write(p []byte) (int, error) {
	w.steps.look()
	worker.Call("reply", w.id, w.status, string(p))
	return len(p), nil
}

// Flush and SetWriteDeadline are for http.ResponseController. A write neither buffers nor waits.
func (*response) Flush()                           {}
func (*response) SetWriteDeadline(time.Time) error { return nil }
