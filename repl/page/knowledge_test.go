//go:build slow

package page_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl"
	"kv/repl/lab"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// knowledge is what the nodes hold at a moment, and the frame that the page has got for it.
type knowledge struct {
	When  string
	Frame json.RawMessage
	// Entries has a text such as "n1 13 2 stored" for each entry of each node, with its index and its term.
	Entries []string
	Holders int      // how many nodes have the client's write
	Follow  []string // such as "n2 n1", if n2 has heard that n1 leads
}

// slowWrite is a playground in virtual time, whose page is open, and whose messages wait for steps.
type slowWrite struct {
	t          *testing.T
	session    *script.Session
	browser    *http.Transport
	url, token string
	logs       map[string]*kvv1.LogEntriesResponse // the last one that each node has had

	mu    sync.Mutex
	frame json.RawMessage // guarded by mu; the latest one
}

func beginSlowWrite(t *testing.T) *slowWrite {
	s, network := transcript.Start(t, repl.Commands, 3), testsched.TCP(t).Network
	s.Env.State.ListenForPage = func() ([]net.Listener, error) {
		l, err := network.Listen("127.0.0.1:0")
		return []net.Listener{l}, err
	}
	link, err := page.Open(s.Env)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return network.Dial(ctx, address) }
	w := &slowWrite{t: t, session: s, browser: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	w.url, w.token, _ = strings.Cut(link, "#")
	w.logs = make(map[string]*kvv1.LogEntriesResponse)
	w.open("GET", "live", "")
	time.Sleep(time.Second)
	w.run("hold -pace step")
	w.open("POST", "run", `{"line": "put city Rome"}`)
	time.Sleep(time.Second)
	return w
}

// open sends a request of the page, and reads its answer until the test ends.
func (w *slowWrite) open(method, path, body string) {
	request, _ := http.NewRequestWithContext(w.t.Context(), method, w.url+path, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+w.token)
	response, err := w.browser.RoundTrip(request)
	if err != nil {
		w.t.Fatal(err)
	}
	go func() {
		defer response.Body.Close()
		if path != "live" {
			_, _ = io.Copy(io.Discard, response.Body)
		}
		for frames := json.NewDecoder(response.Body); ; {
			var frame json.RawMessage
			if frames.Decode(&frame) != nil {
				return
			}
			w.mu.Lock()
			w.frame = frame
			w.mu.Unlock()
		}
	}()
}

func (w *slowWrite) run(line string) {
	if code, _ := w.session.Run(w.t.Context(), line); code != print.ExitOK {
		w.t.Fatalf("%s ends with %d", line, code)
	}
}

// step does what the button Step does. It returns before the page is likely to have asked the nodes again.
func (w *slowWrite) step() {
	motion := lab.MotionOf(w.session.Env)
	if m, waits := motion.Next(w.session.Env.Playground); waits {
		w.run(fmt.Sprintf("deliver %s %s -n 1", m.From, m.To))
	} else if motion.NextTimeout() != "" {
		w.run("elect")
	}
	time.Sleep(20 * time.Millisecond)
}

// readLogs asks the running nodes themselves, without a client.
func (w *slowWrite) readLogs() {
	p := w.session.Env.Playground
	for _, name := range p.Names() {
		if n := p.Node(name); n != nil {
			log, err := n.LogEntries(w.t.Context(), &kvv1.LogEntriesRequest{Details: true})
			if err != nil {
				w.t.Fatal(err)
			}
			w.logs[name] = log
		}
	}
}

// look waits until the logs have stood still for some frames. The client may repeat its write at any time.
func (w *slowWrite) look(when string) knowledge {
	for before := w.known(); ; {
		time.Sleep(700 * time.Millisecond)
		now := w.known()
		if slices.Equal(before.Entries, now.Entries) && slices.Equal(before.Follow, now.Follow) {
			w.mu.Lock()
			defer w.mu.Unlock()
			now.When, now.Frame = when, w.frame
			return now
		}
		before = now
	}
}

