package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// onPage returns the first text in a page of the manual that matches a pattern.
func onPage(t *testing.T, page, pattern string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	found := regexp.MustCompile("(?m)" + pattern).Find(text)
	if found == nil {
		t.Fatalf("nothing in %s matches %s", page, pattern)
	}
	return string(found)
}

// The cluster of the first day loses n2 and n3, and its operator follows the page on recovery. Only the ports differ
// from the manual.
func TestNightlyBackupAfterARecovery(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	firstDay := func(pattern string) string { return onPage(t, "operate/operations.md", pattern) }
	recovery := func(pattern string) string { return onPage(t, "operate/recovery.md", pattern) }
	var ports []string
	for _, port := range []string{"8080", "8081", "8082", "9090", "9091", "9092"} {
		ports = append(ports, port, fmt.Sprint(freePort(t)))
	}
	operator, dir := newAccount(t), t.TempDir()
	command := func(line string) *exec.Cmd {
		cmd := kvCommand(t, operator, strings.Fields(strings.NewReplacer(ports...).Replace(line))[1:]...)
		cmd.Dir = dir
		return cmd
	}
	run := func(line string, texts ...string) {
		t.Helper()
		finish(t, command(line)).expect(t, 0, texts...)
	}
	usualStart := func(name string) string { return firstDay(`^kv node .* -node-id ` + name + ` .*`) }
	awaitVoters := func() {
		t.Helper()
		waitFor(t, "three voters", func() (bool, any) {
			health := finish(t, command("kv health"))
			return strings.Contains(health.out, "3 of 3 voters"), health
		})
	}

	must(t, os.WriteFile(filepath.Join(dir, "kv.secret"), []byte(call(t, "", "secret").out), 0o600))
	nodes := []*process{
		startCommand(t, command(usualStart("n1")+" -kv-port 8080 -raft-port 9090")),
		startCommand(t, command(usualStart("n2"))),
		startCommand(t, command(usualStart("n3"))),
	}
	run(firstDay(`^kv init .*`))
	awaitVoters()
	run("kv put color blue " + patiently)
	run("kv expect get color -all == blue within 1m")
	nightlyBackup := firstDay(`^kv backup -dir .*`) + " -o table " + patiently
	run(nightlyBackup, "1 key")

	for _, n := range nodes {
		n.kill(t)
	}
	for _, lost := range []string{"n2", "n3"} {
		must(t, os.RemoveAll(filepath.Join(dir, "data", lost)))
	}
	run(recovery(`^kv recover .* -dry-run$`))
	run(recovery(`^kv recover .* -y$`))
	restart := recovery(`^kv node -data-dir .*`)
	for _, flag := range regexp.MustCompile(`-\w+`).FindAllString(recovery(`If it had [^.]* again`), -1) {
		restart += regexp.MustCompile(" " + flag + ` \S+`).FindString(usualStart("n1"))
	}
	for _, line := range []string{restart, usualStart("n2"), usualStart("n3")} {
		startCommand(t, command(line))
	}
	awaitVoters()
	run(nightlyBackup, "1 key")
}
