// Package page serves a live page of the cluster to a browser, and runs the commands that are given there. It has
// the command `web`. DESIGN.md says how it is protected.
package page

import (
	"context"
	"crypto/rand"
	"embed"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"

	"kv/repl/command"
	"kv/repl/session"

	"kv/repl/lessons"
	"kv/repl/print"
	"kv/repl/state"
)

// Commands are the commands of this package.
var Commands = []*command.Command{web}

var web = &command.Command{
	Name: "web", Help: "Print the link to a live page of the cluster.",
	More: "The page shows the members, their logs and the messages between them, and takes commands as the shell\n" +
		"does. Only browsers on this machine can open it. It ends with the shell.\n" +
		"On etcd it shows the members and the keys, but no logs, events or messages.",
	Example: "web",
	Secret:  func(*command.Parsed) bool { return true }, // whoever has the link can run commands
	Run: func(_ context.Context, env *command.Env, _ []string) (any, error) {
		if runtime.GOOS == "js" {
			return nil, errors.New("this tab is the live page; serving one needs the installed kv")
		}
		url, err := Open(env)
		return answerLink{url}, err
	},
}

// answerLink answers web.
type answerLink struct {
	URL string `json:"url"`
}

// Text implements print.Texter.
func (l answerLink) Text() string { return l.URL }

// Open serves the page of a session until the session ends, and returns its link. Later calls return the same
// link.
func Open(env *command.Env) (link string, err error) { return serverOf(env).open(env) }

func serverOf(env *command.Env) *server { return env.State.Page.Get[server]() }

// server serves the page of a session, which keeps it in its State.
type server struct {
	lastLogs lastLogs

	mu   sync.Mutex // guards all below
	env  *command.Env
	http *http.Server // nil until open
	host string       // HOST:PORT, as in the link
	// token proves that a request comes from somebody who has the link.
	token    string
	typed    []typed
	lastID   uint64
	jobs     map[uint64]*job
	lastJob  uint64
	viewers  int
	requests context.Context
	cancel   context.CancelFunc
	serving  sync.WaitGroup // of http, once for each listener
}

// typed is a command that was run in any way.
type typed struct {
	ID   uint64 `json:"id"`
	Time millis `json:"time"`
	Text string `json:"text"`
	Name string `json:"name"` // see command.Parsed; "" if the text is no valid command
	Code int    `json:"code"`
}

const (
	mostTyped   = 30
	mostViewers = 8
	mostRequest = 64 << 10
	// requestTimeout is how long a new connection may take to send its request.
	requestTimeout = 5 * time.Second
)

func (s *server) open(env *command.Env) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.http == nil {
		open := env.State.ListenForPage
		if open == nil {
			open = listen
		}
		listeners, err := open()
		if err != nil {
			return "", err
		}
		s.env, s.host, s.token = env, listeners[0].Addr().String(), rand.Text()
		s.jobs = make(map[uint64]*job)
		RequestsOf(env) // from now on it notes requests, so a browser that comes later sees one that is waiting
		s.requests, s.cancel = context.WithCancel(context.Background())
		s.http = &http.Server{
			Handler: protect(s.routes()), ReadHeaderTimeout: requestTimeout, MaxHeaderBytes: 16 << 10,
			BaseContext: func(net.Listener) context.Context { return s.requests },
		}
		for _, l := range listeners {
			s.serving.Go(func() { _ = s.http.Serve(l) }) // it ends with Close
		}
	}
	return "http://" + s.host + "/#" + s.token, nil
}

var (
	_ state.Closer     = (*server)(nil)
	_ session.Observer = (*server)(nil)
)

// Close ends the page. The session calls it at its end.
func (s *server) Close() {
	s.mu.Lock()
	server := s.http
	s.mu.Unlock()
	if server == nil {
		return
	}
	s.cancel()
	_ = server.Close()
	s.serving.Wait()
}

// Observe notes a command that is run in the shell or on the page. Single steps would push all others out of the list.
// Before a command takes a node down, Observe also keeps the lastLogs.
func (s *server) Observe(ctx context.Context, c *session.Command) context.Context {
	name := ""
	if c.Parsed != nil {
		name = c.Parsed.Name
	}
	if slices.Contains(takesNodeDown, name) && c.Env.Playground != nil {
		s.lastLogs.read(ctx, c.Env.Playground)
	}
	if c.Asked || name == "deliver" {
		return ctx
	}
	c.OnEnd(func(r session.Result) {
		if r.Declined {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lastID++
		s.typed = append(s.typed, typed{s.lastID, millisOf(r.Began), c.Text, name, print.Describe(r.Err).ExitCode})
		s.typed = slices.Clone(s.typed[max(0, len(s.typed)-mostTyped):])
	})
	return ctx
}

//go:embed web
var files embed.FS

func (s *server) routes() http.Handler {
	web, err := fs.Sub(files, "web")
	if err != nil {
		panic(err) // the directory is part of the program
	}
	mux := s.queries()
	mux.Handle("GET /socket", overSocket(s.queries()))
	mux.Handle("GET /", http.FileServerFS(web))
	return mux
}

// queries returns the routes that the page calls once it is loaded.
func (s *server) queries() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /live", s.authorized(s.live))
	mux.Handle("POST /run", s.authorized(s.run))
	mux.Handle("POST /run/{id}/{signal}", s.authorized(s.signal))
	mux.Handle("POST /values", s.authorized(s.values))
	mux.Handle("POST /browse", s.authorized(s.browse))
	mux.Handle("POST /complete", s.authorized(s.complete))
	mux.Handle("GET /lessons", s.authorized(s.lessons))
	return mux
}

// lessons lists the chapters of the course.
func (s *server) lessons(w http.ResponseWriter, _ *http.Request) {
	write(w, lessons.Outline(s.env.State))
}

func read(w http.ResponseWriter, r *http.Request, request any) bool {
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, mostRequest)).Decode(request); err != nil {
		http.Error(w, "the request is not valid: "+err.Error(), http.StatusBadRequest)
		return false
	}
	return true
}

func write(w http.ResponseWriter, response any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(response) // the browser may be gone
}

// linesOfJSON is the content type of a stream.
const linesOfJSON = "application/x-ndjson"

// stream returns a function that sends a value to the browser at once, as a line of JSON.
func stream(w http.ResponseWriter) func(any) error {
	w.Header().Set("Content-Type", linesOfJSON)
	to, control := json.NewEncoder(w), http.NewResponseController(w)
	return func(v any) error {
		_ = control.SetWriteDeadline(time.Now().Add(10 * time.Second)) // without one, the write waits for the browser
		return errors.Join(to.Encode(v), control.Flush(), control.SetWriteDeadline(time.Time{}))
	}
}
