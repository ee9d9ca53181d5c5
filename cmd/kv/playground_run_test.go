//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// expectEmpty waits until a directory is empty.
func expectEmpty(t *testing.T, dir string) {
	t.Helper()
	waitFor(t, "the temporary files to go", func() (bool, any) {
		entries, err := os.ReadDir(dir)
		return err == nil && len(entries) == 0, entries
	})
}

func TestRunReportsAFailure(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	cmd := kvCommand(t, []string{"TMPDIR=" + tmp, "KV_PLAYGROUND=stale", "KV_CREDENTIALS=/none"}, "playground", "-seed", "7", "-run", `
		read word
		kv -timeout 30s get -stale missing; echo "get: $?"
		kv isolate n3 -timeout 30s; kv faults -o json; kv kill n9; echo "kill: $?"
		kv kill all; echo "$word $ETCD_ENDPOINTS"; exit 42`)
	cmd.Stdin = strings.NewReader("input\n")
	r := finish(t, cmd)
	r.expect(t, 42, "get: 3", `"kind":"isolate"`, "kill: 3", "input http://127.0.0.1:", "exit code 42", "  isolate n3\n", "  kill n2\n", "Timeline:", "-seed 7")
	if !strings.Contains(r.err, `"n9" does not exist`) || strings.Contains(r.out, "Faults") {
		t.Errorf("errors and the report belong on standard error; output:\n%s", r.out)
	}
	expectEmpty(t, tmp)
}

// The damage of a lie reaches another process through the events of the nodes.
func TestRunAcceptsLies(t *testing.T) {
	t.Parallel()
	cmd := kvCommand(t, nil, "playground", "-run", `
		kv kill n3 && kv lie n2 disk && kv -timeout 30s put city Lima && kv kill n1 n2 && kv start n2 n3
		kv -timeout 30s get city; echo "get: $?"; kv why election`)
	finish(t, cmd).expect(t, 0, "get: 3", "with an incomplete log", "That happened after `lie n2 disk`")
}

// The child holds the output open, so the test waits for its end.
func TestRunLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for sig, code := range map[syscall.Signal]int{syscall.SIGTERM: 143, syscall.SIGKILL: -1} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			tmp := t.TempDir()
			p := startCommand(t, kvCommand(t, []string{"TMPDIR=" + tmp}, "playground", "-nodes", "1", "-run", "sleep 300 & echo began; wait"))
			waitFor(t, "the program", func() (bool, any) { return strings.Contains(p.text(), "began"), p.text() })
			p.signal(t, sig)
			waitFor(t, "the end of all processes", func() (bool, any) {
				select {
				case <-p.exited:
					return true, nil
				default:
					return false, p.text()
				}
			})
			if got := p.cmd.ProcessState.ExitCode(); got != code {
				t.Errorf("exit code %d, want %d", got, code)
			}
			expectEmpty(t, tmp)
		})
	}
}

func TestServe(t *testing.T) {
	t.Parallel()
	p := startCommand(t, kvCommand(t, nil, "playground", "-serve", "-nodes", "1"))
	waitFor(t, "the variables", func() (bool, any) { return strings.Contains(p.text(), "KV_PLAYGROUND="), p.text() })
	env := strings.Fields(p.text())
	file := filepath.Join(t.TempDir(), "faults")
	script := fmt.Sprintf("slow-disk n1 1ms; expect faults == 'slow-disk n1 1ms'; faults > %s; heal", file)
	kv(t, env, "repl", "-c", script).expect(t, 0)
	if text, _ := os.ReadFile(file); string(text) != "slow-disk n1 1ms\n" {
		t.Errorf("the file has %q", text)
	}
	kv(t, env, "kill", "n1", "-addr", sharedCluster(t)).expect(t, 1, "in a playground only")
	kv(t, env, "kill", "n1", "--endpoints="+sharedCluster(t)).expect(t, 1, "in a playground only")
	kv(t, env, "nodes", "--command-timeout", "30s").expect(t, 0, "running")
	forged := regexp.MustCompile(`#.*`).ReplaceAllString(env[2], "#other")
	kv(t, []string{forged}, "kill", "n1").expect(t, 1, "does not answer")
	kv(t, env[2:], "nodes").expect(t, 0, "running")
	p.signal(t, syscall.SIGTERM)
	<-p.exited
	if code := p.cmd.ProcessState.ExitCode(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	kv(t, env, "heal").expect(t, 1, "if it has ended")
}

func TestServeOverridesEtcdctl(t *testing.T) {
	const endpoints = "http://127.0.0.1:1"
	for _, c := range []struct{ endpoints, discovery, want string }{
		{"", "", ""},
		{"own:2379", "", "ETCDCTL_ENDPOINTS=" + endpoints},
		{"", "example.com", "ETCDCTL_ENDPOINTS=" + endpoints + " ETCDCTL_DISCOVERY_SRV="},
	} {
		t.Setenv("ETCDCTL_ENDPOINTS", c.endpoints)
		t.Setenv("ETCDCTL_DISCOVERY_SRV", c.discovery)
		v := variables{Endpoints: endpoints}
		v.overrideEtcdctl()
		if got := strings.Join(v.environment()[3:], " "); got != c.want {
			t.Errorf("%+v: the added variables are %q", c, got)
		}
	}
}

// A stand-in for etcdctl tells whether it has got the variable. `make programs` runs the real etcdctl.
func TestRunWrapsEtcdctl(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "it's a $dir")
	must(t, os.Mkdir(dir, 0o700))
	const standIn = "#!/bin/sh\necho \"$# ${ETCDCTL_ENDPOINTS:+variable}\"\n"
	syscall.ForkLock.RLock() // a file cannot be executed while a fork holds it open for writing
	err := os.WriteFile(filepath.Join(dir, "etcdctl"), []byte(standIn), 0o700)
	syscall.ForkLock.RUnlock()
	must(t, err)
	const line = `etcdctl put a 'b c'; etcdctl --endpoints $KV_ADDR get a; etcdctl get a --endpoints=$KV_ADDR
		etcdctl put a -- --endpoints`
	r := kv(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}, "playground", "-nodes", "1", "-run", line)
	r.expect(t, 0, "3 variable\n4 \n3 \n4 variable\n")
}

func TestRunUnderChaos(t *testing.T) {
	t.Parallel()
	kv(t, nil, "playground", "-chaos", "-seed", "7", "-run", `until [ -n "$(kv faults -all)" ]; do sleep 0.2; done`).expect(t, 0, "-seed 7")
}

func TestRunMisuse(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"the command is empty": {"-run", " "},
		"npm test":             {"-run", "npm", "test"},
		"only one of":          {"-run", "true", "-serve"},
		"needs -run":           {"-chaos"},
	} {
		call(t, "", append([]string{"playground"}, args...)...).expect(t, 2, want)
	}
}

func TestEtcdctlOfAnotherUserIsNotWrapped(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	t.Chdir(t.TempDir())
	t.Setenv("PATH", ".")
	must(t, os.WriteFile("etcdctl", nil, 0o755))
	for user, want := range map[int]bool{0: true, 65534: false} {
		bin := t.TempDir()
		must(t, os.Chown("etcdctl", user, -1))
		must(t, wrapEtcdctl(bin))
		if _, err := os.Stat(filepath.Join(bin, "etcdctl")); (err == nil) != want {
			t.Errorf("the wrapper for the file of user %d: %v", user, err)
		}
	}
}
