//go:build slow

package repl

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

// notForPlayground matches advice that only the operator of a real cluster can follow.
var notForPlayground = regexp.MustCompile(`(?i) -join| -peers|recover\b|MTU|firewall|systemd|NTP|` +
	`-advertise|-heartbeat|check (the|its|that|their)|the address`)

// playgroundTroubles have the command that cures each of them. afar is the cure that a second terminal names, if it
// cannot tell the trouble from another one. The answer to that command leads on.
var playgroundTroubles = []struct {
	cause, cure, afar string
	// isAboutNode: each of commandsOnN3 fails.
	isAboutNode bool
}{
	{cause: "kill n3", cure: "start n3", isAboutNode: true},
	{cause: "stop n3", cure: "start n3", isAboutNode: true},
	{cause: "pause n3", cure: "resume n3", isAboutNode: true},
	{cause: "kill n3; wipe n3", cure: "add n3", afar: "start n3", isAboutNode: true},
	{cause: "fail-disk n3; put a 1", cure: "heal n3", afar: "start n3", isAboutNode: true},
	{cause: "remove n3", cure: "add"},
	{cause: "kill n2 n3", cure: "start n3"},
	{cause: "pause n2 n3", cure: "resume n3"},
	{cause: "kill n3; slow-disk n2 20s", cure: "heal"},
	{cause: "slow-disk n2 700ms; put a 1", cure: "heal"},
	{cause: "isolate n3", cure: "heal"},
	{cause: "cut n2 n3", cure: "heal"},
	{cause: "cut n1 n2; cut n2 n3; cut n1 n3", cure: "heal"},
	{cause: "delay n1 n2 400ms", cure: "heal"},
	{cause: "delay n1 n2 2s; delay n1 n3 2s; delay n2 n3 2s", cure: "heal"},
	{cause: "clock n2 10", cure: "heal"},
	{cause: "hold", cure: "release", afar: "heal"},
}

var (
	commandsOnN3 = []string{"log n3", "snapshot n3", "status n3", "settings n3", "transfer n3", "get a -stale -at n3"}
	// The commands that write come last, because `health` judges a cluster by its next write.
	commandsOnAll = []string{"why", "members", "leader", "status -all", "diff", "events n3", "get a", "put b 1"}
)

// secondTerminal returns a newcomer whose shell has only the addresses of the playground.
func (n *newcomer) secondTerminal() *newcomer {
	c, err := client.Dial(n.shell.Env.Playground.Addresses(), client.WithDialOptions(testsched.DialOption(n.t)))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	second := &newcomer{t: n.t, shell: New(Config{Client: c, Format: print.Table})}
	n.t.Cleanup(second.shell.Close)
	second.succeeds("members")
	return second
}

// Wherever a person meets a trouble of a playground, the advice names the command that cures it, and that
// command works.
func TestAdviceNamesTheCure(t *testing.T) {
	t.Parallel()
	for _, c := range playgroundTroubles {
		for _, place := range []string{"script", "prompt", "second script", "second prompt"} {
			t.Run(c.cause+"/"+place, func(t *testing.T) {
				t.Parallel()
				testsched.Virtual(t, func(t *testing.T) {
					owner := newNewcomer(t)
					reader, cure, isAfar := owner, c.cure, strings.HasPrefix(place, "second")
					if isAfar {
						reader = owner.secondTerminal()
					}
					if isAfar && c.afar != "" {
						cure = c.afar
					}
					owner.succeeds(c.cause)
					time.Sleep(3 * time.Second)
					if strings.HasSuffix(place, "prompt") {
						reader.sitDown()
					}
					var health answer
					for _, line := range slices.Concat([]string{"health"}, commandsOnN3, commandsOnAll) {
						a := reader.try(line)
						if found := notForPlayground.FindString(a.text); found != "" {
							t.Errorf("%s says %q: %s", line, found, a.text)
						}
						mustCure := line == "health" || (c.isAboutNode && slices.Contains(commandsOnN3, line))
						if mustCure && !strings.Contains(a.text, "`"+cure+"`") {
							t.Errorf("%s does not name `%s`: %s", line, cure, a.text)
						}
						if mustCure && strings.Contains(a.text, "playground's own shell") != isAfar {
							t.Errorf("%s is wrong about where to type: %s", line, a.text)
						}
						if line == "health" {
							health = a
						}
					}
					if !owner.follow(health, "n3") {
						t.Error("the advice has not healed the cluster")
					}
				})
			})
		}
	}
}

// A removed node is no member, but its name is still known to the playground.
func TestCommandsOnRemovedNode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t)
		n.succeeds("log n3; remove n3")
		for _, line := range slices.Concat(commandsOnN3, commandsOnN3) { // at first, the node is still stopping
			a := n.try(line)
			if a.code != print.ExitOK && !strings.Contains(a.text, "`wipe n3` and then `add n3`") {
				t.Errorf("%s: %s", line, a.text)
			}
			time.Sleep(200 * time.Millisecond)
		}
		n.succeeds("wipe n3")
		n.sees("log n3", print.ExitFailed, "`add n3` starts a new node")
		n.succeeds("add n3; log n3")
	})
}
