package line

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"unicode/utf8"

	"kv/internal/safefile"
	"kv/internal/words"
	"kv/repl/job"
)

// beginsJSON matches a JSON object or array, also a broken one, but neither a template nor a section of an INI file.
var beginsJSON = words.Regexp(`^\s*(\{\s*["}\n]|\[[\s[]*([]"{\n\d-]|(true|false|null)\b))`)

// extension matches that of a file name.
var extension = words.Regexp(`\.[A-Za-z][A-Za-z0-9]{0,15}$`)

// Edit opens text in the editor that $VISUAL or $EDITOR names, or in vi (Notepad on Windows), and returns the
// edited text. If the editor fails after it has saved another text, Edit returns both that text and the error: vi
// ends with exit code 1 after a failed search. Call Edit between two calls of Read.
func (e *Editor) Edit(name string, text []byte) ([]byte, error) {
	dir, err := safefile.TempDir("kv-edit-") // removed with all that the editor leaves in it
	if err != nil {
		return nil, fmt.Errorf("create temporary directory: %w", err)
	}
	defer dir.Remove()
	file := filepath.Join(dir.Path, fileName(name, text))
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, fmt.Errorf("write temporary file: %w", err)
	}
	command := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), job.DefaultEditor)
	editor := job.Editor(command, file, dir.Lock)
	editor.Stdin, editor.Stdout, editor.Stderr = e.cfg.In, e.cfg.Out, e.cfg.Out
	failed := editor.Run()
	_ = e.restore() // an editor that was killed leaves its own settings
	saved, err := safefile.ReadFile(file)
	edited := withoutAdditions(saved, text)
	switch {
	case failed != nil && (err != nil || bytes.Equal(edited, text)):
		return nil, fmt.Errorf("editor %s: %w; set $EDITOR to use another one", command, failed)
	case failed != nil:
		return edited, fmt.Errorf("editor %s: %w", command, failed)
	case err != nil:
		return nil, fmt.Errorf("read edited file: %w", err)
	}
	return edited, nil
}

// fileName returns the name from which an editor chooses its mode. It has the extension of name, or else .json for
// JSON. Binary data gets none, because an editor would unpack a .gz file, and pack it differently.
func fileName(name string, text []byte) string {
	switch own := extension.FindString(name); {
	case own != "" && utf8.Valid(text):
		return "value" + own
	case beginsJSON.Match(text):
		return "value.json"
	}
	return "value"
}

// withoutAdditions removes what editors add by themselves, unless the original had it: a byte order mark, and the end
// of the last line.
func withoutAdditions(saved, original []byte) []byte {
	const mark = "\ufeff"
	if !bytes.HasPrefix(original, []byte(mark)) {
		saved = bytes.TrimPrefix(saved, []byte(mark))
	}
	if bytes.HasSuffix(original, []byte("\n")) {
		return saved
	}
	saved, cut := bytes.CutSuffix(saved, []byte("\n"))
	if cut && !bytes.HasSuffix(original, []byte("\r")) {
		saved = bytes.TrimSuffix(saved, []byte("\r"))
	}
	return saved
}

// editLine returns a line as $EDITOR has saved it. The line runs only after Enter, so a failure is just reported.
func (e *Editor) editLine(text string) string {
	edited, err := e.Edit("", []byte(text))
	if err != nil {
		e.Above(err.Error())
	}
	if err != nil && edited == nil {
		return text
	}
	return clean(string(edited))
}
