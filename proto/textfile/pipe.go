package textfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
)

// maxPipeBytes is far more than a bundle of all public CAs has. It bounds the read of an endless pipe.
const maxPipeBytes = 16 << 20

var errEmptyPipe = errors.New("the pipe is empty: its writer gave nothing, or another program has already read it")

// Pipe is a pipe with credentials, a key or a secret. A read empties a pipe and may wait for ever, so a Pipe reads in
// the background, and keeps the contents in memory. It is safe for concurrent use.
type Pipe struct {
	path    string
	isNamed bool // so a writer may serve it again

	mu      sync.Mutex    // guards what follows
	began   time.Time     // of the latest read
	done    chan struct{} // closed at the end of that read; nil before the first one
	reading bool
	data    []byte // of the latest read that gave any
	err     error  // why there is no data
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
		return &Pipe{path: path}
	case info.Mode()&fs.ModeNamedPipe == 0:
		return nil
	}
	// On Linux, the link to an unnamed pipe leads to no file. On macOS, it ends in /dev/fd.
	target, err := filepath.EvalSymlinks(path)
	return &Pipe{path: path, isNamed: err == nil && !strings.HasPrefix(target, "/dev/fd/")}
}

// Contents returns the latest bytes from the pipe, which the caller must not change. It reads the pipe, and waits for
// that, only if no read has ended yet. An empty pipe is an error.
func (p *Pipe) Contents() ([]byte, error) {
	if data, err := p.latest(); data != nil || err != nil {
		return data, err
	}
	done, _ := p.start()
	<-done
	return p.latest()
}

// Reread reads a named pipe again, unless a read is under way. It returns when that read has ended or has lasted for
// patience. So a pipe that nobody serves any more causes only one wait.
func (p *Pipe) Reread(patience time.Duration) {
	done, began := p.start()
	select {
	case <-done:
	case <-time.After(patience - time.Since(began)):
	}
}

func (p *Pipe) latest() ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.data, p.err
}

// start begins a read if the pipe allows one, and describes the latest read.
func (p *Pipe) start() (done <-chan struct{}, began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.done == nil || (p.isNamed && !p.reading) {
		p.began, p.done, p.reading = time.Now(), make(chan struct{}), true
		go func() { p.finish(readPipe(p.path)) }()
	}
	return p.done, p.began
}

func (p *Pipe) finish(data []byte, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && len(data) == 0 {
		err = fmt.Errorf("%s: %w", p.path, errEmptyPipe)
	}
	if err == nil {
		p.data, p.err = data, nil
	} else if p.data == nil {
		p.err = err
	}
	p.reading = false
	close(p.done)
}

func readPipe(path string) ([]byte, error) {
	if isStdin(path) { // to open it again would fail under sudo -u, because the pipe is another user's
		return io.ReadAll(io.LimitReader(os.Stdin, maxPipeBytes))
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxPipeBytes))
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
