package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/windows"

	"kv/internal/words"
)

func TestAdviceCanBePastedIntoCmd(t *testing.T) {
	t.Parallel()
	me, address := newAccount(t).withKV(t), sharedCluster(t)
	for i, word := range []string{"R&D(1)", "it's", `C:\my data\`, `{"a": "b & c", "d": ""}`, `a\" > "b`} {
		key := fmt.Sprint("paste/", i)
		line := "kv put -timeout 1m -addr " + words.ShellWord(address) + " " + key + " " + words.ShellWord(word)
		finish(t, inShell(t, kvCommand(t, me), line)).expect(t, 0)
		if r := call(t, "", "get", key, "-raw", "-addr", address); r.out != word {
			t.Errorf("%s stores %s", line, r.out)
		}
	}
}

// kv reads a word as its advice quotes it, and as other programs do.
func FuzzDoubledQuotes(f *testing.F) {
	for _, word := range []string{"", `"`, `""`, `a "b" c`, `\"`, `a \\" b\`} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		if strings.Contains(word, "\x00") || !utf8.ValidString(word) {
			return
		}
		line := "kv " + words.ShellWord(word) + " " + windows.EscapeArg(word)
		args, err := windows.DecomposeCommandLine(escapeDoubledQuotes(line))
		if err != nil || !slices.Equal(args, []string{"kv", word, word}) {
			t.Errorf("%s is read as %q, %v", line, args, err)
		}
	})
}
