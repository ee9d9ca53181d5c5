package textfile

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"kv/internal/safefile"
)

// held has a heldFile for the heldName of each pipe that HoldPipes has read. Like the pipes, it belongs to the process.
var held sync.Map

type heldFile struct {
	pipe    *Pipe           // nil for a regular file on standard input
	command context.Context // of the latest call of HoldPipes
	inTurn  bool            // each ReadFile reads the pipe; see HoldPipes
}

// heldName returns one name for the spellings of a path.
func heldName(name string) string {
	if path, err := filepath.Abs(name); err == nil {
		name = path
	}
	if isStdin(name) {
		return "/dev/stdin"
	}
	return strings.Replace(name, "/proc/self/fd/", "/dev/fd/", 1)
}

func findHeld(name string) (file heldFile, found bool) {
	value, _ := held.Load(heldName(name))
	file, found = value.(heldFile)
	return file, found
}

// PipeAt returns the pipe with a name, or nil if the name is not that of a pipe. The Pipe is new and unread, unless
// HoldPipes has read it.
func PipeAt(name string) *Pipe {
	if file, found := findHeld(name); found {
		return file.pipe
	}
	return newPipe(name)
}

// HoldPipes reads those files of credentials, keys or secrets that are pipes. From then on, ReadFile and PipeAt give
// their contents, or the error of the read, without a wait. HoldPipes itself fails only if ctx ends.
//
// ctx is that of a command, which reads each pipe once. A later command in this process reads a named pipe again.
//
// A pipe that is among the names twice may give two files in turn, such as a certificate and then its key. In that case
// it is ReadFile that reads the pipes, and ctx ends its wait.
func HoldPipes(ctx context.Context, names ...string) error {
	inTurn := repeatsPipe(names)
	for _, name := range names {
		before, _ := findHeld(name)
		p := PipeAt(name)
		if p != nil || isStdin(heldName(name)) {
			held.Store(heldName(name), heldFile{p, ctx, inTurn})
		}
		if p == nil || inTurn || (before.command == ctx && ctx.Err() == nil) {
			continue
		}
		if err := p.await(ctx); err != nil {
			return err
		}
	}
	return nil
}

func repeatsPipe(names []string) bool {
	seen := make(map[string]bool)
	for _, name := range names {
		if seen[heldName(name)] && PipeAt(name) != nil {
			return true
		}
		seen[heldName(name)] = true
	}
	return false
}

// ReadBytes is safefile.ReadFile, but it returns the Contents of a pipe.
func ReadBytes(name string) ([]byte, error) {
	file, _ := findHeld(name)
	pipe := PipeAt(name)
	if pipe == nil {
		return safefile.ReadFile(name)
	}
	if file.inTurn {
		if err := pipe.await(file.command); err != nil {
			return nil, err
		}
	}
	return pipe.Contents()
}

// CheckInput returns an error if a file cannot give a value or a script, because it is standard input or an unnamed
// pipe, and was passed to HoldPipes. On all systems, the name /dev/stdin stands for standard input.
func CheckInput(name string) error {
	file, found := findHeld(name)
	if !found || (file.pipe != nil && file.pipe.canGiveMore()) {
		return nil
	}
	if isStdin(name) {
		name = "standard input"
	}
	return fmt.Errorf("%s has the credentials, a key or a secret, so it cannot also give data or commands; "+
		"pass one of the two in a file or through another pipe", name)
}
