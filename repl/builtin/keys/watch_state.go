package keys

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/client/mirror"
	"kv/internal/wait"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

// flagsForChanges are the flags of `watch` that choose or describe single changes.
var flagsForChanges = []string{"from-rev", "prev", "at", "keys", "no-puts", "no-deletes", "stale", "progress"}

// checkState refuses what `watch -state` cannot honor.
func checkState(f *flag.FlagSet, p *program) error {
	if !p.given() {
		return command.Misuse("-state needs a program; give -run, or a program after --")
	}
	for _, name := range flagsForChanges {
		if command.Given(f, name) {
			return command.Misuse("-state gives the program the current keys, so it does not work with -%s", name)
		}
	}
	return nil
}

// runForStates runs the program with all keys of a range, and again whenever they have changed. It ends when the
// program fails, when ctx ends, or after count runs unless that is 0.
func (p *program) runForStates(ctx context.Context, env *command.Env, keys client.Range, count uint64) error {
	defer p.series.Close()
	m, err := mirror.Open(ctx, env.Client, keys)
	if err != nil {
		return explainDenied(ctx, env, err)
	}
	defer m.Close()
	var stderr wait.Mutex // the program writes there, too
	var reporting sync.WaitGroup
	defer reporting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reporting.Go(func() { reportStaleness(ctx, env, m, &stderr) })
	runs := uint64(0)
	for s, err := range m.Snapshots(ctx) {
		if ctx.Err() != nil { // Ctrl-C is how a watch ends
			return nil
		}
		if err == nil {
			stderr.Lock()
			err = p.runForState(ctx, env, s)
			stderr.Unlock()
		}
		runs++
		if err != nil || runs == count {
			return err
		}
	}
	return nil
}

// reportStaleness says when the keys of a mirror are not current, and when they are current again, until ctx or the
// mirror ends. In between, it names each kind of reason once.
func reportStaleness(ctx context.Context, env *command.Env, m *mirror.Mirror, stderr *wait.Mutex) {
	var told []string
	for wait.Sleep(ctx, 100*time.Millisecond) {
		stderr.Lock()
		switch err := m.WhyNotCurrent(); {
		case m.Err() != nil: // the command fails with that error
		case err == nil && told != nil:
			told = nil
			env.Warn(fmt.Sprintf("The keys are current again, at revision %d.", m.Snapshot().Revision()))
		case err != nil && !slices.Contains(told, kverr.From(err).Reason):
			told = append(told, kverr.From(err).Reason)
			env.Warn(fmt.Sprintf("warning: the keys are not current: %v", err))
		}
		stderr.Unlock()
	}
}

// runForState runs the program once.
func (p *program) runForState(ctx context.Context, env *command.Env, s *mirror.Snapshot) error {
	pairs := print.List[pair](func(yield func(pair, error) bool) {
		for kv := range s.All() {
			if !yield(existingPair(&kv), nil) {
				return
			}
		}
	})
	var input pieces // all keys are printed first, so that no program starts after a Ctrl-C in that time
	printer := print.Printer{Out: &input, Format: print.JSONLines}
	if err := printer.Value(pairs, 0); err != nil {
		return err
	}
	how := command.Program{In: io.MultiReader(input...), Series: &p.series}
	for _, v := range new(event).variables() { // an outer watch may have set them
		how.Variables = append(how.Variables, v.name)
	}
	how.Variables = append(how.Variables, fmt.Sprint("KV_WATCH_REV=", s.Revision()))
	code, err := p.run(ctx, env, how)
	if err != nil || code == 0 {
		return err
	}
	text := fmt.Sprintf("the program ended with exit code %d for the keys of revision %d", code, s.Revision())
	return &print.ScriptError{ExitCode: code, Text: text}
}

// pieces is a buffer for a large text. Unlike a bytes.Buffer, it does not copy the text when it grows.
type pieces []io.Reader

// Write implements io.Writer.
func (p *pieces) Write(text []byte) (int, error) {
	*p = append(*p, bytes.NewReader(bytes.Clone(text)))
	return len(text), nil
}
