//go:build networks

package networks

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// Patterns for what a node prints.
const (
	shellCommand   = `Open a shell with: (kv repl .*)`
	advisedMove    = `\n  (mv .*)`
	advisedStart   = `\n  ((?:\w+=\S+ )*kv node .*)`
	founderCommand = `does not find the leader there.*\\n  (kv node [^"]*)"`
)

// cluster is three machines on which a person builds a cluster. a is the founder.
type cluster struct {
	t       *testing.T
	secured bool
	all     []*machine
	a, b, c *machine
}

// openAndSecured runs a test for both kinds of clusters.
func openAndSecured(t *testing.T, test func(t *testing.T, secured bool)) {
	t.Parallel()
	for name, secured := range map[string]bool{"open": false, "secured": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, secured)
		})
	}
}

func newCluster(t *testing.T, secured bool) *cluster {
	all := newMachines(t)
	return &cluster{t: t, secured: secured, all: all, a: all[0], b: all[1], c: all[2]}
}

// line returns the command for a node with some flags.
func (c *cluster) line(flags string) string {
	if !c.secured && strings.Contains(flags, "-host") {
		flags += " -insecure-allow-anyone"
	}
	return "kv node " + flags
}

func (c *cluster) found(flags string) {
	c.a.start(c.line("-bootstrap " + flags))
	c.a.expect(shellCommand)
}

// token returns a token for a new member, or "" in an open cluster.
func (c *cluster) token() string {
	if !c.secured {
		return ""
	}
	return regexp.MustCompile(`kvm1\.\S+`).FindString(c.a.shell("token"))
}

// joinLine returns the command for a node that joins at an address, and does not give up before the test does.
func (c *cluster) joinLine(address, token, flags string) string {
	if token != "" {
		flags += " -token " + token
	}
	return c.line("-join " + address + " -join-timeout 10m " + flags)
}

// join adds machines without any mistake.
func (c *cluster) join(machines ...*machine) {
	for _, m := range machines {
		m.start(c.joinLine(c.a.ip+":8080", c.token(), "-host "+m.ip))
		m.expect(shellCommand)
	}
}

// follow waits until the node advises another command, and runs that command with its placeholders filled in.
func (m *machine) follow(token string) {
	line, move := m.expect(advisedStart), m.printed(advisedMove)
	m.kill()
	if move != "" {
		m.setUp("%s", move)
	}
	m.start(strings.NewReplacer("HOST", m.ip, "=TOKEN", "="+token).Replace(line))
}

// shellLine returns the command for the shell that the node has recommended. Only a founder is logged in, so the line
// names the member's own credentials, as the container image does. An open member has none, and needs none.
func (m *machine) shellLine() string {
	return "DATA_DIR=data/node1 KV_CREDENTIALS=data/node1/member.pem " + m.expect(shellCommand)
}

// shell runs a script in the shell that the node has recommended. The script must succeed.
func (m *machine) shell(script string) string {
	m.t.Helper()
	out, ok := m.run(fmt.Sprintf("%s -timeout %v -c '%s'", m.shellLine(), patience, script))
	if !ok {
		m.t.Fatalf("%s: %q has failed", m.name, script)
	}
	return out
}

// expectHealth waits until `health` prints a pattern. On a busy machine, a member may be too late for one run of it.
func (m *machine) expectHealth(pattern string) {
	m.t.Helper()
	m.await("health to print "+pattern, func() bool {
		out, _ := m.run(m.shellLine() + " -c health")
		return regexp.MustCompile(pattern).MatchString(out)
	})
}

// verify checks that the cluster works from each machine, also after the loss of its leader.
func (c *cluster) verify() {
	c.t.Helper()
	for _, m := range c.all {
		m.shell(fmt.Sprintf("put %s 1; expect get %[1]s == 1", m.name))
	}
	c.a.expectHealth(`3 of 3 voters.*1 more failure tolerated`)
	leader := c.leader()
	leader.kill()
	for _, m := range c.all {
		if m != leader {
			m.shell(fmt.Sprintf("put %s 2; expect get %s == 1", m.name, leader.name))
		}
	}
}

func (c *cluster) leader() (leader *machine) {
	c.a.await("a leader", func() bool {
		out, _ := c.a.run(c.a.shellLine() + " -o json -c leader")
		for _, m := range c.all {
			if strings.Contains(out, `"`+m.expect(`(\S+) is a member of cluster`)+`"`) {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}
