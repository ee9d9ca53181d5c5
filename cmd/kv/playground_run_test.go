package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
)

// The damage of a lie reaches another process through the events of the nodes.
func TestRunAcceptsLies(t *testing.T) {
	t.Parallel()
	const lose = "kv kill n3 && kv lie n2 disk && kv -timeout 30s put city Lima && kv kill n1 n2 && kv start n2 n3"
	line := lose + `; kv -timeout 30s get city; echo "get: $?"; kv why election`
	if runtime.GOOS == "windows" {
		line = lose + ` & kv -timeout 30s get city & call echo get: %^errorlevel% & kv why election`
	}
	kv(t, nil, "playground", "-run", line).
		expect(t, 0, "get: 3", "with an incomplete log", "That happened after `lie n2 disk`")
}

func TestServe(t *testing.T) {
	testsched.Slow(t)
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
		v.overrideCaller()
		if got := strings.Join(v.environment()[3:], " "); got != c.want {
			t.Errorf("%+v: the added variables are %q", c, got)
		}
	}
}

func TestRunUnderChaos(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	line := `until [ -n "$(kv faults -all)" ]; do sleep 0.2; done`
	if runtime.GOOS == "windows" {
		line = `kv repl -c "expect faults -all != '' within 1m"`
	}
	kv(t, nil, "playground", "-chaos", "-seed", "7", "-run", line).expect(t, 0, "-seed 7")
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
