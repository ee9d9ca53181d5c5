package line

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"

	"kv/internal/safefile"
)

const (
	maxHistory = 2 << 20  // bytes of a history file; the older half of a larger one is deleted
	maxEntry   = 64 << 10 // bytes of a text that is stored in the file
)

// newlineMark stands for a newline in the history file, where each text is one line. It is a private code
// point, so everything else is stored as it was typed.
const newlineMark = "\U0010F000"

// history holds earlier texts, the newest last. Shells share the file: each of them appends to it, and
// reads what others have appended before each line. Without a file, and for texts that cannot be written
// to it, the history is in memory.
type history struct {
	file    string
	read    int64 // bytes of the file that were read
	entries []string
}

// openHistory reads a history file. Only its owner can read it, because people type secrets. What is no regular file,
// such as a link to the null device, is left alone.
func openHistory(file string) history {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return history{}
	}
	_ = os.MkdirAll(filepath.Dir(file), 0o700)
	_ = os.Chmod(file, 0o600)
	shorten(file)
	h := history{file: file}
	h.load()
	return h
}

// shorten deletes the older half of a history file that is too large.
func shorten(file string) {
	text, err := safefile.ReadFile(file)
	if err != nil || len(text) <= maxHistory {
		return
	}
	text = text[len(text)-maxHistory/2:]
	text = text[bytes.IndexByte(text, '\n')+1:]
	err = safefile.WriteFile(file, safefile.WriteOptions{SameOwner: true}, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
	if err != nil { // a file that cannot be replaced, as one mounted into a container, must not grow for ever
		_ = os.WriteFile(file, text, 0o600)
	}
}

// load reads what was appended to the file since the last time.
func (h *history) load() {
	f, err := os.Open(h.file)
	if err != nil {
		return
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() < h.read {
		h.read, h.entries = 0, nil // another shell has shortened the file
	}
	text, _ := io.ReadAll(io.NewSectionReader(f, h.read, 2*maxHistory))
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	h.read += int64(len(text))
	for entry := range strings.Lines(strings.ToValidUTF8(string(text), "\ufffd")) {
		h.append(strings.ReplaceAll(strings.TrimSuffix(entry, "\n"), newlineMark, "\n"))
	}
}

func (h *history) append(entry string) {
	if n := len(h.entries); entry != "" && (n == 0 || h.entries[n-1] != entry) {
		h.entries = append(h.entries, entry)
	}
}

func (h *history) add(text string) {
	if trimmed := strings.TrimRight(text, " \n"); !strings.HasSuffix(trimmed, `\`) {
		text = trimmed
	}
	h.load()
	if n := len(h.entries); text == "" || text[0] == ' ' || n > 0 && h.entries[n-1] == text {
		return
	}
	if len(text) <= maxEntry {
		if f, err := os.OpenFile(h.file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err == nil {
			_, _ = f.WriteString(strings.ReplaceAll(text, "\n", newlineMark) + "\n")
			_ = f.Close()
		}
		h.load()
	}
	h.append(text) // unless it was read from the file
}
