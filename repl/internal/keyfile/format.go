package keyfile

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"kv/client/backup"
	"kv/proto/textfile"
)

// Format is a kind of file.
type Format string

// The formats. CSV and TSV differ only in what is written.
const (
	JSON      Format = "json"
	JSONLines Format = "jsonl"
	YAML      Format = "yaml"
	CSV       Format = "csv"
	TSV       Format = "tsv"
	Env       Format = "env"
)

// Formats lists the formats as the value of a flag.
const Formats = "json|jsonl|yaml|csv|tsv|env"

// codec reads and writes a format.
type codec struct {
	title string
	read  func(s *source) error
	// refuse says why the format cannot hold a record, or returns "".
	refuse func(r backup.Record) string
	write  func(w io.Writer, records Records) error
}

var codecs = map[Format]codec{
	JSON:      {"JSON", readJSON, refuseBinary, writeJSON},
	JSONLines: {"JSON Lines", readJSONLines, refuseNothing, writeJSONLines},
	YAML:      {"YAML", readYAML, refuseNothing, writeYAML},
	CSV:       {"CSV", readCSV, refuseNothing, csvWriter(',')},
	TSV:       {"TSV", readCSV, refuseNothing, csvWriter('\t')},
	Env:       {".env", readEnv, refuseEnv, writeEnv},
}

var extensions = map[string]Format{
	".json": JSON, ".jsonl": JSONLines, ".ndjson": JSONLines, ".yaml": YAML, ".yml": YAML, ".csv": CSV, ".tsv": TSV, ".tab": TSV, ".env": Env,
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
	if err != nil || len(text) == 0 || bytes.Contains(text, []byte(`"kv_backup"`)) {
		return false
	}
	_, err = sniff(text)
	return err == nil || FormatOf(name) != ""
}

// How the first line of a file begins, if it is not a comment.
var (
	envLine  = regexp.MustCompile(`^(export[ \t]+)?[\w./-]+[ \t]*=`)
	yamlLine = regexp.MustCompile(`^(---|%YAML|\? |("([^"\\]|\\.)*"|'[^']*'|[\w./-]+):([ \t]|$)|!!binary )`)
)

// sniff tells the format of a file from its first bytes.
func sniff(head []byte) (Format, error) {
	var first []byte
	for line := range bytes.Lines(head) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			first = line
			break
		}
	}
	_, isTable := findHeader(head)
	switch {
	case isRecordLine(head):
		return JSONLines, nil
	case bytes.HasPrefix(first, []byte("{")), bytes.HasPrefix(first, []byte("[")):
		return JSON, nil
	case isTable && yamlLine.Match(first):
		return "", errors.New("the file may be CSV or YAML; name its format with -format")
	case envLine.Match(first) && !(isTable && separatorHint.Match(first)):
		return Env, nil
	case isTable:
		return CSV, nil
	case yamlLine.Match(first):
		return YAML, nil
	}
	return "", errors.New("the file is not recognized as JSON, JSON Lines, YAML, .env, or CSV with the header key,value; -format names its format")
}
