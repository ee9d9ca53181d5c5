//go:build slow

package page_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/testjob"
	"kv/repl/shelltest/transcript"
)

func TestMain(m *testing.M) {
	testjob.Supervise()
	testsched.Spread()
	goleak.VerifyTestMain(m)
}

// patient gives a client a timeout that does not expire on a busy machine.
var patient = client.WithTimeout(30 * time.Second)

// oneNode returns a session on a playground of one node, with a patient client.
func oneNode(t *testing.T) *script.Session {
	t.Helper()
	s := transcript.Start(t, repl.Commands, 1)
	s.Env.Client = s.Env.Client.Clone(patient)
	t.Cleanup(func() { s.Env.Client.Close() })
	return s
}

// visitor talks to a page as its scripts do.
type visitor struct {
	t          *testing.T
	url, token string
}

func visit(t *testing.T, s *script.Session) visitor {
	t.Helper()
	link, err := page.Open(s.Env)
	if err != nil {
		t.Fatal(err)
	}
	url, token, _ := strings.Cut(link, "#")
	return visitor{t, url, token}
}

// ask sends a request. change may change it before.
func (v visitor) ask(ctx context.Context, method, path, body string, change func(*http.Request)) *http.Response {
	v.t.Helper()
	r, err := http.NewRequestWithContext(ctx, method, v.url+path, strings.NewReader(body))
	if err != nil {
		v.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+v.token)
	if change != nil {
		change(r)
	}
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		v.t.Fatal(err)
	}
	return response
}

// reply is a part of the answer to a command.
type reply struct {
	ID, Erase        int
	Output, Question string
	Code             *int
	Origin           json.RawMessage
}

// job is a command that the visitor has started.
type job struct {
	visitor
	id      int
	replies *json.Decoder
}

func (v visitor) start(line string) job {
	v.t.Helper()
	ctx, cancel := context.WithTimeout(v.t.Context(), 30*time.Second)
	body, _ := json.Marshal(map[string]any{"line": line, "columns": 80})
	response := v.ask(ctx, "POST", "run", string(body), nil)
	v.t.Cleanup(func() { response.Body.Close(); cancel() })
	j := job{visitor: v, replies: json.NewDecoder(response.Body)}
	j.id = j.next().ID
	return j
}

func (j job) next() (r reply) {
	j.t.Helper()
	if err := j.replies.Decode(&r); err != nil {
		j.t.Fatal(err)
	}
	return r
}

func (j job) signal(word string) {
	j.t.Helper()
	j.ask(j.t.Context(), "POST", fmt.Sprintf("run/%d/%s", j.id, word), "", nil).Body.Close()
}

type answer struct {
	Output string
	Code   int
}

// finish reads the rest of the answer, and declines questions.
func (j job) finish() (a answer) {
	j.t.Helper()
	for {
		r := j.next()
		if a.Output += r.Output; r.Code != nil {
			a.Code = *r.Code
			return a
		}
		if r.Question != "" {
			j.signal("no")
		}
	}
}

func (v visitor) run(line string) answer {
	v.t.Helper()
	return v.start(line).finish()
}

// frame is what the tests read of a frame.
type frame struct {
	Playground bool
	Members    []struct{ Name, Role, State string }
	Now        string
	Trouble    string
	Leaders    []struct{ To int64 }
	Quorum     struct{ Reachable, Voters int }
	Links      []any
	Commands   []struct{ Name string }
	Keys       []struct{ Key, Value string }
	KeyCount   int `json:"key_count"`
	Unlisted   bool
	Writes     float64
}

// watch reads frames until one is as wanted.
func (v visitor) watch(wanted func(frame) bool) {
	v.t.Helper()
	ctx, cancel := context.WithTimeout(v.t.Context(), 30*time.Second)
	defer cancel()
	response := v.ask(ctx, "GET", "live", "", nil)
	defer response.Body.Close()
	frames := bufio.NewReader(response.Body)
	for {
		line, err := frames.ReadBytes('\n')
		if err != nil {
			v.t.Fatal("no frame is as wanted: ", err)
		}
		var f frame
		if err := json.Unmarshal(line, &f); err != nil {
			v.t.Fatal(err)
		}
		if wanted(f) {
			return
		}
	}
}

// all reports whether all voters are in contact.
func all(f frame) bool { return f.Quorum.Voters > 0 && f.Quorum.Reachable == f.Quorum.Voters }

