//go:build unix

package words

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// readBack returns the arguments that a shell makes of the quoted texts.
func readBack(t *testing.T, shell string, texts []string) []string {
	t.Helper()
	line := `printf '%s\000'`
	for _, text := range texts {
		line += " " + ShellWord(text)
	}
	cmd := exec.Command(shell, "-c", line)
	cmd.Dir = t.TempDir()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s -c %q: %v", shell, line, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

// TestShellWord tries each byte alone, and at the beginning, in the middle and at the end of a word.
func TestShellWord(t *testing.T) {
	t.Parallel()
	texts := []string{"", "R&D.secret", "[::1]:8080", "{a,b}", "=ls", "~root", "$(echo a)", "größe", "a\u00a0\u202eb"}
	for b := 1; b < 256; b++ {
		c := string([]byte{byte(b)})
		texts = append(texts, c, c+"a"+c+"b"+c)
	}
	for _, shell := range []string{"sh", "bash", "zsh"} {
		if _, err := exec.LookPath(shell); err != nil && shell != "sh" {
			continue
		}
		if got := readBack(t, shell, texts); !slices.Equal(got, texts) {
			t.Errorf("%s reads\n%q, want\n%q", shell, got, texts)
		}
	}
	for _, plain := range []string{"data/node1", "localhost:8080,db-2:8080", "-log-level=debug", "größe"} {
		if got := ShellWord(plain); got != plain {
			t.Errorf("%s needs no quotes, but is %s", plain, got)
		}
	}
}

func FuzzShellWord(f *testing.F) {
	f.Add("it's \"a\"\n\x1b$x")
	f.Fuzz(func(t *testing.T, text string) {
		if len(text) > 200 || strings.Contains(text, "\x00") {
			return
		}
		if got := readBack(t, "sh", []string{text}); !slices.Equal(got, []string{text}) {
			t.Errorf("%q is quoted as %s, which sh reads as %q", text, ShellWord(text), got)
		}
	})
}
