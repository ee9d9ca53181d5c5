package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	mathrand "math/rand/v2"
	"sync"

	"kv/repl/command"
	"kv/repl/lessons"
)

// extendUndo gives the command `undo` its second form, for help and completion. The page takes a line that is just
// `undo` to the worker, which replaces this program's memory. So the command only gets that form as a part of a longer
// line.
func extendUndo(undo *command.Command) {
	undo.Help = "Take back the last command, or the changes of one revision."
	undo.More = "`undo` alone takes the whole cluster back to the moment before the last command that changed\n" +
		"something: its nodes, disks, messages and clock, and the lesson. Commands that change nothing, such as\n" +
		"get and why, are skipped. Type undo again to go further back. The button Undo and the key U do the same.\n" +
		"Only the playground in a browser tab has this form.\n\n" +
		"`undo REV` is an ordinary write, which takes back the changes of one revision, as in any cluster.\n" +
		undo.More
	withRevision := undo.New
	undo.New = func(f *flag.FlagSet) command.Run {
		run := withRevision(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if len(args) == 0 {
				return nil, errors.New("without REV, undo works only alone on its line; type just `undo`")
			}
			return run(ctx, env, args)
		}
	}
}

// lessonSteps counts it as a change if the lesson moves on, since a step of a lesson may be a mere `get`. The lesson
// notices that a while after the command, so the change is counted for the latest command.
type lessonSteps struct {
	state *command.State

	mu            sync.Mutex
	latestCommand int      // guarded by mu; the ID of its request
	seen          position // guarded by mu
}

// position is where a session is in the course.
type position struct {
	lesson string
	step   int
}

func (s *lessonSteps) position() position {
	if p := lessons.ProgressOf(s.state); p != nil {
		return position{p.Name, p.Step}
	}
	return position{}
}

// commandBegins makes a command the latest one.
func (s *lessonSteps) commandBegins(id int) {
	now := s.position()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latestCommand, s.seen = id, now
}

// look is called before each reply to the page, so the page never shows a step that is not counted.
func (s *lessonSteps) look() {
	now := s.position()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now != s.seen {
		s.seen = now
		countChanges(s.latestCommand, 1)
	}
}

func countChanges(request, difference int) { worker.Call("countChanges", request, difference) }

// keepRandomnessInMemory lets crypto/rand use a generator that is seeded once. An undo sets the generator back with the
// rest of the memory, so the same commands give the same IDs again.
func keepRandomnessInMemory() {
	var seed [32]byte
	rand.Read(seed[:])
	rand.Reader = &lockedReader{from: mathrand.NewChaCha8(seed)}
}

type lockedReader struct {
	mu   sync.Mutex
	from *mathrand.ChaCha8 // guarded by mu
}

func (r *lockedReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.from.Read(p)
}