// at returns a change that gives a request a Host and an Origin.
func at(host, origin string) func(*http.Request) {
	return func(r *http.Request) {
		r.Host = host
		r.Header.Set("Origin", origin)
	}
}

// TestProtection: another site, or somebody without the link, gets nothing.
func TestProtection(t *testing.T) {
	v := visit(t, oneNode(t))
	for _, c := range []struct {
		name   string
		change func(*http.Request)
		want   int
	}{
		{"the page itself", nil, http.StatusOK},
		{"its origin", func(r *http.Request) { r.Header.Set("Origin", strings.TrimSuffix(v.url, "/")) }, http.StatusOK},
		{"no token", func(r *http.Request) { r.Header.Del("Authorization") }, http.StatusUnauthorized},
		{"a wrong token", func(r *http.Request) { r.Header.Set("Authorization", "Bearer x") }, http.StatusUnauthorized},
		{"a foreign host", func(r *http.Request) { r.Host = "example.com" }, http.StatusForbidden},
		{"localhost", at("localhost:8000", "http://localhost:8000"), http.StatusOK},
		{"a tunnel over IPv6", at("[::1]:8000", "http://[::1]:8000"), http.StatusOK},
		{"a tunnel at port 80", at("127.0.0.1", "http://127.0.0.1"), http.StatusOK},
		{"a site at another port", at("localhost:8000", "http://localhost:3000"), http.StatusForbidden},
		{"a site at another name", at("localhost:8000", "http://127.0.0.1:8000"), http.StatusForbidden},
		{"a name that leads to loopback", at("a.example:8000", "http://a.example:8000"), http.StatusForbidden},
		{"a name that begins like loopback", at("localhost.example", ""), http.StatusForbidden},
		{"a name that ends like loopback", at("a.localhost", ""), http.StatusForbidden},
		{"every address", at("0.0.0.0:8000", ""), http.StatusForbidden},
		{"a foreign origin", func(r *http.Request) { r.Header.Set("Origin", "http://example.com") }, http.StatusForbidden},
		{"an opaque origin", func(r *http.Request) { r.Header.Set("Origin", "null") }, http.StatusForbidden},
	} {
		routes := map[string]string{
			"run": "POST", "values": "POST", "complete": "POST", "lessons": "GET", "live": "GET",
		}
		for path, method := range routes {
			response := v.ask(t.Context(), method, path, `{"line": "put hacked 1"}`, c.change)
			if response.StatusCode != c.want {
				t.Errorf("%s: %s gets status %d, want %d", c.name, path, response.StatusCode, c.want)
			}
			if path == "run" { // a command ends with its connection
				_, _ = io.Copy(io.Discard, response.Body)
			}
			response.Body.Close()
		}
		if found := v.run("get hacked").Code == print.ExitOK; found != (c.want == http.StatusOK) {
			t.Errorf("%s: the command was run: %t", c.name, found)
		}
		v.run("delete hacked")
	}
}

// Whoever listened at the page's port of ::1 would get the visitors of localhost, and their token.
func TestBothAddressesOfLocalhost(t *testing.T) {
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6")
	}
	l.Close()
	v := visit(t, oneNode(t))
	v.url = strings.Replace(v.url, "127.0.0.1", "[::1]", 1)
	if code := v.run("put a 1").Code; code != print.ExitOK {
		t.Errorf("a command at %s ends with %d", v.url, code)
	}
}

// TestRunning: output comes while a command runs, a canceled command says how it ended, and a question repeats nothing.
func TestRunning(t *testing.T) {
	t.Setenv("TERM", "dumb") // the terminal of the process must not matter to the page
	v := visit(t, oneNode(t))
	watch := v.start("watch")
	for !strings.Contains(watch.next().Output, "Watching") { // on a busy machine, the waiting line comes first
	}
	v.run("put color red")
	if r := watch.next(); !strings.Contains(r.Output, "color  red") {
		t.Errorf("watch shows %+v", r)
	}
	v.ask(t.Context(), "POST", fmt.Sprintf("run/%d/cancel", watch.id), "", func(r *http.Request) { r.Header.Del("Authorization") }).Body.Close()
	v.run("put color blue")
	if r := watch.next(); !strings.Contains(r.Output, "color  blue") {
		t.Errorf("a signal without the token ends the command: %+v", r)
	}
	watch.signal("cancel")
	if a := watch.finish(); a.Code != print.ExitOK {
		t.Errorf("watch ends with %+v", a)
	}

	every := v.start("every -n 2 1ms echo é")
	if first, second := every.next(), every.next(); first.Erase != 0 || second.Erase != 1 || second.Output != "é\n" {
		t.Errorf("every shows %+v, then %+v", first, second)
	}

	asking := v.start("put once 1; put color2 1; delete -prefix color")
	for asking.next().Question == "" {
	}
	asking.signal("yes")
	asking.finish()
	if a := v.run("get once; get color"); !strings.Contains(a.Output, "version 1") || a.Code != print.ExitNotFound {
		t.Errorf("after the question: %+v", a)
	}
}

