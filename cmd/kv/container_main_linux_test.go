package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// asProcessOne makes a command, with a parent if one is given, process 1 of a namespace with its own /proc.
func asProcessOne(t *testing.T, cmd *exec.Cmd, parent ...string) *exec.Cmd {
	t.Helper()
	unshare := []string{"unshare", "--pid", "--kill-child", "--mount-proc"}
	probe := exec.Command(unshare[0], append(unshare[1:], "true")...)
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("cannot make a namespace for processes: %v: %s", err, out)
	}
	cmd.Path, cmd.Args = probe.Path, append(append(unshare, parent...), cmd.Args...)
	return cmd
}

func TestNodeWarnsInContainer(t *testing.T) {
	t.Parallel()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash stands in for the init of a container")
	}
	dockerInit := filepath.Join(t.TempDir(), "docker-init")
	must(t, os.Symlink(bash, dockerInit))
	const runArguments = `"$0" "$@"; exit`
	const runOther = `"$0" node -bootstrap; exit` // not the command that the init was given
	metrics := newMember(t, "unused").address()
	for name, c := range map[string]struct {
		parent, flags []string
		warns         bool
	}{
		"process 1":       {warns: true},
		"under an init":   {parent: []string{dockerInit, "-c", runArguments}, warns: true},
		"in a shell":      {parent: []string{bash, "-c", runArguments}},
		"adopted":         {parent: []string{dockerInit, "-c", runOther}, flags: []string{"-cluster=other"}},
		"beyond loopback": {flags: []string{"-host", "0.0.0.0"}},
		"metrics":         {flags: []string{"-host", "0.0.0.0", "-metrics-addr", metrics}, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n1 := newMember(t, "n1")
			cmd := kvCommand(t, n1.environment(), append([]string{"node", "-bootstrap"}, c.flags...)...)
			log := filepath.Join(t.TempDir(), "log")
			file, err := os.Create(log)
			must(t, err)
			defer file.Close()
			cmd.Stdout, cmd.Stderr = new(process), file
			startCommand(t, asProcessOne(t, cmd, c.parent...))
			var text []byte
			waitFor(t, "the start", func() (bool, any) {
				text, _ = os.ReadFile(log)
				return strings.Contains(string(text), "msg=ready"), string(text)
			})
			if strings.Contains(string(text), servicesPage) != c.warns {
				t.Errorf("want a warning: %t. The log is:\n%s", c.warns, text)
			}
		})
	}
}

func TestPlaygroundWarnsInContainer(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	playground := func(args ...string) *exec.Cmd {
		return asProcessOne(t, kvCommand(t, nil, append([]string{"playground", "-nodes=1", "-free-ports"}, args...)...))
	}
	terminal := ptytest.Start(t, playground(), 200)
	terminal.Wait(`(?s)may work only inside this container.*` + servicesPage + `.*See it in a browser`)

	script := filepath.Join(t.TempDir(), "script.kv")
	must(t, os.WriteFile(script, []byte("web\n"), 0o600))
	for _, args := range [][]string{{"-c", "web"}, {"-f", script}, {"-run", "true"}} {
		r := finish(t, playground(args...))
		if r.expect(t, 0); strings.Contains(r.out+r.err, "container") {
			t.Errorf("%s: %s%s", args[0], r.out, r.err)
		}
	}
	serving := startCommand(t, playground("-serve"))
	serving.waitWritten(t, "KV_PLAYGROUND")
	if strings.Contains(serving.text(), "container") {
		t.Errorf("-serve: %s", serving.text())
	}
}

func TestShellWarnsOfItsPageInContainer(t *testing.T) {
	t.Parallel()
	for line, warns := range map[string]bool{"web": true, "echo a": false} {
		cmd := asProcessOne(t, kvCommand(t, nil, "repl", sharedCluster(t)))
		cmd.Stdin = strings.NewReader(line + "\n")
		r := finish(t, cmd)
		if r.expect(t, 0); strings.Contains(r.err, servicesPage) != warns {
			t.Errorf("%s: want a warning: %t. Standard error is %q", line, warns, r.err)
		}
	}
}
