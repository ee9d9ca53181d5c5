//go:build !js

package repl

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/repl/advice"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/line"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// Terminal reports whether a person sits at both ends, so that Interactive makes sense.
func Terminal(in, out any) bool { return line.IsTerminal(in) && line.IsTerminal(out) }

// Interactive talks to a person at the terminal of in and out until they leave or ctx ends. The answers go to the
// session's output, which may also be a pipe or a file. historyFile keeps what they type, historyFile.lessons which
// lessons they have done, and historyFile.playground that they have used a playground; "" keeps nothing. welcome is
// printed before the first prompt. While it runs, Ctrl-C ends a command and not the program, so the
// caller must not end ctx on os.Interrupt.
func Interactive(ctx context.Context, s *script.Session, in, out *os.File, historyFile string, welcome ...string) error {
	screen := s.Out // for what is only meant for the person
	piped := !line.IsTerminal(s.Out.Out)
	if piped {
		screen = printer(Config{In: in}, out)
		defer outlivePipe(s.Out, out)()
	}
	c := &completer{ctx: ctx, session: s}
	editor, err := line.Open(line.Config{
		In: in, Out: out, HistoryFile: historyFile,
		Complete: c.complete, Hint: c.hint, Unfinished: unfinished, Paste: syntax.QuotePaste,
		Unknown: c.unknown, Color: screen.Color,
	})
	if err != nil {
		return err
	}
	defer editor.Close()
	defer context.AfterFunc(ctx, func() { editor.Close() })()
	var running atomic.Pointer[context.CancelFunc] // what Ctrl-C calls; nil for nothing
	above := func(text string) {
		if !s.Out.Color {
			text = print.Uncolored(text)
		}
		editor.Above(print.Paragraphs(text).Draw(screen.Width()))
	}
	p := newPrompt(s, display{editor.SetPrompt, above, screen.Width})
	s.Env.Audience, s.Env.Person = command.AtPrompt, promptPerson{editor, screen, p, &running}
	first, err := p.start(ctx)
	defer p.close()
	if errors.Is(err, client.ErrUnauthenticated) || errors.Is(err, client.ErrUntrusted) { // waiting does not help
		return err
	}
	watches := showWatches(&s.Env.State.Watches, editor.Above, p.refresh)
	defer watches.close()
	endWatches := context.CancelFunc(watches.end)
	running.Store(&endWatches) // a dumb terminal sends a signal at the prompt, too
	defer handleInterrupts(&running)()
	if historyFile != "" && s.Env.Host != nil {
		s.Env.State.LessonsDone.KeepIn(s.Env.Host, historyFile+".lessons")
	}
	if s.Env.Playground != nil {
		if link, err := page.Open(s.Env); err == nil {
			welcome = append(welcome, "See it in a browser: "+link)
		}
	}
	newcomer, arrived := firstVisit(historyFile, s.Env.Playground != nil)
	for _, text := range append(welcome, greetingFor(s, first, newcomer)...) {
		if err := screen.Line(print.Wrap(text, screen.Width(), 0)); err != nil {
			return err
		}
	}
	for {
		text, err := editor.Read("")
		switch {
		case errors.Is(err, line.ErrInterrupted):
			if text == "" { // otherwise Ctrl-C has only dropped the line
				watches.end()
			}
			continue
		case err != nil || ctx.Err() != nil: // Ctrl-D, or the terminal is gone
			return nil
		}
		editor.Remember(text)
		arrived()
		command, cancel := context.WithCancel(ctx)
		running.Store(&cancel)
		ran, resume := p.news.running(), watches.pause()
		_, exit := s.Run(command, text)
		running.Store(&endWatches)
		cancel()
		ran()
		resume()
		if exit {
			return nil
		}
		if piped {
			time.Sleep(pipePause)
		}
		if now := s.Connection(); now.Client != p.cluster.Client || now.Name != p.cluster.Name { // no prompt may name the cluster that was left
			p.follow(ctx)
		}
		if os.Getenv("TERM") == "dumb" { // such a terminal cannot correct a prompt that it has printed
			p.renew(ctx)
		}
		p.refresh()
	}
}

// promptPerson is the command.Person at the prompt.
type promptPerson struct {
	editor  *line.Editor
	screen  *print.Printer
	prompt  *prompt
	running *atomic.Pointer[context.CancelFunc] // what Ctrl-C calls
}

func (promptPerson) HasEditor() bool { return true }

func (p promptPerson) Confirm(question string) bool {
	answer, err := p.editor.Read(p.screen.Question(question + " [y/N]"))
	return err == nil && slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}

func (p promptPerson) Offer(question string) bool {
	answer, err := p.editor.Read(p.screen.Question(question + " [Y/n]"))
	return err == nil && !strings.HasPrefix(strings.ToLower(strings.TrimSpace(answer)), "n")
}

func (p promptPerson) Edit(name string, text []byte) ([]byte, error) {
	defer p.running.Store(p.running.Swap(nil)) // Ctrl-C is a key of the editor
	return p.editor.Edit(name, text)
}

func (p promptPerson) Above(text string) {
	p.prompt.display.above(text)
	p.prompt.refresh() // what runs in the background may show something else in the prompt, too
}

// greetingFor is greeting for a session. If no node runs, it says how to start one.
func greetingFor(s *script.Session, first condition.Condition, newcomer bool) []string {
	connection := s.Connection()
	addresses := connection.Client.Addresses()
	text := strings.Join(greeting(first, addresses, s.Env.Playground != nil, newcomer), "\n")
	if first.Outlook() == condition.NoAnswer && connection.NoNode != nil {
		if start := connection.NoNode(); start != "" {
			text = addresses[0] + " refuses connections. This shell connects as soon as it can.\n" + start
		}
	}
	return strings.Split(advice.Reword(s.Err, text), "\n")
}

// EditFile is command.Person.Edit on a terminal that has no prompt.
func EditFile(in, out *os.File, name string, text []byte) ([]byte, error) {
	editor, err := line.Open(line.Config{In: in, Out: out})
	if err != nil {
		return nil, err
	}
	defer editor.Close()
	return editor.Edit(name, text)
}

// handleInterrupts calls what running holds at each Ctrl-C, until stop is called.
func handleInterrupts(running *atomic.Pointer[context.CancelFunc]) (stop func()) {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		for range interrupts {
			if cancel := running.Load(); cancel != nil {
				(*cancel)()
			}
		}
	}()
	return func() {
		signal.Stop(interrupts)
		close(interrupts)
	}
}

// unfinished reports whether a text continues in the next line, as inside JSON or quotes and after a backslash.
func unfinished(text string) bool {
	text, open, err := syntax.QuoteJSON(text)
	if err != nil {
		return open
	}
	var lexer syntax.Lexer
	lexer.Feed(text)
	return lexer.Open()
}

// firstVisit reports whether the person has never typed a command: in any shell or, for a playground, in a playground.
// arrived must be called after each command that the history has got.
func firstVisit(historyFile string, playground bool) (newcomer bool, arrived func()) {
	mark := historyFile
	if playground && historyFile != "" {
		mark += ".playground"
	}
	_, err := os.Stat(mark)
	return err != nil, sync.OnceFunc(func() {
		if err != nil && mark != historyFile {
			_ = os.WriteFile(mark, nil, 0o600) // without the mark, the person only gets the hints again
		}
	})
}
