package truth

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// Shell opens the shell that is judged. The tests of package repl provide it, because the prompt is not exported.
type Shell struct {
	// NewSession returns a session. The playground is nil for a shell like `kv repl`.
	NewSession func(*client.Client, *playground.Cluster) *script.Session
	// OpenPrompt starts the prompt of a session, which shows its text with setPrompt and its news with Env.Above.
	OpenPrompt func(ctx context.Context, s *script.Session, setPrompt func(string)) Prompt
}

// Prompt is a running prompt.
type Prompt struct {
	Greeting []string
	// Run runs a typed line, and returns its exit code.
	Run   func(ctx context.Context, line string) int
	Close func()
}

const (
	// columns is the width of the terminal. No sentence is broken at that width.
	columns = 2000
	// longestWait is the time after which a person presses Ctrl-C.
	longestWait = 30 * time.Second
)

// The sources of statements, apart from the answers to commands, whose source is the typed line.
const (
	fromGreeting = "greeting"
	fromPrompt   = "prompt"
	fromNews     = "news"
	fromWaiting  = "waiting line"
	fromPage     = "page"
)

// Some lines that the person types. Each put gets a new key and value.
const members, why, whyWrite, health, put = "members", "why election", "why write", "health", "put"

// statement is a text that the shell has shown.
type statement struct {
	source, text string
	// asked is when the line was typed, and at is when the text appeared. They are equal if nobody has asked.
	asked, at time.Time
	succeeded bool // the command has had the exit code 0
}

// hearing collects the statements of a run. It is safe for concurrent use.
type hearing struct {
	mu         sync.Mutex
	statements []statement // guarded by mu
}

func (h *hearing) all() []statement {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.statements
}

// last returns the last statement from a source.
func (h *hearing) last(source string) statement {
	for _, s := range slices.Backward(h.all()) {
		if s.source == source {
			return s
		}
	}
	return statement{}
}

// hear records a statement that appears now, and returns it with that time.
func (w *world) hear(s statement) statement {
	s.at, s.text = w.truth.now().at, strings.TrimSpace(print.Uncolored(s.text))
	if s.asked.IsZero() {
		s.asked = s.at
	}
	w.log.printf("%s: %s", s.source, s.text)
	w.heard.mu.Lock()
	defer w.heard.mu.Unlock()
	w.heard.statements = append(w.heard.statements, s)
	return s
}

// person sits at the shell.
type person struct {
	world   *world
	session *script.Session
	prompt  Prompt
	screen  *screen
	// lastLook is the last settled moment of which the person knows all. It is zero for none.
	lastLook moment
	// lastKey is the key of the last put.
	lastKey string
	// hasMetCluster: the shell surely knows the ID of its cluster.
	hasMetCluster atomic.Bool
}

// openShell opens the playground's own shell, or a remote shell at the first node that runs.
func (w *world) openShell() {
	now, names := w.truth.now(), w.playground.Names()
	own, addresses := w.playground, w.playground.Addresses()
	if w.operator != nil {
		first := max(0, slices.IndexFunc(names, now.runs))
		own, addresses, names = nil, addresses[first:first+1], names[first:first+1]
	}
	w.truth.change(func(next *moment) { next.replaced, next.introduced = false, names })
	c, err := client.Dial(addresses,
		client.WithDialOptions(w.gate.dialOption()), client.WithConnectTimeout(2*time.Second))
	w.must(err)
	p := &person{world: w, session: w.shell.NewSession(c, own), screen: &screen{world: w}}
	p.session.Connect(script.Connection{Client: c})
	p.session.Env.Audience, p.session.Env.Person = command.AtPrompt, newsReader{world: w}
	for _, printer := range []*print.Printer{p.session.Out, p.session.Err} {
		printer.Out, printer.Terminal, printer.Size = p.screen, true, func() (int, int) { return columns, 200 }
	}
	shown := ""
	p.prompt = w.shell.OpenPrompt(w.ctx, p.session, func(text string) {
		if text != shown {
			w.hear(statement{source: fromPrompt, text: text})
		}
		shown = text
		w.truth.change(func(next *moment) {
			// A leader lists the addresses once it has applied its log.
			if strings.Contains(text, next.leader+"[leader]") && next.members[next.leader].applied > 0 {
				next.introduced = next.voters
				p.hasMetCluster.Store(true)
			}
		})
	})
	w.hear(statement{source: fromGreeting, text: strings.Join(p.prompt.Greeting, "\n"), asked: now.at})
	w.person = p
}

func (p *person) leave() {
	p.prompt.Close()
	p.session.Close()
	p.session.Env.Client.Close()
}

// typeLine types a line, and returns the answer.
func (p *person) typeLine(line string) statement { return p.typeUntil(line, longestWait) }

// typeUntil is like typeLine, but presses Ctrl-C after a time.
func (p *person) typeUntil(line string, interrupt time.Duration) statement {
	ctx, cancel := context.WithCancel(p.world.ctx)
	defer cancel()
	defer time.AfterFunc(interrupt, cancel).Stop()
	typed, asked := line, time.Now()
	if line == put {
		p.lastKey = p.world.ledger.newKey()
		typed = fmt.Sprintf("put %s %s", p.lastKey, p.lastKey)
	}
	succeeded := p.prompt.Run(ctx, typed) == print.ExitOK
	answer := p.world.hear(statement{source: line, text: p.screen.take(), asked: asked, succeeded: succeeded})
	if line == put || line == whyWrite {
		p.world.noteOutcome(p.lastKey, answer)
	}
	return answer
}

// askAll types each command that tells about the cluster, and returns the answers by their source.
func (p *person) askAll() map[string]statement {
	answers := make(map[string]statement)
	for _, line := range []string{"leader", members, why, health, put} {
		answers[line] = p.typeLine(line)
	}
	if !answers[put].succeeded {
		answers[whyWrite] = p.typeLine(whyWrite)
	}
	return answers
}

// screen is the terminal of a person. It reports each new waiting line at once, and collects all other output.
type screen struct {
	world *world

	mu      sync.Mutex // guards all below
	text    strings.Builder
	waiting string
}

// waitedSeconds is the part of a waiting line that changes each second.
var waitedSeconds = regexp.MustCompile(`\(\d+ s; `)

func (s *screen) Write(data []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line, isErasable := strings.CutPrefix(string(data), "\r\x1b[K")
	if !isErasable {
		return s.text.Write(data)
	}
	line = waitedSeconds.ReplaceAllString(line, "(")
	if line != "" && line != s.waiting {
		s.waiting = line
		s.world.hear(statement{source: fromWaiting, text: line})
	}
	return len(data), nil
}

// take returns the output since the last call.
func (s *screen) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := s.text.String()
	s.text.Reset()
	s.waiting = ""
	return text
}

// newsReader is the command.Person at the prompt. It confirms everything, and hands the news to the judge.
type newsReader struct {
	command.Nobody
	world *world
}

func (r newsReader) Above(text string) { r.world.hear(statement{source: fromNews, text: text}) }
