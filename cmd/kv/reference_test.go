package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/print"
)

var rewrite = flag.Bool("rewrite", false, "write docs/commands.md from the command table")

const referenceHead = `# Commands

<!-- Generated from the command table by: go test ./cmd/kv -run TestReference -rewrite -->

Each command works at the prompt, in a script, and as arguments of ` + "`kv`" + `, as in ` + "`kv put a 1`" + `. The programs are for
the command line only, and the commands of a playground need ` + "`kv playground`" + `. ` + "`help COMMAND`" + ` prints the same text.
[shell.md](shell.md) describes quoting, formats and exit codes.

`

// reference returns the text of docs/commands.md.
func reference() string {
	session := streams{out: io.Discard, err: io.Discard}.session("help")
	defer session.Close()
	var index, pages strings.Builder
	for _, g := range session.Table() {
		commands := slices.DeleteFunc(slices.Clone(g.Commands), func(c *command.Command) bool { return c.Hidden })
		if len(commands) == 0 {
			continue
		}
		fmt.Fprintf(&pages, "\n## Group: %s\n", g.Title)
		var links []string
		for _, c := range commands {
			shown := *c
			shown.Example = cmp.Or(c.Example, c.Name)
			fmt.Fprintf(&pages, "\n### %s\n\n```text\n%s\n```\n", c.Name, print.Prose(shown.Manual()).Draw(120))
			links = append(links, fmt.Sprintf("[%s](#%s)", c.Name, anchor(c.Name)))
		}
		fmt.Fprintf(&index, "| %s | %s |\n", g.Title, strings.Join(links, ", "))
	}
	common := command.Command{Name: "COMMAND", Help: "Every command takes -o. As arguments of kv, the commands of the shell also take the other flags.",
		New: func(f *flag.FlagSet) command.Run {
			f.String("o", "", "print the answer as `"+print.AllFormats()+"`")
			session.Global(f)
			return nil
		}}
	return fmt.Sprintf("%s| group | commands |\n|---|---|\n%s\n## Common flags\n\n```text\n%s\n```\n%s",
		referenceHead, &index, print.Prose(common.Manual()).Draw(120), &pages)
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
