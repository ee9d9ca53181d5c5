package main

import (
	"flag"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/syntax"
)

// TestEveryFlagHasAnExample also checks that kv accepts each example.
func TestEveryFlagHasAnExample(t *testing.T) {
	t.Parallel()
	groups, common := documented()
	commands := append(groups.All(), common)
	for _, c := range commands {
		var words []string
		for _, example := range examplesOf(c) {
			words = append(words, strings.Fields(example)...)
		}
		for _, f := range flagsOf(c) {
			if !slices.Contains(words, "-"+f.Name) {
				t.Errorf("%s -%s has no example; add one to its MoreExamples", c.Name, f.Name)
			}
		}
		for _, example := range c.MoreExamples {
			var shared func(*flag.FlagSet)
			if c == common {
				shared = func(f *flag.FlagSet) { common.New(f) }
			}
			if err := parseExample(groups, example, shared); err != nil {
				t.Errorf("%s: %v", example, err)
			}
		}
	}
}

// parseExample parses a line up to its redirection.
func parseExample(table command.Table, line string, shared func(*flag.FlagSet)) error {
	line, _, _ = strings.Cut(line, " > ")
	line, _, _ = strings.Cut(line, " < ")
	statements, err := syntax.Parse(strings.TrimPrefix(line, "kv "))
	if err != nil {
		return err
	}
	for _, st := range statements {
		words := syntax.Texts(st.Words)
		c, n, err := table.Find(words)
		if err != nil {
			return err
		}
		if _, _, err := c.Parse(words[n:], shared); err != nil {
			return err
		}
	}
	return nil
}

// TestManPage: groff has no complaint, and shows each command and example as it is typed.
func TestManPage(t *testing.T) {
	t.Parallel()
	groff := exec.Command("groff", "-man", "-ww", "-Tascii", "-rLL=200n", "-P-cbou")
	if groff.Err != nil {
		t.Skip(groff.Err)
	}
	var warnings strings.Builder
	groff.Stdin, groff.Stderr = strings.NewReader(call(t, "", "man").out), &warnings
	page, err := groff.Output()
	if err != nil || warnings.Len() > 0 {
		t.Fatalf("%v: %s", err, &warnings)
	}
	groups, _ := documented()
	for _, c := range groups.All() {
		for _, want := range append(examplesOf(c), c.Help) {
			if want = strings.ReplaceAll(want, "…", "..."); !strings.Contains(string(page), want+"\n") {
				t.Errorf("the page lacks %q", want)
			}
		}
	}
}