func (w *slowWrite) known() knowledge {
	w.readLogs()
	var k knowledge
	for _, name := range slices.Sorted(maps.Keys(w.logs)) {
		log, holds := w.logs[name], false
		for _, e := range log.Entries {
			state := "stored"
			if e.Index <= log.AppliedIndex {
				state = "applied"
			} else if e.Index <= log.CommitIndex {
				state = "committed"
			}
			k.Entries = append(k.Entries, fmt.Sprint(name, " ", e.Index, e.Term, " ", state))
			holds = holds || slices.Contains(e.Details, "put city Rome")
		}
		if holds {
			k.Holders++
		}
		k.Follow = append(k.Follow, name+" "+log.Header.GetLeader().GetName())
	}
	return k
}

// play injects a fault after some steps, and returns what is known then, and after each further step.
func (w *slowWrite) play(before int, fault string) (seen []knowledge) {
	const stepsAfter = 12 // enough for an election and a second attempt
	for range before {
		time.Sleep(time.Second)
		w.step()
	}
	w.readLogs()
	w.run(fault)
	for after := range stepsAfter {
		seen = append(seen, w.look(fmt.Sprintf("%d steps, %s, %d steps", before, fault, after)))
		w.step()
	}
	return seen
}

// TestPictureShowsOwnKnowledge: each node is killed or cut off at each step of a write. After that, and after
// each further step, the entries and the headline agree with what the nodes hold.
func TestPictureShowsOwnKnowledge(t *testing.T) {
	t.Parallel()
	stepsBefore := testsched.Size(t, []int{1}, []int{0, 1, 2, 3, 4, 5, 6, 7})
	var moments [][]knowledge
	for _, fault := range []string{"kill", "isolate"} {
		for _, name := range []string{"n1", "n2", "n3"} {
			for _, before := range stepsBefore {
				testsched.Virtual(t, func(t *testing.T) {
					moments = append(moments, beginSlowWrite(t).play(before, fault+" "+name))
				})
			}
		}
	}
	w, counts := open(t, 1), 0
	for _, seen := range moments {
		data, _ := json.Marshal(seen)
		script := fmt.Sprintf(drawMoments, module("frame.js"), module("sentences.js"), data)
		for i, drawn := range w.Eval[[]drawing](script) {
			counts += drawn.compare(t, seen[i])
		}
	}
	if counts < len(moments) {
		t.Errorf("only %d headlines have counted the copies of the write", counts)
	}
}

// drawMoments is the JavaScript that returns a drawing for each knowledge.
const drawMoments = `Promise.all([%s, %s]).then(([{ stateAt }, { sentencesOf }]) => %s.map(({ Frame: frame }) => ({
	Entries: frame.members.flatMap(m =>
		m.log.map(e => [m.name, e.index, e.term, stateAt(frame, m, e.index)].join(" "))),
	Headline: sentencesOf(frame, { latest: frame, time: 0, oldest: 0 })[0],
})))`

// drawing is what the page makes of a frame.
type drawing struct {
	Entries  []string
	Headline string
}

// compare fails the test if a drawing is wrong. It returns 1 if the headline counts the copies of the write.
func (d drawing) compare(t *testing.T, k knowledge) (counts int) {
	lacking := func(all, others []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(e string) bool { return slices.Contains(others, e) })
	}
	if !slices.Equal(d.Entries, k.Entries) {
		wrong, right := lacking(d.Entries, k.Entries), lacking(k.Entries, d.Entries)
		t.Errorf("%s: the page draws %q in place of %q", k.When, wrong, right)
	}
	if leader, rest, leads := strings.Cut(d.Headline, " leads in term "); leads {
		for _, name := range []string{"n1", "n2", "n3"} {
			if strings.Contains(rest, name) && !slices.Contains(k.Follow, name+" "+leader) {
				t.Errorf("%s: %s has not heard of its leader, but the headline is %q", k.When, name, d.Headline)
			}
		}
	}
	for i, words := range []string{"One of three has", "Two of three have", "All three have"} {
		if !strings.HasPrefix(d.Headline, words) {
			continue
		}
		if k.Holders != i+1 {
			t.Errorf("%s: %d nodes have the write, but the headline is %q", k.When, k.Holders, d.Headline)
		}
		return 1
	}
	return 0
}
