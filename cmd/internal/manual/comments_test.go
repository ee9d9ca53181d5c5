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
	// quotedOrComment matches quoted text, in which # is a plain character, or a comment, which is its group.
	quotedOrComment = regexp.MustCompile(`(?m)\\.|'[^']*'|"(?:\\.|[^"])*"|(?:^|[\s;&|()])(#.*)`)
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

// promptComments returns the comments in the blocks of a Markdown text that are for the prompt of a shell.
func promptComments(text string) (comments []string) {
	for _, block := range codeBlock.FindAllString(text, -1) {
		fence, commands, _ := strings.Cut(block, "\n")
		isScript := strings.HasPrefix(commands, "#!")
		if isScript || !shellFence.MatchString(fence) {
			continue
		}
		for _, match := range quotedOrComment.FindAllStringSubmatch(withoutHereDocuments(commands), -1) {
			if match[1] != "" {
				comments = append(comments, match[1])
			}
		}
	}
	return comments
}

// At the prompt of zsh, # begins no comment. The words become arguments, and an apostrophe opens a quote.
func TestNoLineForAPromptHasAComment(t *testing.T) {
	t.Parallel()
	forEachMarkdownFile(t, os.DirFS(repository), func(file, text string) {
		for _, comment := range promptComments(text) {
			t.Errorf("%s: move %q into the text, or name the block's language if it is not for a shell", file, comment)
		}
	})
}

func TestPromptCommentsAreFound(t *testing.T) {
	t.Parallel()
	for block, want := range map[string][]string{
		"```sh\na # your shell's profile\nb # it's next\n```": {"# your shell's profile", "# it's next"},
		"```sh node n1\n# alone\n```":                         {"# alone"},
		"  ```\n  a;#indented\n  ```":                         {"#indented"},
		"```bash\ncat <<'END' # 1\n# it's\nEND\nb # 2\n```":   {"# 1", "# 2"},
		"```zsh\ncat <<<word\nb # after\n```":                 {"# after"},
		"```\na ' # b' \"c\n # d\" \\# e#f $#\n```":           nil,
		"```sh\n#!/bin/sh\n# a script\n```":                   nil,
		"```yaml\n# a file\n```\n# A heading\n```\na\n```":    nil,
	} {
		if got := promptComments(block); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q in:\n%s", got, want, block)
		}
	}
}
