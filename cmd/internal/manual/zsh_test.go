package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// shellFence begins a block for a shell. A block that names no language counts as one.
	shellFence   = regexp.MustCompile("^ *```((sh|bash|zsh|shell)( .*)?)?$")
	hereDocument = regexp.MustCompile(`[^<]<<-? *['"]?(\w+)`)
	// quotedOrMisread matches quoted text, which is harmless, or in its group a comment or a word that begins with =.
	quotedOrMisread = regexp.MustCompile(`(?m)\\.|'[^']*'|"(?:\\.|[^"])*"|(?:^|[\s;&|()])(#.*|=\S+)`)
)

// withoutHereDocuments returns shell commands without the text of their here documents.
func withoutHereDocuments(commands string) string {
	var kept strings.Builder
	delimiter := ""
	for line := range strings.Lines(commands) {
		switch delimiter {
		case "":
			kept.WriteString(line)
			if match := hereDocument.FindStringSubmatch(line); match != nil {
				delimiter = match[1]
			}
		case strings.TrimSpace(line):
			delimiter = ""
		}
	}
	return kept.String()
}

// misreadByZsh returns what the prompt of zsh would misread in the shell blocks of a Markdown text. There, # begins no
// comment, so the words after it become arguments. And zsh takes a word such as == for the path of a program.
func misreadByZsh(text string) (found []string) {
	for _, block := range codeBlock.FindAllString(text, -1) {
		fence, commands, _ := strings.Cut(block, "\n")
		isScript := strings.HasPrefix(commands, "#!")
		if isScript || !shellFence.MatchString(fence) {
			continue
		}
		for _, match := range quotedOrMisread.FindAllStringSubmatch(withoutHereDocuments(commands), -1) {
			if match[1] != "" {
				found = append(found, match[1])
			}
		}
	}
	return found
}

func TestZshReadsEachLineForAPrompt(t *testing.T) {
	t.Parallel()
	forEachMarkdownFile(t, os.DirFS(repository), func(file, text string) {
		for _, misread := range misreadByZsh(text) {
			t.Errorf("%s: zsh misreads %q. Move a comment into the text, and quote a word with =. "+
				"If the block is not for a shell, name its language", file, misread)
		}
	})
}

func TestWhatZshMisreadsIsFound(t *testing.T) {
	t.Parallel()
	for block, want := range map[string][]string{
		"```sh\na # your shell's profile\nb # it's next\n```": {"# your shell's profile", "# it's next"},
		"```sh node n1\n# alone\n```":                         {"# alone"},
		"  ```\n  a;#indented\n  ```":                         {"#indented"},
		"```bash\ncat <<'END' # 1\n# it's\nEND\nb # 2\n```":   {"# 1", "# 2"},
		"```zsh\ncat <<<word\nb # after\n```":                 {"# after"},
		"```\na ' # b' \"c\n # d\" \\# e#f $#\n```":           nil,
		"```sh\na == b '==' c=d = e\n```":                     {"=="},
		"```sh\n#!/bin/sh\n# a script\n```":                   nil,
		"```yaml\n# a file\n```\n# A heading\n```\na\n```":    nil,
	} {
		if got := misreadByZsh(block); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q in:\n%s", got, want, block)
		}
	}
}
