package main

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
)

// sampleValues has at least two valid values for each flag.
var sampleValues = strings.Fields(`1 2 10ms 20ms 1s 2s true false json csv auto never debug info text key value
	:7001 :7002 put=1 get=1 kill cut 1Mbit/s 2Mbit/s 64KiB 128KiB env yaml windows-1252 utf-8 1.5 2.5 100 200 3 4 step
	skip include`)

// TestNoFlagIsIgnored gives each flag of each command an empty value, and two different values.
func TestNoFlagIsIgnored(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	mayBeEmpty := []string{
		"node -audit-keys", "node -extra-hosts", "node -host", "node -token",
		"user add -read", "user add -write", "user set -read", "user set -write",
	}
	mayRepeat := []string{
		"playground -c", "repl -c", "user add -read", "user add -write", "user set -read", "user set -write",
	}
	groups, common := documented()
	session, _ := streams{out: io.Discard, err: io.Discard}.newSession("help")
	defer session.Close()
	commands := []*command.Command{common}
	for _, g := range session.Table() { // with the hidden commands
		commands = append(commands, g.Commands...)
	}
	if len(commands) < len(groups.All()) {
		t.Fatalf("only %d commands", len(commands))
	}
	for _, c := range commands {
		var flags *flag.FlagSet
		_, _, _ = c.Parse(nil, func(f *flag.FlagSet) { flags = f })
		refusal := func(words ...string) string {
			_, _, err := c.Parse(words, nil)
			if err == nil {
				return ""
			}
			return err.Error()
		}
		flags.VisitAll(func(f *flag.Flag) {
			if f.Name == "" { // the - of `put KEY -`
				return
			}
			name, with := c.Name+" -"+f.Name, "-"+f.Name+"="
			if got := refusal(with); strings.Contains(got, "is empty") == slices.Contains(mayBeEmpty, name) {
				t.Errorf("%s with an empty value: %q", name, got)
			}
			valid := slices.DeleteFunc(slices.Clone(sampleValues), func(value string) bool {
				return strings.Contains(refusal(with+value), "invalid value")
			})
			if len(valid) < 2 {
				t.Fatalf("%s: add valid values to sampleValues", name)
			}
			a, b := valid[0], valid[len(valid)-1]
			repeats := c.Name == "node" || slices.Contains([]string{"addr", "o", "timeout"}, f.Name) ||
				slices.Contains(mayRepeat, name)
			if got := refusal(with+a, with+b); strings.Contains(got, "is given twice") == repeats {
				t.Errorf("%s with %s and %s: %q", name, a, b, got)
			}
			if got := refusal(with+a, with+a); got != refusal(with+a) {
				t.Errorf("%s with the same value twice: %q", name, got)
			}
		})
	}
}

// TestFlagsReplaceThoseOfScript: the first line of a script has defaults, also if the script runs as a program.
func TestFlagsReplaceThoseOfScript(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "five.kv")
	must(t, os.WriteFile(file, []byte("#!/usr/bin/env -S kv playground -nodes 5 -k -f\n"), 0o600))
	for given, want := range map[string]string{
		"-f FILE":                      "-nodes 5 -k -f FILE",
		"-nodes 3 -f FILE":             "-k -nodes 3 -f FILE",
		"-nodes 5 -k -f FILE":          "-nodes 5 -k -f FILE",
		"-nodes 5 -k -f FILE -nodes=3": "-k -f FILE -nodes=3",
	} {
		args := strings.Fields("playground " + given)
		args[slices.Index(args, "FILE")] = file
		got := strings.ReplaceAll(strings.Join(withScriptFlags(args)[1:], " "), file, "FILE")
		if got != want {
			t.Errorf("%s: %s, want %s", given, got, want)
		}
	}
}
