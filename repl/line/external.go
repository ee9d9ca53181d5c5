package line

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"kv/proto/owner"
)

// beginsJSON matches a JSON object or array, also a broken one, but neither a template nor a section of an INI file.
var beginsJSON = regexp.MustCompile(`^\s*(\{\s*["}\n]|\[[\s[]*([]"{\n\d-]|(true|false|null)\b))`)

// Edit opens text in the editor that $VISUAL or $EDITOR names, or in vi, and returns the edited text. It
// removes the newline that editors add at the end. The file of JSON ends in .json. Call Edit between two calls of Read.
func (e *Editor) Edit(text []byte) ([]byte, error) {
	dir, err := owner.TempDir("kv-edit-") // removed with all that the editor leaves in it
	if err != nil {
		return nil, fmt.Errorf("create temporary directory: %w", err)
	}
	defer dir.Remove()
	file := filepath.Join(dir.Path, "value")
	if beginsJSON.Match(text) {
		file += ".json"
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, fmt.Errorf("write temporary file: %w", err)
	}
	command := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi")
	if err := e.runEditor(command, file, dir.Lock); err != nil {
		return nil, fmt.Errorf("editor %s: %w; set $EDITOR to use another one", command, err)
	}
	edited, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read edited file: %w", err)
	}
	if !strings.HasSuffix(string(text), "\n") {
		edited = []byte(strings.TrimSuffix(string(edited), "\n"))
	}
	return edited, nil
}

// runEditor gives the editor the lock of its directory, if there is one, because the editor may outlive this process.
func (e *Editor) runEditor(command, file string, lock *os.File) error {
	// sh must survive the signals of keys that are meant for the editor.
	cmd := exec.Command("sh", "-c", "trap : INT QUIT; "+command+` "$@"`, command, file)
	if runtime.GOOS == "windows" {
		words := append(strings.Fields(command), file)
		cmd = exec.Command(words[0], words[1:]...)
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = e.cfg.In, e.cfg.Out, e.cfg.Out
	if lock != nil {
		cmd.ExtraFiles = []*os.File{lock}
	}
	return cmd.Run()
}

// editLine returns a line as it was edited in $EDITOR. If that fails, the line stays as it is.
func (e *Editor) editLine(text string) string {
	edited, err := e.Edit([]byte(text))
	if err != nil {
		e.Above(err.Error())
		return text
	}
	return clean(string(edited))
}
