package keyfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"kv/client/backup"
	"kv/internal/textfile"
	"kv/internal/words"
)

// Format is a kind of file.
type Format string

// The formats. CSV and TSV differ only in what is written. Shell is read like Env. Consul is JSON whose values are
// base64, and ConsulPlain the same with values that are not.
const (
	JSON        Format = "json"
	JSONLines   Format = "jsonl"
	YAML        Format = "yaml"
	CSV         Format = "csv"
	TSV         Format = "tsv"
	Env         Format = "env"
	Shell       Format = "sh"
	TOML        Format = "toml"
	Properties  Format = "properties"
	Consul      Format = "consul"
	ConsulPlain Format = "consul-plain"
)

// The formats as the value of a flag.
const (
	WriteFormats = "json|jsonl|yaml|csv|tsv|env|sh"
	ReadFormats  = WriteFormats + "|toml|properties|consul|consul-plain"
)

// Writable reports whether Write writes the format.
func (f Format) Writable() bool { return codecs[f].write != nil }

// Nestable reports whether WriteNested writes the format.
func (f Format) Nestable() bool { return codecs[f].nest != nil }

// takesLastValue reports whether all usual readers of the format take the last value of a repeated key.
func (f Format) takesLastValue() bool { return f == Env || f == Shell || f == Properties }

// codec reads and writes a format. A function is nil if the format has no such use.
type codec struct {
	title       string
	read        func(s *source) error
	readObjects func(s *source) error // with Options.KeyField
	// refuse says why the format cannot hold a record, or returns "".
	refuse func(r backup.Record) string
	write  func(w io.Writer, records Records) error
	nest   func(root *branch) ([]byte, error)
}

var codecs = map[Format]codec{
	JSON:       {title: "JSON", read: readJSON, readObjects: readJSONObjects, refuse: refuseBinary, write: writeJSON, nest: nestJSON},
	JSONLines:  {title: "JSON Lines", read: readJSONLines, readObjects: readJSONObjects, refuse: refuseNothing, write: writeJSONLines},
	YAML:       {title: "YAML", read: readYAML, readObjects: readYAMLObjects, refuse: refuseNothing, write: writeYAML, nest: nestYAML},
	CSV:        {title: "CSV", read: readCSV, readObjects: readCSVObjects, refuse: refuseNothing, write: csvWriter(',')},
	TSV:        {title: "TSV", read: readCSV, readObjects: readCSVObjects, refuse: refuseNothing, write: csvWriter('\t')},
	Env:        {title: ".env", read: readEnv, refuse: refuseEnv, write: writeEnv},
	Shell:      {title: "a shell script", read: readEnv, refuse: refuseShell, write: writeShell},
	TOML:       {title: "TOML", read: readTOML},
	Properties: {title: ".properties", read: readProperties},
	Consul:     {title: "an export of Consul", read: readJSONLines},

	ConsulPlain: {title: "a dump of Consul", read: readJSONLines},
}

var extensions = map[string]Format{
	".json": JSON, ".jsonl": JSONLines, ".ndjson": JSONLines, ".yaml": YAML, ".yml": YAML, ".csv": CSV, ".tsv": TSV, ".tab": TSV,
	".env": Env, ".sh": Shell, ".toml": TOML, ".properties": Properties,
}

// FormatOf returns the format that the name of a file stands for, or "".
func FormatOf(name string) Format {
	name = strings.ToLower(filepath.Base(name))
	if format, ok := extensions[filepath.Ext(name)]; ok {
		return format
	}
	if strings.HasPrefix(name, ".env.") { // such as .env.local
		return Env
	}
	return ""
}

// Recognizes reports whether a file looks like one that Read reads, by its name or its first bytes. An altered
// backup does not.
func Recognizes(name string, head []byte) bool {
	text, err := textfile.Decode(head)
	if cmp.Or(err, textfile.Identify(head)) != nil || len(text) == 0 || bytes.Contains(text, []byte(`"kv_backup"`)) {
		return false
	}
	_, err = sniff(text, "")
	return err == nil || FormatOf(name) != ""
}

// How the first line of a file begins, if it is not a comment.
var (
	envLine  = words.Regexp(`^(export[ \t]+)?[\w./-]+[ \t]*=`)
	yamlLine = words.Regexp(`^(---|%YAML|\? |("([^"\\]|\\.)*"|'[^']*'|[\w./-]+):([ \t]|$)|!!binary )`)
	yamlItem = words.Regexp(`^-([ \t]|$)`)
)

// firstContent returns the first line that is neither blank nor a comment.
func firstContent(head []byte) []byte {
	for line := range bytes.Lines(head) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			return line
		}
	}
	return nil
}

// sniff tells the format of a file from its first bytes. keyField is that of Options.
func sniff(head []byte, keyField string) (Format, error) {
	first := firstContent(head)
	h, hasHeader := findHeader(head, keyField)
	isTable := hasHeader && h.sure
	switch {
	case isRecordLine(head):
		return JSONLines, nil
	case hasSection(head):
		return TOML, nil
	case bytes.HasPrefix(first, []byte("{")), bytes.HasPrefix(first, []byte("[")):
		return JSON, nil
	case isTable && yamlLine.Match(first):
		err := errors.New("the file may be CSV or YAML; name its format with -format")
		return "", askFor(err, "-format csv", "-format yaml")
	case envLine.Match(first) && !(hasHeader && separatorHint.Match(first)):
		return Env, nil
	case isTable:
		return CSV, nil
	case yamlLine.Match(first), yamlItem.Match(first):
		return YAML, nil
	case hasHeader, keyField != "":
		return CSV, nil
	}
	return "", errors.New("the file is not recognized as JSON, JSON Lines, YAML, TOML, .env, or CSV with the header key,value; " +
		"-format names its format, and -key-field NAME stores each row of a table as JSON")
}

// section matches the header of a table of TOML or a section of INI.
var section = words.Regexp(`^\[\[?[^\[\]{},]+\]\]?\s*([#;].*)?$`)

// hasSection reports whether a file begins with a section, or with assignments that one follows. A line within
// quotes of .env is none, nor is a list of JSON such as ["a"].
func hasSection(head []byte) bool {
	first := firstContent(head)
	if !envLine.Match(first) || separatorHint.Match(first) {
		return section.Match(first) && !json.Valid(first)
	}
	ignore := func(int, string, []byte) error { return nil }
	var other noAssignment
	trial := &source{in: bufio.NewReader(bytes.NewReader(head)), emit: ignore, note: func(string, ...any) {}}
	if err := readEnv(trial); !errors.As(err, &other) {
		return false
	}
	return slices.ContainsFunc(strings.Split(string(head), "\n")[other.line-1:], func(line string) bool {
		return section.MatchString(strings.TrimSpace(line))
	})
}
