package command

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"kv/repl/background"
	"kv/repl/state"
)

// State is all that a session remembers between two lines, apart from its variables. The prompt and the page share it,
// so it is safe for concurrent use.
type State struct {
	// LastWrite is the last put or delete that has succeeded, and FailedWrite the last write that has failed. `why`
	// explains them.
	LastWrite   atomic.Pointer[Write]
	FailedWrite atomic.Pointer[FailedWrite]
	// Drafts has the texts that `edit` could not store, as []byte by key.
	Drafts       sync.Map
	Watches      background.Watches
	Revisions    state.Revisions
	Preparations state.Preparations
	LessonsDone  state.LessonsDone
	// LoadRuns is true from `load RATE` until `load stop`.
	LoadRuns atomic.Bool

	// The features that run beside the commands; see Features.
	Course   Slot // package lessons: the lesson that is being taken
	Page     Slot // package page: its server
	Requests Slot // page.RequestLog
	Motion   Slot // lab.Motion
	Ballots  Slot // lab.BallotBox
	Load     Slot // package chaos: the load in the background

	// What is known of the cluster.
	Lookout   Slot // condition.Lookout
	Owners    Slot // fresh.Owners
	Beginning atomic.Pointer[Beginning]

	// The remaining fields are set before the first command.

	// TransactionStatus describes the open transaction for the prompt; may be nil.
	TransactionStatus func() string
	// LoadKeeper is nil if a load ends with the session.
	LoadKeeper *state.LoadKeeper
	// LinkedLesson is a lesson that a browser tab has got from its link, because a tab has no files.
	LinkedLesson struct{ Name, Text string }
	// ListenForPage lets a test in virtual time serve the page without a real socket. nil listens on loopback.
	ListenForPage func() ([]net.Listener, error)
}

// Slot is a field of State whose type cannot be named here, because its package imports this one. Only that package
// calls Get, and other packages call its function, such as lab.MotionOf.
type Slot struct{ value atomic.Pointer[any] }

// Get returns the value of a slot. If the slot is empty, Get first fills it with a zero value.
func (s *Slot) Get[T any]() *T {
	for {
		value := s.value.Load()
		if value != nil {
			return (*value).(*T)
		}
		s.value.CompareAndSwap(nil, new(any(new(T))))
	}
}

// Peek returns the value of a slot, or nil if the slot is empty.
func (s *Slot) Peek() any {
	if value := s.value.Load(); value != nil {
		return *value
	}
	return nil
}

// Features returns the slots whose values may be a state.Closer, a Statuser or a session.Observer.
func (s *State) Features() []*Slot {
	return []*Slot{&s.Course, &s.Page, &s.Requests, &s.Motion, &s.Ballots, &s.Load}
}

type (
	// Statuser has a Status that the prompt shows, "" for none.
	Statuser interface{ Status() string }
	// Expander lets a word stand for a command; see State.Expand.
	Expander interface{ Expand(word string) string }
)

// Status returns what the prompt shows of the open transaction and of the features.
func (s *State) Status() []string {
	var all []string
	if s.TransactionStatus != nil {
		all = append(all, s.TransactionStatus())
	}
	for _, slot := range s.Features() {
		if feature, ok := slot.Peek().(Statuser); ok {
			all = append(all, feature.Status())
		}
	}
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

// Expand returns the command that a word stands for in the running lesson, "" for none. The session asks for a word
// that is typed alone and is not the name of a command.
func (s *State) Expand(word string) string {
	if course, ok := s.Course.Peek().(Expander); ok {
		return course.Expand(word)
	}
	return ""
}

// Close ends what the commands have left running, and empties those slots. It is called at the end of a session, and
// when the session switches to another cluster.
func (s *State) Close() {
	s.Watches.End("the shell has switched to another cluster") // only a prompt that goes on shows this
	for _, slot := range slices.Backward(s.Features()) {
		if feature, ok := slot.Peek().(state.Closer); ok {
			feature.Close()
			slot.value.Store(nil)
		}
	}
}

// Write is a command that has written a key.
type Write struct {
	Command      string // its name
	Began, Ended time.Time
	// Held: a playground held messages during the write, as in slow motion. So its time says nothing about the cluster.
	Held bool
}

// FailedWrite is a command that writes and failed.
type FailedWrite struct {
	Line         string // as it was typed
	Err          error
	Began, Ended time.Time
}

// Beginning describes the cluster of a playground before a person has done anything to it.
type Beginning struct {
	// Time is when fresh.Replace had started all nodes; zero for the playground's first cluster.
	Time  time.Time
	Nodes []string
}
