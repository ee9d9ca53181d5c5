//go:build desks

package desks

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"kv/internal/test/must"
)

// inReadme returns what the group of a pattern matches in the README, at each place.
func inReadme(t *testing.T, pattern string) (found []string) {
	t.Helper()
	readme, err := os.ReadFile("../../../README.md")
	must.NoError(t, err)
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(readme), -1) {
		found = append(found, match[1])
	}
	if len(found) == 0 {
		t.Fatalf("nothing in the README matches %s", pattern)
	}
	return found
}

// The commands of the README's first screen: the write survives the leader, and `why` knows the cause of the election.
func TestPlayground(t *testing.T) {
	commands := strings.Join(inReadme(t, `(?m)^playground n\d.*> (.*)$`), "; ")
	got := newDesk(t).run("playground", "-free-ports", "-heartbeat", heartbeat, "-timeout", "1m", "-c", commands)
	for _, want := range []string{"\nblue\n", "because n1, the leader of term 2, was killed"} {
		if !strings.Contains(got, want) {
			t.Errorf("the output of %q lacks %q:\n%s", commands, want, got)
		}
	}
}

// The README has one line for -run, which both sh and cmd.exe must understand.
func TestPlaygroundRunsATest(t *testing.T) {
	if *emulator != "" {
		t.Skip("a program in an emulator cannot start another kv")
	}
	line := inReadme(t, `(?m)^kv playground -run "(.*)"$`)[0]
	if got := newDesk(t).run("playground", "-timeout", "1m", "-run", line); !strings.HasSuffix(got, "\n1\n") {
		t.Errorf("%q does not end with the value 1:\n%s", line, got)
	}
}

func TestThreeProcesses(t *testing.T) {
	d := newDesk(t)
	n1 := d.startNode("n1", "-bootstrap")
	n2 := d.startNode("n2", "-join", n1.address())
	n3 := d.startNode("n3", "-join", n1.address())
	n1.expect(`health contains "3 of 3 voters"`)
	n1.run("put greeting hello; expect leader == n1")

	n1.kill()
	n2.expect("get greeting == hello")
	n3.run("put farewell bye")

	n1.start()
	n1.expect("get farewell == bye @all")
	n1.expect("diff succeeds")
}

// A backup and its restore keep the bytes that a system might take for text: line ends, and the Ctrl-Z that ends a
// text file on Windows. They also outlast a kill.
func TestBackup(t *testing.T) {
	const value = `"Zoë\x0d\n\x1a\xff"`
	d := newDesk(t)
	n1 := d.startNode("n1", "-bootstrap")
	n1.run("put odd " + value + "; put color red; backup keys.kv")
	n1.run("put color blue; backup keys.kv -force; backup -dir backups -keep 1")
	d.run("backup", "keys.kv", "-verify")

	n1.run("delete odd; put color green; put later 1; restore keys.kv -y")
	n1.kill()
	n1.start()
	n1.expect("list -count == 2")
	if got, want := n1.run("get color; get odd -raw"), "blue\nZoë\r\n\x1a\xff"; got != want {
		t.Errorf("the restored values are %q, want %q", got, want)
	}
}
