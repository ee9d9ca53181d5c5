// Package console shows the log of a node to the person who has started it: first a greeting, and then one sentence
// with the time for each record. DESIGN.md has the reasons.
package console

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/repl/print"
)

// Patience is how long a start may take before the person is told what happens meanwhile.
const Patience = 2 * time.Second

// Console is the terminal of a node. It is safe for concurrent use.
type Console struct {
	out     io.Writer
	colored bool
	columns func() int
	timer   *time.Timer // ends the wait for the greeting

	mu         sync.Mutex // guards what follows
	holding    bool       // ordinary events wait for the greeting
	held       []entry
	warned     []string // the first warnings of the start; nil after the greeting
	simplified []string // the texts that simplify has returned
	hidesAudit bool
	refusals   refusals
	day        string // of the newest entry that was shown
}

// New returns a Console that writes to out, which must never block. columns returns the width of the terminal, or 0 if
// that is not known. The caller must call Close.
func New(out io.Writer, colored bool, columns func() int) *Console {
	c := &Console{out: out, colored: colored, columns: columns, holding: true, day: time.Now().Format(time.DateOnly)}
	c.timer = time.AfterFunc(Patience, func() { c.Greet() })
	return c
}

// Close drops the events that still wait for a greeting. The node has not started, and its error says why.
func (c *Console) Close() { c.timer.Stop() }

// Logger returns the logger whose records the Console shows.
func (c *Console) Logger() *slog.Logger { return slog.New(handler{console: c}) }

// Say prints paragraphs without a time.
func (c *Console) Say(paragraphs ...Paragraph) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range paragraphs {
		c.write(p.draw(c.columns()))
	}
}

// Greet is Say, followed by the events that have waited for the greeting. Later events are shown at once.
func (c *Console) Greet(paragraphs ...Paragraph) {
	c.Say(paragraphs...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = false
	if len(paragraphs) > 0 {
		c.warned = nil
	}
	c.showHeld()
}

// HideAudit leaves out the audit records of successful calls until restore is called. It is for the calls that the
// founder of a secured cluster makes to itself.
func (c *Console) HideAudit() (restore func()) {
	hide := func(hides bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.hidesAudit = hides
	}
	hide(true)
	return func() { hide(false) }
}

// add shows an entry, or keeps it until the greeting. A warning never waits.
func (c *Console) add(e entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, isNews := c.simplify(e)
	if !isNews {
		return
	}
	ordinary := e.level < slog.LevelWarn
	needless := e.isRoutine() || (c.holding && e.isStepOfStart()) || (c.hidesAudit && e.isAudit())
	if (ordinary && needless) || (!ordinary && c.refusals.isRepeat(e)) {
		return
	}
	if !ordinary && slices.Contains(c.warned, e.text()) { // the node was opened again, as for another name
		return
	}
	if !ordinary && c.holding {
		c.warned = append(c.warned, e.text())
	}
	c.held = append(c.held, e)
	if !ordinary || !c.holding {
		c.showHeld()
	}
}

// showHeld prints the entries that wait. The caller holds c.mu.
func (c *Console) showHeld() {
	for _, e := range c.held {
		day := e.time.Format(time.DateOnly)
		if day > c.day {
			c.day = day
			c.write(print.Dim(day))
		}
		text := drawEntry(e, c.columns())
		if e.isShutdown() {
			text = "\r" + text // overwrites the ^C that the terminal has echoed
		}
		c.write(text)
	}
	c.held = nil
}

func (c *Console) write(rows string) {
	if !c.colored {
		rows = print.Uncolored(rows)
	}
	fmt.Fprintln(c.out, strings.TrimRight(rows, " \n"))
}
