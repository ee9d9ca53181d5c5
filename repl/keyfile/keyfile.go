// Package keyfile reads and writes the files of import and export: JSON, JSON Lines, YAML, CSV and .env. It also
// reads TOML, .properties and folders.
//
// A value is the text that the file has; nothing is converted, computed or expanded. A file that can be understood in
// two ways is an error that names the line. What Write writes, Read reads as the same bytes, and Write refuses
// what a format cannot hold.
package keyfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"unicode/utf8"

	"kv/client/backup"
	"kv/internal/safefile"
	"kv/internal/textfile"
)

// The limits of a file.
const (
	// maxValue is the largest value that any cluster stores.
	maxValue = 16 << 20
	// maxRecord bounds the text of one key and its value, in which hexadecimal digits and doubled quotes take two bytes
	// for one. An escape takes up to six, so each backslash allows five more, up to maxEscaped.
	maxRecord, maxEscaped = 33 << 20, 100 << 20
	// maxLines bounds the lines of that text, because the parsers take time for each line, however short it is.
	maxLines = 5_000_000
	// maxCells bounds the cells in a row of CSV. Each takes some 40 bytes of memory, even if it is empty.
	maxCells = 100_000
	// maxDepth bounds the nesting of objects, lists and folders.
	maxDepth = 100
	// maxParent bounds the path of a nested object or list, which is copied into each of its keys.
	maxParent = 4 << 10
	// maxWhole bounds YAML and TOML, which are parsed as a whole. Their trees take up to a hundred times as much memory.
	maxWhole = 4 << 20
	// maxAliased and maxAliasedBytes bound what aliases add to YAML and links to a folder: nodes or files, and their bytes.
	maxAliased      = 100_000
	maxAliasedBytes = 64 << 20
	// headBytes is how much of a file is searched for its format and its header.
	headBytes = 64 << 10
)

// Records are the keys of a file. An error comes last.
type Records = iter.Seq2[backup.Record, error]

// Options say how a file is read.
type Options struct {
	// Name is that of the file, if it has one.
	Name string
	// Format overrides what the name, or else the content, tells.
	Format Format
	// KeyField makes each row or object one value in JSON. Its key is in the field with this name.
	KeyField string
	// Document chooses one of several in YAML, counted from 1.
	Document uint64
	// Encoding is a result of ParseEncoding, or "" for UTF-8. A byte order mark overrules it.
	Encoding string
	// DropLease allows keys that have a lease or a time to live in the file. They are read without it.
	DropLease bool
	// Whole refuses a file which says that it has only a part of the keys.
	Whole bool
}

// FlagError is the error for a file that is read only after the user has said more about it.
type FlagError struct {
	Text string
	// Choices are the flags that may help, each with its value, such as "-format env".
	Choices []string
}

func (e *FlagError) Error() string { return e.Text }

// askFor returns a FlagError with the text of err.
func askFor(err error, choices ...string) error { return &FlagError{err.Error(), choices} }

// source is a file that is being read.
type source struct {
	Options
	in      *bufio.Reader
	head    []byte // its first bytes, at most headBytes
	guessed bool   // only the content tells the format
	hasMark bool   // the text so far has a byte order mark within a line
	list    string // the key of the outermost list that is being read, if any
	// emit takes a key. Its error ends the reading.
	emit func(line int, key string, value []byte) error
	// skip takes the key of a file or a folder that is not read. Its error ends the reading.
	skip func(key string) error
	// note takes a remark about what is left out, or may be meant otherwise.
	note func(format string, args ...any)
	// onRepeat is backup.Record.OnRepeat.
	onRepeat func(key string, earlier, later int)
}

// ErrPartial is the error for a file with only a part of the keys; see Options.Whole.
var ErrPartial = errors.New("etcd has more keys than the file, which was written with --limit")

var errStopped = errors.New("the caller wants no more keys")

// Read yields the keys of a file in its order. note gets remarks about the file, each once.
func Read(r io.Reader, o Options, note func(text string)) Records {
	return collect(note, func(s *source) error {
		file := bufio.NewReaderSize(r, headBytes)
		signature, err := file.Peek(signatureBytes)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		signature = bytes.Clone(signature)
		s.Options, s.in = o, bufio.NewReaderSize(decode(file, o.Encoding), headBytes)
		err = s.read(warnOfRepeats(note))
		if err == nil || errors.Is(err, errStopped) {
			return err
		}
		if o.Encoding == "" {
			err = askForEncoding(err, signature)
		}
		return cmp.Or(s.refusal(signature), err)
	})
}

// collect yields what read emits.
func collect(note func(text string), read func(s *source) error) Records {
	return func(yield func(backup.Record, error) bool) {
		s := &source{note: once(note)}
		s.emit = func(line int, key string, value []byte) error {
			if len(key)+len(value) > maxValue {
				return limitAt(line, "the key and its value are larger than %d MiB, more than a cluster can store",
					maxValue>>20)
			}
			if s.hasMark && strings.Contains(key, textfile.ByteOrderMark) {
				return errMark(line)
			}
			if !yield(backup.Record{Key: key, Value: value, Line: line, List: s.list, OnRepeat: s.onRepeat}, nil) {
				return errStopped
			}
			return nil
		}
		s.skip = func(key string) error {
			if !yield(backup.Record{Key: key, Unread: true}, nil) {
				return errStopped
			}
			return nil
		}
		if err := read(s); err != nil && !errors.Is(err, errStopped) {
			yield(backup.Record{}, err)
		}
	}
}

// once passes the first remark of each kind to note.
func once(note func(text string)) func(format string, args ...any) {
	noted := map[string]bool{}
	return func(format string, args ...any) {
		if !noted[format] {
			noted[format] = true
			note(fmt.Sprintf(format, args...))
		}
	}
}

