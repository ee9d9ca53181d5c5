package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLineReachesCmdAsItIs(t *testing.T) {
	t.Parallel()
	out, err := ShellCommand(`echo "a  b" c\d&& echo e`).Output()
	if want := "\"a  b\" c\\d\r\ne\r\n"; err != nil || string(out) != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
	if err := ShellCommand("echo a\necho b").Run(); err == nil {
		t.Error("the second line was dropped without an error")
	}
}

func TestEditorInAFolderWithASpace(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "Program Files")
	editor, file := filepath.Join(dir, "Edit.cmd"), filepath.Join(dir, "a value")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(editor, []byte("@echo %*\r\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, program := range []string{editor, `"` + editor + `"`, "'" + filepath.ToSlash(editor) + "'"} {
		for _, flags := range []string{"", " --wait"} {
			out, err := Editor(program+flags, file, nil).Output()
			want := strings.TrimSpace(flags + ` "` + file + `"`)
			if err != nil || strings.TrimSpace(string(out)) != want {
				t.Errorf("%s: the editor got %q, %v; want %q", program+flags, out, err, want)
			}
		}
	}
}

func TestWasInterrupted(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{"exit -1073741510": true, "no-such-pager": false, "exit 9009": false} {
		cmd := ShellCommand(line)
		if err := cmd.Run(); err == nil || WasInterrupted(cmd.ProcessState.ExitCode()) != want {
			t.Errorf("%s: %v; want it to count as interrupted: %t", line, err, want)
		}
	}
}
