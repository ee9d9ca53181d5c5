//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"kv/repl/shelltest/ptytest"
	"kv/repl/syntax"
)

// This file lets a keyboard type at kv's own prompt.

// startPrompt starts `kv repl` in place of another shell.
func (k *keyboard) startPrompt() {
	k.t.Helper()
	k.Terminal = ptytest.Start(k.t, k.command(k.program, "repl"), 200)
	k.clearPrompt()
}

// clearPrompt waits for an empty line, and clears the screen above it.
func (k *keyboard) clearPrompt() {
	k.t.Helper()
	k.Until("prompt", func(screen string) bool { return strings.HasSuffix(screen, "1/1>") })
	k.Press(clearScreen)
	k.Until("empty screen", func(screen string) bool { return !strings.Contains(screen, "\n") })
}

// enterAtPrompt turns the line into the arguments of `echo`, so that the line has no effect, and enters it. It returns
// the words that kv has read, from kv's history. typed describes the line.
func (k *keyboard) enterAtPrompt(typed string) []string {
	k.t.Helper()
	k.entered++
	mark := fmt.Sprintf("echo -- %d ", k.entered)
	k.Press(home + mark + "\r")
	var line string
	k.Until("end of "+typed, func(string) bool {
		history, _ := os.ReadFile(filepath.Join(k.home, ".local/state/kv/history")) // the first line creates it
		_, line, _ = strings.Cut(string(history), mark)
		return strings.HasSuffix(line, "\n")
	})
	k.Wait(fmt.Sprintf(`^%d\b`, k.entered)) // the answer of echo
	k.clearPrompt()
	statements, err := syntax.Parse(line)
	if err != nil || len(statements) != 1 {
		k.t.Fatalf("%s gives %q: %v", typed, line, err)
	}
	return syntax.Texts(statements[0].Words)
}

// tabAtPrompt presses keys that end with Tab, and waits until a text appears. The prompt would take a Tab for a part
// of a paste if other keys followed at once.
func (k *keyboard) tabAtPrompt(keys, text string) {
	k.t.Helper()
	k.Press(keys)
	k.Until(text, func(screen string) bool {
		_, line, _ := strings.Cut(screen, "1/1>")
		return strings.Contains(line, text)
	})
}
