// Package background lets a watch go on while the person types the next commands. The lines of its changes wait in
// a bounded queue until the prompt shows them.
//
// At an idle prompt, a watch waits for room in the queue, so no change is lost. Nothing else ever waits for the screen.
// While a command runs, the prompt shows nothing, so a full queue drops its oldest lines.
package background

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"kv/client"
	"kv/internal/wait"
	"kv/internal/words"
	"kv/repl/print"
)

// At most so many lines and bytes wait to be shown. An empty queue takes a line of any size.
const mostLines, mostBytes = 1000, 1 << 20

// WatchReplaced is the reason for Watches.End after another cluster has taken the place of the one that was watched.
const WatchReplaced = "the cluster was replaced"

type allowedKey struct{}

// Allow returns a context that says whether its command may go on in the background.
func Allow(ctx context.Context, allowed bool) context.Context {
	return context.WithValue(ctx, allowedKey{}, allowed)
}

// Allowed reports whether a command may return an Answer.
func Allowed(ctx context.Context) bool { return ctx.Value(allowedKey{}) == true }

// Answer is the answer of a command that goes on in the background.
type Answer struct {
	// Name is what the prompt shows, such as "watch users/".
	Name string
	// Greeting is printed at once.
	Greeting string
	// Changes is a print.Live that ends after Stop.
	Changes any
	Stop    context.CancelFunc
}

// Watches are the watches of a session that run in the background. Its methods are safe for concurrent use.
type Watches struct {
	mu      sync.Mutex // guards all below
	running []*watch
	lines   []string
	bytes   int
	dropped int
	wake    func() // nil without a prompt
	idle    bool   // the prompt is taking lines, or is about to
}

type watch struct {
	Answer
	done  chan struct{}
	retry chan struct{} // buffered by one: the watch may no longer have to wait for room
}

// Notify calls wake whenever there is something to Take. It must not block.
func (w *Watches) Notify(wake func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wake = wake
}

// SetIdle says whether the prompt is idle, or runs a command.
func (w *Watches) SetIdle(idle bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = idle
	w.release()
}

// release lets the watches that wait for room try again. w.mu is held.
func (w *Watches) release() {
	for _, one := range w.running {
		wait.Nudge(one.retry)
	}
}

// HasPrompt reports whether a prompt takes the lines.
func (w *Watches) HasPrompt() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wake != nil
}

// Start prints the greeting of an answer, and then formats its changes as out would print them. A watch with the same
// name ends, so that no change is shown twice.
func (w *Watches) Start(a Answer, out print.Printer) error {
	w.stop(func(other *watch) bool { return other.Name == a.Name })
	started := &watch{a, make(chan struct{}), make(chan struct{}, 1)}
	w.mu.Lock()
	w.running = append(w.running, started)
	w.idle = true // the command ends now, but old changes may fill the queue before the prompt is back
	w.mu.Unlock()
	queued := out
	queued.Out = queue{w, started}
	go func() {
		defer close(started.done)
		defer a.Stop()
		err := queued.Value(a.Changes, 0)
		if len(w.remove(func(other *watch) bool { return other == started })) > 0 { // nobody has stopped it
			why := ": " + print.Visible(print.Describe(err).Error)
			if errors.Is(err, client.ErrClusterMismatch) {
				why = ", because " + WatchReplaced
			}
			w.say(ended([]*watch{started}, why, out.Width()))
		}
	}()
	if out.Format != print.Table {
		return nil
	}
	return out.Value(print.Prose(a.Greeting), 0)
}

// Names returns the names of the watches that are running.
func (w *Watches) Names() (names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.running {
		names = append(names, r.Name)
	}
	return names
}

// End ends all watches, and says so if there were any. because is "", or a clause such as WatchReplaced.
func (w *Watches) End(because string) {
	stopped := w.stop(func(*watch) bool { return true })
	if because != "" {
		because = ", because " + because
	}
	if len(stopped) > 0 {
		w.say(ended(stopped, because, 0))
	}
}

// ended returns the line that says that watches have ended.
func ended(watches []*watch, why string, width int) string {
	var names []string
	for _, one := range watches {
		names = append(names, "`"+print.Visible(one.Name)+"`")
	}
	verb := " has ended"
	if len(names) > 1 {
		verb = " have ended"
	}
	return print.Wrap(words.List(names)+verb+why+".", width, 0) + "\n"
}

// stop ends some watches, waits for them and returns them.
func (w *Watches) stop(which func(*watch) bool) []*watch {
	stopped := w.remove(which)
	for _, one := range stopped {
		one.Stop()
		<-one.done
	}
	return stopped
}

func (w *Watches) remove(which func(*watch) bool) (removed []*watch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.release()
	w.running = slices.DeleteFunc(w.running, func(one *watch) bool {
		if which(one) {
			removed = append(removed, one)
		}
		return which(one)
	})
	return removed
}

// queue is the output of a watch. A printer writes each change with one call.
type queue struct {
	*Watches
	writer *watch
}

// Write implements io.Writer. It fails if the watch is stopped while it needs room.
func (q queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) >= mostLines || (q.bytes+len(line) > mostBytes && len(q.lines) > 0) {
		switch {
		case !q.idle:
			q.bytes, q.dropped = q.bytes-len(q.lines[0]), q.dropped+1
			q.lines[0], q.lines = "", q.lines[1:]
		case !slices.Contains(q.running, q.writer):
			return 0, context.Canceled
		default:
			q.mu.Unlock()
			<-q.writer.retry
			q.mu.Lock()
		}
	}
	q.add(string(line))
	return len(line), nil
}

// say adds a line about the watches, even to a full queue.
func (w *Watches) say(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.add(line)
}

// add adds a line, and wakes the prompt. w.mu is held.
func (w *Watches) add(line string) {
	w.lines, w.bytes = append(w.lines, line), w.bytes+len(line)
	if w.wake != nil {
		w.wake()
	}
}

// Take returns the lines that are waiting to be shown, or "" for none.
func (w *Watches) Take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := strings.Join(w.lines, "")
	if w.dropped > 0 {
		text = fmt.Sprintf("(%s came too fast to be shown)\n", words.Count(w.dropped, "earlier change")) + text
	}
	w.lines, w.bytes, w.dropped = nil, 0, 0
	w.release()
	return text
}
