package textfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kv/internal/safefile"
)

// Reread gives a writer openPatience to open the pipe, and writePatience to fill it: it may be asking for a password.
const openPatience, writePatience = 500 * time.Millisecond, 30 * time.Second

var errEmptyPipe = errors.New("the pipe is empty: its writer gave nothing, or another program has already read it")

// Pipe is a pipe with credentials, a key or a secret. A read empties a pipe and may wait for ever, so a Pipe reads in
// the background, and keeps the contents in memory. It is safe for concurrent use.
type Pipe struct {
	path       string
	isNamed    bool // so a writer may serve it again
	isTerminal bool // so a person may paste more

	mu   sync.Mutex // guards what follows
	last *pipeRead  // nil before the first one
	data []byte     // of the latest read that has ended
	err  error      // of the same read
}

// pipeRead is one read of a pipe, from its open to its end.
type pipeRead struct {
	began     time.Time
	file      fs.FileInfo   // nil if it is not known
	hasWriter atomic.Bool   // the open has returned
	done      chan struct{} // closed at the end
}

// newPipe returns nil if a path is not that of a pipe.
func newPipe(path string) *Pipe {
	if runtime.GOOS == "windows" { // where Stat would connect to the pipe
		if strings.HasPrefix(strings.ToLower(filepath.ToSlash(path)), "//./pipe/") {
			return &Pipe{path: path, isNamed: true}
		}
		return nil
	}
	info, err := os.Stat(path)
	switch {
	case err != nil, info.Mode().IsRegular():
		return nil
	case isStdin(path):
		return &Pipe{path: path, isTerminal: info.Mode()&fs.ModeCharDevice != 0}
	case info.Mode()&fs.ModeNamedPipe == 0:
		return nil
	}
	// On Linux, the link to an unnamed pipe leads to no file. On macOS, it ends in /dev/fd.
	target, err := filepath.EvalSymlinks(path)
	return &Pipe{path: path, isNamed: err == nil && !strings.HasPrefix(target, "/dev/fd/")}
}

func (p *Pipe) canGiveMore() bool { return p.isNamed || p.isTerminal }

// Contents returns the result of the latest read, which the caller must not change. It reads the pipe, and waits for
// that, only if no read has ended yet. An empty pipe is an error.
func (p *Pipe) Contents() ([]byte, error) {
	if data, err := p.latest(); data != nil || err != nil {
		return data, err
	}
	<-p.start(context.Background()).done
	return p.latest()
}

// await reads the pipe, and waits for that however long it takes. It fails only if ctx ends.
func (p *Pipe) await(ctx context.Context) error {
	select {
	case <-p.start(ctx).done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("interrupted while waiting for the pipe %s", p.path)
	}
}

// Reread reads a named pipe again, unless a read is under way. It waits for that read until ctx ends, but hardly waits
// for a pipe that no writer opens. The read goes on in the background.
func (p *Pipe) Reread(ctx context.Context) {
	if !p.isNamed {
		return
	}
	r := p.start(ctx)
	r.wait(ctx, openPatience)
	if r.hasWriter.Load() {
		r.wait(ctx, writePatience)
	}
}

// wait counts its patience from the beginning of the read, so a pipe that nobody serves any more causes only one wait.
func (r *pipeRead) wait(ctx context.Context, patience time.Duration) {
	select {
	case <-r.done:
	case <-ctx.Done():
	case <-time.After(patience - time.Since(r.began)):
	}
}

func (p *Pipe) latest() ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.data, p.err
}

// start begins a read if the pipe allows one, and returns the latest read. ctx ends only the read of a terminal.
func (p *Pipe) start(ctx context.Context) *pipeRead {
	var file fs.FileInfo
	if runtime.GOOS != "windows" { // see newPipe
		file, _ = os.Stat(p.path) // the read reports the error
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last == nil || (p.canGiveMore() && p.last.isOver(file)) {
		r := &pipeRead{began: time.Now(), file: file, done: make(chan struct{})}
		p.last = r
		go func() {
			p.finish(p.read(ctx, r))
			close(r.done)
		}()
	}
	return p.last
}

// isOver reports whether a read has ended, or waits in vain because its pipe was removed or replaced.
func (r *pipeRead) isOver(present fs.FileInfo) bool {
	select {
	case <-r.done:
		return true
	default:
		return !r.hasWriter.Load() && r.file != nil && !os.SameFile(present, r.file)
	}
}

func (p *Pipe) finish(data []byte, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && len(data) == 0 {
		err = fmt.Errorf("%s: %w", p.path, errEmptyPipe)
	}
	p.data, p.err = data, err
}

func (p *Pipe) read(ctx context.Context, r *pipeRead) ([]byte, error) {
	if isStdin(p.path) && !p.isTerminal { // to open it again would fail under sudo -u: the pipe is another user's
		return safefile.ReadAll(os.Stdin, p.path)
	}
	f, err := os.Open(p.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if p.isTerminal { // a read that went on would take the keys that are meant for the next prompt
		defer context.AfterFunc(ctx, func() { f.Close() })()
	}
	r.hasWriter.Store(true)
	return safefile.ReadAll(f, p.path)
}

// isStdin reports whether a path is a usual name of standard input or, on Linux, another way to the same pipe.
func isStdin(path string) bool {
	if path == "/dev/stdin" || path == "/dev/fd/0" || path == "/proc/self/fd/0" {
		return true
	}
	stdin, err := os.Stdin.Stat()
	if runtime.GOOS != "linux" || err != nil || stdin.Mode()&fs.ModeNamedPipe == 0 {
		return false
	}
	info, err := os.Stat(path)
	return err == nil && os.SameFile(info, stdin)
}
