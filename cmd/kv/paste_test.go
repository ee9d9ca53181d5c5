//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// awkward is a word that kv's own shell needs no quotes for, but sh does.
const awkward = "R&D(1)"

// expectPasted fails the test unless a text advises a command that matches a pattern, and sh passes a word of that
// command to kv as it is. The first group of the pattern is the command without `kv`.
func expectPasted(t *testing.T, text, pattern, word string) {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		t.Errorf("%s does not match:\n%s", pattern, text)
		return
	}
	sh := exec.Command("sh", "-c", `printf '%s\n' `+match[1])
	sh.Dir = t.TempDir()
	out, err := sh.CombinedOutput()
	if err != nil || !slices.Contains(strings.Split(string(out), "\n"), word) {
		t.Errorf("sh reads %s as %q, without %q; %v", match[1], out, word, err)
	}
}

func TestAdviceCanBePasted(t *testing.T) {
	t.Parallel()
	addr, key := "-addr="+sharedCluster(t), "paste/"+awkward+"/"
	const ownLine, quoted = `\n  kv (.*)`, "write `(?:kv )?([^`]*)`"
	for _, c := range []struct {
		args          []string
		pattern, word string
	}{
		{[]string{"-bootstrap", "-data-dir", awkward}, ownLine, awkward},
		{[]string{"playground", awkward + ".kv"}, ownLine, awkward + ".kv"},
		{[]string{"playground", "echo", "it's $HOME"}, ownLine, `echo 'it'\''s $HOME'`},
		{[]string{"repl", awkward + ".kv"}, quoted, awkward + ".kv"},
		{[]string{"put", addr, key, "it's", "`a`"}, ownLine, key},
		{[]string{"list", addr, key + "*"}, ownLine, key},
	} {
		r := call(t, "", c.args...)
		expectPasted(t, r.out+r.err, c.pattern, c.word)
	}
}

func TestAdviceOfNodeCanBePasted(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	secret := filepath.Join(t.TempDir(), awkward)
	must(t, os.WriteFile(secret, []byte(call(t, "", "secret").out), 0o600))
	n1.start(t, nil, append([]string{"-peers", n1.address(), "-secret", secret}, n1.flags()...)...)
	n1.waitWritten(t, "and run: kv init")
	expectPasted(t, n1.text(), `and run: kv (.*)`, secret)
	expectPasted(t, recovered{DataDir: awkward}.Text(), `\n  kv (.*)`, awkward)
}
