// Package keyfile reads and writes the files of import and export: JSON, JSON Lines, YAML, CSV and .env.
//
// A value is the text that the file has; nothing is converted, computed or expanded. A file that can be understood in
// two ways is an error that names the line. What Write writes, Read reads as the same bytes, and Write refuses
// what a format cannot hold.
package keyfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"unicode/utf8"

	"kv/client/backup"
	"kv/proto/textfile"
)

// The limits of a file.
const (
	// maxValue is the largest value that any cluster stores.
	maxValue = 16 << 20
	// maxRecord bounds the text of one key and its value, in which an escape takes up to six bytes.
	maxRecord = 100 << 20
	// maxDepth bounds the nesting of JSON and YAML.
	maxDepth = 100
	// maxParent bounds the path of a nested object or list, which is copied into each of its keys.
	maxParent = 4 << 10
	// headBytes is how much of a file is searched for its format and its header.
	headBytes = 64 << 10
)

// Records are the keys of a file. An error comes last.
type Records = iter.Seq2[backup.Record, error]

// source is a file that is being read.
type source struct {
	in   *bufio.Reader
	head []byte // its first bytes, at most headBytes
	// emit takes a key. Its error ends the reading.
	emit func(line int, key string, value []byte) error
	// note takes a remark about what is left out.
	note func(format string, args ...any)
}

var errStopped = errors.New("the caller wants no more keys")

// Read yields the keys of a file in its order. Without a format, the content decides. note gets remarks about parts of
// the file that are left out, each once.
func Read(r io.Reader, format Format, note func(text string)) Records {
	return func(yield func(backup.Record, error) bool) {
		noted := map[string]bool{}
		s := &source{in: bufio.NewReaderSize(textfile.NewReader(r), headBytes)}
		s.note = func(format string, args ...any) {
			if !noted[format] {
				noted[format] = true
				note(fmt.Sprintf(format, args...))
			}
		}
		s.emit = func(line int, key string, value []byte) error {
			if len(key)+len(value) > maxValue {
				return errorAt(line, "the key and its value are larger than %d MiB, more than a cluster can store", maxValue>>20)
			}
			if !yield(backup.Record{Key: key, Value: value, Line: line}, nil) {
				return errStopped
			}
			return nil
		}
		if err := s.read(format); err != nil && !errors.Is(err, errStopped) {
			yield(backup.Record{}, err)
		}
	}
}

func (s *source) read(format Format) error {
	head, err := s.in.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	s.head = bytes.Clone(head)
	switch text := bytes.TrimSpace(head); {
	case bytes.HasPrefix(text, []byte(`{"kv_backup":`)) && bytes.Contains(text, []byte(`"cluster_id":`)):
		return errors.New("the file is a backup; `restore` loads it")
	case bytes.HasPrefix(text, []byte("```")):
		return errorAt(s.firstLine(), "``` is the code fence of Markdown; remove it at both ends of the file")
	case len(text) == 0 && format == "":
		format = JSONLines
	case format == "":
		if format, err = sniff(s.head); err != nil {
			return err
		}
	}
	return codecs[format].read(s)
}

// firstLine returns the number of the first line that is not blank.
func (s *source) firstLine() int {
	blank := len(s.head) - len(bytes.TrimLeft(s.head, " \t\r\n"))
	return 1 + bytes.Count(s.head[:blank], []byte("\n"))
}

// Write writes records, which it iterates several times. If the format cannot hold one of them, it writes nothing.
func Write(w io.Writer, format Format, records Records) error {
	c := codecs[format]
	for r, err := range records {
		if err != nil {
			return err
		}
		if why := c.refuse(r); why != "" {
			return fmt.Errorf("%s cannot hold key %.100q: %s; JSON Lines and CSV hold any key", c.title, r.Key, why)
		}
	}
	out := bufio.NewWriterSize(w, 64<<10)
	if err := c.write(out, records); err != nil {
		return err
	}
	return out.Flush()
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

// checkParent returns an error if an object or a list is nested too deeply. path begins its keys.
func checkParent(line, depth int, path string) error {
	switch {
	case depth > maxDepth:
		return errorAt(line, "the nesting is deeper than %d levels", maxDepth)
	case len(path) > maxParent:
		return errorAt(line, "the names above this level are longer than %d KiB together", maxParent>>10)
	}
	return nil
}
