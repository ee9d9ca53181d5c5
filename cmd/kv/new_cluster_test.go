//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

func TestAdvisedInitWorks(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "kv.secret")
	must(t, os.WriteFile(secret, []byte(call(t, "", "secret").out), 0o400))
	for name, c := range map[string]struct{ node, get []string }{
		"open":               {},
		"without the secret": {node: []string{"-secret", secret}},
		"with the secret":    {node: []string{"-secret", secret}, get: []string{"-secret", secret}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, home := newMember(t, "n1"), []string{"XDG_CONFIG_HOME=" + t.TempDir()}
			m.start(t, m.environment(), append(c.node, "-peers", m.address())...)
			m.waitWritten(t, "and run: kv init")
			if c.node != nil {
				kv(t, home, "init", m.address()).expect(t, 1, "Add -secret FILE")
			}
			refused := kv(t, home, append([]string{"get", "a", "-addr", m.address()}, c.get...)...).err
			advised := regexp.MustCompile("[Rr]un `kv (init.*?)`").FindStringSubmatch(refused)
			if advised == nil {
				t.Fatalf("no advice in %q", refused)
			}
			args := strings.Fields(strings.Replace(advised[1], "FILE", secret, 1))
			kv(t, home, args...).expect(t, 0, "created cluster")
		})
	}
}

func TestUndoOfRestoreIntoNewCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "keys.kv")
	call(t, "", "repl", sharedCluster(t), "-c", "put undone/a 1; backup "+file+" undone/").expect(t, 0)
	m := newMember(t, "n1")
	m.start(t, m.environment(), "-bootstrap")
	m.ready(t)
	x, run, wait := bashWithKV(t, m.address())
	run("kv restore -y " + file)
	wait(0)
	// The revision before the restore is compacted. And a pasted delete could reach another cluster without a question.
	if screen := x.Screen(); strings.Contains(screen, "To undo") || !strings.Contains(screen, "had no keys before") {
		t.Errorf("the screen must say that there were no keys, and advise no undo:\n%s", screen)
	}
}