// TestClientTimeout: a command on the page waits as long as in the shell.
func TestClientTimeout(t *testing.T) {
	s := transcript.Start(t, repl.Commands, 1)
	s.Env.Client = s.Env.Client.Clone(client.WithTimeout(50 * time.Millisecond))
	t.Cleanup(func() { s.Env.Client.Close() })
	if err := s.Env.Playground.Kill(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	if a := visit(t, s).run("put color red"); a.Code == print.ExitOK {
		t.Errorf("put ends with %+v", a)
	}
}

// reaching are lines that would reach a file or a program, by command. FILE is a file that exists, NEW one that does not.
var reaching = map[string][]string{
	"backup":   {"backup NEW", "backup -force FILE"},
	"chaos":    {"chaos -duration 1s -html NEW"},
	"check":    {"check -html NEW"},
	"edit":     {"edit k"},
	"every":    {"every -n 1 1s source FILE", "every -n 1 1s get k > NEW", "every -n 1 1s lock l -run 'touch NEW'"},
	"expect":   {"expect source FILE succeeds", "expect watch k -from-rev 1 -count 1 -run 'touch NEW' succeeds"},
	"explain":  {"explain lock l -run 'touch NEW'"},
	"export":   {"export NEW -format json", "export -force FILE -format csv"},
	"get":      {"get k > NEW", "get k >> FILE", "get k | tee NEW"},
	"import":   {"import FILE"},
	"learn":    {"learn FILE"},
	"lock":     {"lock l -run 'touch NEW'", "lock l -run 'source FILE' | tee NEW", "lock l -- touch NEW"},
	"put":      {"put k -file FILE"},
	"restore":  {"restore FILE"},
	"set":      {"set x = source FILE", "set x = get k | tee NEW", "set x = lock l -run 'cat FILE'"},
	"source":   {"source FILE"},
	"token":    {"token alice -out NEW"},
	"user add": {"user add alice -out NEW"},
	"watch":    {"watch k -from-rev 1 -count 1 -run 'touch NEW'", "watch k -from-rev 1 -count 1 -- touch NEW"},
}

// TestNoFiles: commands of the page reach neither files nor programs. The shell's own do.
func TestNoFiles(t *testing.T) {
	s := oneNode(t)
	v := visit(t, s)
	for _, c := range s.Table().All() {
		f := flag.NewFlagSet("", flag.ContinueOnError)
		if c.New != nil {
			c.New(f)
		}
		takes := strings.Contains(c.Args, "FILE")
		f.VisitAll(func(f *flag.Flag) {
			value, _ := flag.UnquoteUsage(f)
			takes = takes || value == "FILE" || value == "PROGRAM"
		})
		if (takes || c.Wraps()) && reaching[c.Name] == nil {
			t.Errorf("%s takes a file or a command and is not tested", c.Name)
		}
	}
	dir := t.TempDir()
	file, fresh := filepath.Join(dir, "file.kv"), filepath.Join(dir, "new")
	const text = "put secret 1\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	v.run("put k v")
	for _, lines := range reaching {
		for _, line := range lines {
			line = strings.NewReplacer("FILE", file, "NEW", fresh).Replace(line)
			if a := v.run(line); a.Code == print.ExitOK || strings.Contains(a.Output, "secret") {
				t.Errorf("%s ends with %d: %s", line, a.Code, a.Output)
			}
			if _, err := os.Stat(fresh); err == nil {
				t.Fatalf("%s wrote a file", line)
			}
		}
	}
	if now, err := os.ReadFile(file); err != nil || string(now) != text {
		t.Errorf("the file was changed: %q, %v", now, err)
	}
	for _, command := range []string{"source ", "put k -file ", "get k > "} {
		body, _ := json.Marshal(map[string]string{"line": command + dir + "/f"})
		response := v.ask(t.Context(), "POST", "complete", string(body), nil)
		if words, _ := io.ReadAll(response.Body); strings.Contains(string(words), "file.kv") {
			t.Errorf("Tab names a file after %q: %s", command, words)
		}
		response.Body.Close()
	}
	if a := v.run("get secret"); a.Code == print.ExitOK {
		t.Error("the file was read")
	}
	if a := v.run("set PATH x; echo $PATH"); a.Code != print.ExitOK || len(s.Variables()) != 0 {
		t.Errorf("programs of the shell get the variables %q: %s", s.Variables(), a.Output)
	}
	if code, _ := s.Run(t.Context(), "source "+file+"; get secret > "+fresh); code != print.ExitOK {
		t.Errorf("the shell's own commands end with %d", code)
	}
}

// TestPreparationIsNotShown: the picture stands still while a lesson prepares the cluster. Afterwards it shows the
// result.
func TestPreparationIsNotShown(t *testing.T) {
	s := transcript.Start(t, repl.Commands, 3)
	var end func()
	frames := 0
	visit(t, s).watch(func(f frame) bool {
		const stillFrames = 4
		// Missing contact alone proves nothing: a member may have answered late just before the preparation.
		showsKill := false
		for _, m := range f.Members {
			showsKill = showsKill || m.State == string(playground.Killed)
		}
		switch {
		case end == nil && all(f):
			end = s.Env.State.Preparations.Begin()
			if code, _ := s.Run(t.Context(), "kill n2 n3 -y"); code != print.ExitOK {
				t.Fatalf("exit code %d", code)
			}
		case end == nil:
		case frames == stillFrames:
			return showsKill && !all(f)
		case showsKill:
			t.Fatalf("during the preparation, the page gets %+v", f)
		default:
			frames++
			if frames == stillFrames {
				end()
			}
		}
		return false
	})
}

// TestViewerLeaves: nothing is left running for a viewer that has gone.
func TestViewerLeaves(t *testing.T) {
	s := transcript.Start(t, repl.Commands, 3)
	v := visit(t, s)
	v.watch(all)
	// The nodes start and end goroutines of their own.
	stacks := make([]byte, 8<<20)
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		running := string(stacks[:runtime.Stack(stacks, true)])
		if !strings.Contains(running, "repl/page.(*collector)") && !strings.Contains(running, "repl/builtin/trace.") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("still running:\n%s", running)
		}
	}
}

