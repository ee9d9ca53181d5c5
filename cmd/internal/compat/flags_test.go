//go:build slow

package compat

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	commandName = regexp.MustCompile(`^[a-z-]+( [a-z-]+\b)?`)
	flagLine    = regexp.MustCompile(`(?m)^    (-[a-z][a-z0-9-]*)(?: (\S+))?  `)
)

// commandsOf returns the names of the commands in the help of a program and of its playground.
func commandsOf(p place, program string) (names []string) {
	for _, help := range []string{"help", "playground -nodes 1 -free-ports -c help"} {
		var commands []struct{ Usage string }
		if !p.decode(program, help, &commands) || len(commands) == 0 {
			p.t.Fatalf("cannot read the commands from: %s", help)
		}
		for _, c := range commands {
			names = append(names, commandName.FindString(c.Usage))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// flagsOf returns each flag in the help of a command with a value that it may have, or with each of its choices.
func flagsOf(help string) (flags []string) {
	for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
		switch flag, placeholder := m[1], m[2]; {
		case placeholder == "":
			flags = append(flags, flag)
		case strings.Contains(placeholder, "|"):
			for choice := range strings.SplitSeq(placeholder, "|") {
				flags = append(flags, flag+"="+choice)
			}
		default:
			flags = append(flags, flag+"="+cmp.Or(values[flag], values[placeholder], "1"))
		}
	}
	return flags
}

// values are for the flags that do not accept 1, by their name or their placeholder.
var values = map[string]string{
	"TIME": "1s", "KINDS": "put", "MIX": "put", "FIELD": "key", "LIST": "kill", "[HOST]:PORT": ":1", "BANDWIDTH": "2Mbit/s",
	"-delay": "1ms", "-encoding": "macintosh", "-max-cluster-version": "2", "FORMAT": "json",
	"-expiring": "skip",
}

// Each command and flag in the help of the release is accepted. It need not be in the help any more: a line that
// ends with -h succeeds only if all before it is valid.
func TestCommandsAndFlags(t *testing.T) {
	release, current := programs(t)
	p, count, broken := newPlace(t), 0, facts{}
	for _, command := range commandsOf(p, release) {
		flags := flagsOf(p.output(release, command+" -h"))
		if command == "get" { // the help leaves out the flags that all single commands have
			flags = append(flags, "-addr=localhost:1", "-credentials=file", "-timeout=1s", "-o=json", "-o=plain", "-o=table")
		}
		if count += len(flags); p.run(current, command+" "+strings.Join(flags, " ")+" -h").code == 0 {
			continue
		}
		name := strings.ReplaceAll(command, " ", ".")
		if p.run(current, command+" -h").code != 0 {
			broken["`kv "+command+"` is a command"] = "command:" + name
			continue
		}
		for _, flag := range flags {
			line := command + " " + flag
			if p.run(current, line+" -h").code != 0 {
				p.output(release, line+" -h") // fails if values lacks a placeholder
				flag, _, _ = strings.Cut(flag[1:], "=")
				broken["`kv "+line+"` is accepted"] = "flag:" + name + "." + flag
			}
		}
	}
	expectListed(t, flagKinds, broken)
	if count < 100 {
		t.Errorf("only %d flags were found in the help of the release", count)
	}
}
