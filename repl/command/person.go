package command

import "errors"

// Audience says who has given a command, and so reads its answer. It is decided once, where the line enters kv.
type Audience uint8

const (
	// Unattended is a script or a program, also a command or a lesson that asks another command for its answer.
	Unattended Audience = iota
	// ProbablyTyped is like Typed, but nobody is asked: kv is not sure of the person, or the command asks nothing.
	ProbablyTyped
	// Typed is a person who has typed this one command into another shell, as in `kv delete a`.
	Typed
	// AtPrompt is a person at the prompt of kv.
	AtPrompt
	// OnPage is a person at the live page.
	OnPage
)

// Interactive reports whether a person stays for the next command.
func (a Audience) Interactive() bool { return a == AtPrompt || a == OnPage }

// IsAsked reports whether Env.Confirm asks a person. If it does not, a command sends no request that only its question
// needs.
func (a Audience) IsAsked() bool { return a == Typed || a.Interactive() }

// Person is how a command talks to its Audience. The prompt, the page and a single command each have an implementation.
type Person interface {
	// Confirm asks a yes-or-no question whose default answer is no.
	Confirm(question string) bool
	// Offer asks a question whose default answer is yes, because a yes loses nothing.
	Offer(question string) bool
	// HasEditor reports whether Edit can open an editor.
	HasEditor() bool
	// Edit lets the person change a text in their editor. The file has the extension of name, such as a key. If the
	// editor fails after it has saved another text, Edit returns both that text and the error.
	Edit(name string, text []byte) ([]byte, error)
	// Above prints text above the line that an interactive person is typing. Any goroutine may call it.
	Above(text string)
}

// ErrNoEditor is the error of Edit for a Person without an editor.
var ErrNoEditor = errors.New("an editor needs the installed kv at a terminal, as in `kv edit KEY`; use `put`")

// Nobody is the Person of a command that runs unattended. Every question is answered with yes. Other implementations
// embed it for the things that they cannot do.
type Nobody struct{}

func (Nobody) Confirm(string) bool                 { return true }
func (Nobody) Offer(string) bool                   { return true }
func (Nobody) HasEditor() bool                     { return false }
func (Nobody) Edit(string, []byte) ([]byte, error) { return nil, ErrNoEditor }
func (Nobody) Above(string)                        {}