// elsewhere returns a session on three nodes that does not know that they are a playground, and that playground.
func elsewhere(t *testing.T) (*script.Session, *playground.Cluster) {
	p := transcript.Start(t, repl.Commands, 3).Env.Playground
	c, err := client.Dial(p.Addresses(), patient)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	s := repl.New(repl.Config{Client: c, Out: io.Discard, Err: io.Discard})
	t.Cleanup(s.Close)
	return s, p
}

// The page of a cluster elsewhere says what is wrong in the words of the prompt, also if it is opened later.
func TestTroubleElsewhere(t *testing.T) {
	s, p := elsewhere(t)
	v := visit(t, s)
	isOver := func(f frame) bool {
		return len(f.Leaders) > 0 && f.Leaders[len(f.Leaders)-1].To > 0 && f.Quorum.Reachable == 1 &&
			strings.HasPrefix(f.Trouble, "n1 and n2 refuse connections. 1 of 3 voters is left")
	}
	kill := sync.OnceFunc(func() {
		if err := errors.Join(p.Kill(t.Context(), "n2"), p.Kill(t.Context(), "n1")); err != nil {
			t.Error(err)
		}
	})
	v.watch(func(f frame) bool {
		if all(f) && len(f.Leaders) > 0 {
			kill()
		}
		return isOver(f)
	})
	v.watch(isOver)
}

// TestClusterElsewhere: `kv repl` has a page, too, without faults.
func TestClusterElsewhere(t *testing.T) {
	s, _ := elsewhere(t)
	v := visit(t, s)
	v.run("put color red")
	v.watch(func(f frame) bool {
		return all(f) && !f.Playground && len(f.Members) == 3 && len(f.Links) == 0 && len(f.Keys) == 1 && f.Keys[0].Value == "red"
	})
	if a := v.run("kill n1"); a.Code == print.ExitOK {
		t.Errorf("kill works: %s", a.Output)
	}
}
