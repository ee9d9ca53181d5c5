package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/print"
)

var rewrite = flag.Bool("rewrite", false, "write docs/commands.md from the command table")

const referenceHead = `# Commands

<!-- Generated from the command table by: go test ./cmd/kv -run TestReference -rewrite -->

Each command works at the prompt, in a script, and as arguments of ` + "`kv`" + `, as in ` + "`kv put a 1`" + `. The programs are for
the command line only, except for ` + "`context`" + `, which also works at the prompt of ` + "`kv repl`" + `.
The commands of a playground need ` + "`kv playground`" + `.
` + "`help COMMAND`" + ` prints the same text with the first example.
[Scripts](use/scripts.md) describes quoting, formats and exit codes.

`

// reference returns the text of docs/commands.md.
func reference() string {
	groups, common := documented()
	var index, pages strings.Builder
	for _, g := range groups {
		fmt.Fprintf(&pages, "\n## Group: %s\n", g.Title)
		var links []string
		for _, c := range g.Commands {
			fmt.Fprintf(&pages, "\n### %s\n\n%s", c.Name, referenceBlock(c))
			links = append(links, fmt.Sprintf("[%s](#%s)", c.Name, strings.ReplaceAll(c.Name, " ", "-")))
		}
		fmt.Fprintf(&index, "| %s | %s |\n", g.Title, strings.Join(links, ", "))
	}
	return fmt.Sprintf("%s| group | commands |\n|---|---|\n%s\n## Common flags\n\n%s%s", referenceHead, &index, referenceBlock(common), &pages)
}

// referenceBlock returns the help of a command with all its examples.
func referenceBlock(c *command.Command) string {
	shown := *c
	shown.Example = strings.Join(examplesOf(c), "\n         ")
	return fmt.Sprintf("```text\n%s\n```\n", print.Prose(shown.Manual()).Draw(120))
}

func TestReference(t *testing.T) {
	t.Parallel()
	const file = "../../docs/commands.md"
	want := reference()
	if *rewrite {
		must(t, os.WriteFile(file, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s differs from the command table (%v); run: go test ./cmd/kv -run TestReference -rewrite", file, err)
	}
}