// warnOfRepeats returns a backup.Record.OnRepeat that names the first repeated keys.
func warnOfRepeats(note func(text string)) func(key string, earlier, later int) {
	repeats := 0
	return func(key string, earlier, later int) {
		repeats++
		switch {
		case repeats <= mostNamed:
			note(fmt.Sprintf("warning: line %d sets %.100q again, and replaces line %d.", later, key, earlier))
		case repeats == mostNamed+1:
			note("warning: more keys are repeated. The last value of each one counts.")
		}
	}
}

func (s *source) read(onRepeat func(key string, earlier, later int)) error {
	head, err := s.in.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	s.head = bytes.Clone(head)
	format := cmp.Or(s.Format, FormatOf(s.Name))
	switch text := bytes.TrimSpace(head); {
	case bytes.HasPrefix(text, []byte(`{"kv_backup":`)) && bytes.Contains(text, []byte(`"cluster_id":`)):
		return errors.New("the file is a backup; `restore` loads it")
	case bytes.HasPrefix(text, []byte("```")):
		return errorAt(s.firstLine(), "``` is the code fence of Markdown; remove it at both ends of the file")
	case len(text) == 0 && format == "":
		format = JSONLines
	case format == "":
		s.guessed = true
		if format, err = sniff(s.head, s.KeyField); err != nil {
			return err
		}
	}
	c := codecs[format]
	if format.takesLastValue() {
		s.onRepeat = onRepeat
	}
	if other := s.namedAs(); other != nil && format == TOML {
		return other.refusal() // it looks alike, but has other rules for values and comments
	}
	switch {
	case s.Document > 0 && format != YAML:
		return fmt.Errorf("-document is for YAML, but the file is read as %s", c.title)
	case s.KeyField == "":
		return c.read(s)
	case c.readObjects == nil:
		return fmt.Errorf("-key-field is for CSV, JSON, JSON Lines and YAML, but the file is read as %s", c.title)
	}
	return c.readObjects(s)
}

// whole returns all of a file in a format that is parsed as a whole.
func (s *source) whole(title string) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(s.newLines(1), maxWhole+1))
	if err == nil && len(text) > maxWhole {
		err = errTooLarge(title)
	}
	return text, err
}

func errTooLarge(title string) error {
	return safefile.OverLimit("%s is limited to %d MiB; JSON, JSON Lines and CSV have no limit", title, maxWhole>>20)
}

// firstLine returns the number of the first line that is not blank.
func (s *source) firstLine() int {
	blank := len(s.head) - len(bytes.TrimLeft(s.head, " \t\r\n"))
	return 1 + bytes.Count(s.head[:blank], []byte("\n"))
}

// Write writes records, which it iterates several times. If the format cannot hold one of them, it writes nothing.
func Write(w io.Writer, format Format, records Records) error {
	c := codecs[format]
	if err := c.check(records); err != nil {
		return err
	}
	out := bufio.NewWriterSize(w, 64<<10)
	if err := c.write(out, records); err != nil {
		return err
	}
	return out.Flush()
}

// check returns a FlagError if the format cannot hold a record.
func (c codec) check(records Records) error {
	for r, err := range records {
		if err != nil {
			return err
		}
		why := c.refuse(r)
		if why == "" {
			continue
		}
		err = fmt.Errorf("%s cannot hold key %.100q: %s", c.title, r.Key, why)
		if refuseShell(r) == "" {
			err = fmt.Errorf("%w; -format sh writes it for shells alone, and JSON Lines and CSV hold any key", err)
			return askFor(err, "-format sh", "-format jsonl")
		}
		return askFor(fmt.Errorf("%w; JSON Lines and CSV hold any key", err), "-format jsonl")
	}
	return nil
}

// mostNamed is how many keys or fields a message lists.
const mostNamed = 10

// some lists the first names.
func some(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), mostNamed)] {
		quoted = append(quoted, fmt.Sprintf("%.40q", name))
	}
	if len(names) > mostNamed {
		quoted = append(quoted, "…")
	}
	return strings.Join(quoted, ", ")
}

// writeEach writes the text that encode appends for each record.
func writeEach(w io.Writer, records Records, encode func(b []byte, r backup.Record) []byte) error {
	var b []byte
	for r, err := range records {
		if err != nil {
			return err
		}
		b = encode(b[:0], r)
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// refuseNothing is codec.refuse of a format that holds any bytes.
func refuseNothing(backup.Record) string { return "" }

// refuseBinary is codec.refuse of a format that holds text only.
func refuseBinary(r backup.Record) string {
	if !utf8.ValidString(r.Key) || !utf8.Valid(r.Value) {
		return "it or its value is not UTF-8"
	}
	return ""
}

func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
}

// limitAt is errorAt for a file that is beyond a limit.
func limitAt(line int, format string, args ...any) error {
	return safefile.OverLimit("%w", errorAt(line, format, args...))
}

// enterList is called at the beginning of a list whose keys begin with path. Call leave at its end.
func (s *source) enterList(path string) (leave func()) {
	outer := s.list
	s.list = cmp.Or(outer, strings.TrimSuffix(path, "/"))
	return func() { s.list = outer }
}

// checkParent returns an error if an object or a list is nested too deeply. Its keys begin with a path of pathBytes.
func checkParent(line, depth, pathBytes int) error {
	switch {
	case depth > maxDepth:
		return limitAt(line, "the nesting is deeper than %d levels", maxDepth)
	case pathBytes > maxParent:
		return limitAt(line, "the names above this level are longer than %d KiB together", maxParent>>10)
	}
	return nil
}
