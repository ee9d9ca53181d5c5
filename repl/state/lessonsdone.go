package state

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
)

// Files is the part of command.Host that LessonsDone needs.
type Files interface {
	OpenRegular(name string) (*os.File, error)
	WriteFile(name string, replace bool, write func(io.Writer) error) error
}

// LessonsDone is the names of the lessons that are done. The zero value keeps them in memory.
type LessonsDone struct {
	mu    sync.Mutex
	host  Files        // guarded by mu
	file  string       // guarded by mu; one name per line; "" for none
	names []string     // guarded by mu; sorted
	added func(string) // guarded by mu; may be nil
}

// KeepIn keeps the names in a file, too, which other shells may share. The file is created for the first name.
func (d *LessonsDone) KeepIn(host Files, file string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.host, d.file = host, file
}

// KeepWith is for a browser tab, which has no files. It begins with the given names, and passes each new one to save.
func (d *LessonsDone) KeepWith(names []string, save func(name string)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.merge(names)
	d.added = save
}

// Names returns the names, without those of a file that cannot be read.
func (d *LessonsDone) Names() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	_ = d.read() // Add reports it
	return slices.Clone(d.names)
}

// Add adds a name. After an error it is kept in memory only.
func (d *LessonsDone) Add(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.merge([]string{name})
	if d.added != nil {
		d.added(name)
	}
	if err := d.read(); err != nil || d.file == "" {
		return err
	}
	return d.host.WriteFile(d.file, true, func(w io.Writer) error {
		_, err := io.WriteString(w, strings.Join(d.names, "\n")+"\n")
		return err
	})
}

// read adds the names in the file. d.mu is held.
func (d *LessonsDone) read() error {
	if d.file == "" {
		return nil
	}
	f, err := d.host.OpenRegular(d.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	d.merge(strings.Fields(string(text)))
	return err
}

// merge adds names in memory. d.mu is held.
func (d *LessonsDone) merge(names []string) {
	d.names = append(d.names, names...)
	slices.Sort(d.names)
	d.names = slices.Compact(d.names)
}
