package command

import "errors"

// Person is whoever has given a command. The prompt, the page and a single command each have an implementation.
// A script has Nobody, and so has a command that another command or a lesson asks for its answer.
type Person interface {
	// Interactive reports whether the person stays for the next command, as at the prompt and on the page.
	Interactive() bool
	// Typed reports whether the person has typed this one command into another shell, as in `kv delete a`.
	Typed() bool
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

func (Nobody) Interactive() bool                   { return false }
func (Nobody) Typed() bool                         { return false }
func (Nobody) Confirm(string) bool                 { return true }
func (Nobody) Offer(string) bool                   { return true }
func (Nobody) HasEditor() bool                     { return false }
func (Nobody) Edit(string, []byte) ([]byte, error) { return nil, ErrNoEditor }
func (Nobody) Above(string)                        {}
