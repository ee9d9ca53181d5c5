package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/repl/command"
	"kv/repl/print"
)

// readmeLines are the commands of the README's three terminals.
var readmeLines = [3]string{
	"kv node -bootstrap",
	"KV_PORT=8081 RAFT_PORT=9091 DATA_DIR=./data/node2 kv node -join localhost:8080",
	"KV_PORT=8082 RAFT_PORT=9092 DATA_DIR=./data/node3 kv node -join localhost:8080",
}

// slips returns the README's commands with each mistake, by its name.
func slips() map[string][3]string {
	all := map[string][3]string{"none": readmeLines}
	add := func(name string, changes map[int]string) {
		lines := readmeLines
		for i, line := range changes {
			lines[i] = line
		}
		all[name] = lines
	}
	settings := map[string][3]string{
		"KV_PORT":   {"KV_PORT=8080 ", "KV_PORT=8081 ", "KV_PORT=8082 "},
		"RAFT_PORT": {"RAFT_PORT=9090 ", "RAFT_PORT=9091 ", "RAFT_PORT=9092 "},
		"DATA_DIR":  {"DATA_DIR=./data/node1 ", "DATA_DIR=./data/node2 ", "DATA_DIR=./data/node3 "},
	}
	for i, line := range readmeLines {
		in := fmt.Sprintf("line %d ", i+1)
		variables, _, _ := strings.Cut(line, "kv node")
		for name, values := range settings {
			without := func(k int) string { return strings.Replace(readmeLines[k], values[k], "", 1) }
			if i > 0 {
				add(in+"lacks "+name, map[int]string{i: without(i)})
			}
			for k := range readmeLines {
				if k != i {
					add(fmt.Sprintf("%shas %s of line %d", in, name, k+1), map[int]string{i: values[k] + without(i)})
				}
				if k > i {
					add(fmt.Sprintf("%sswaps %s with line %d", in, name, k+1),
						map[int]string{i: values[k] + without(i), k: values[i] + without(k)})
				}
			}
		}
		for k := range readmeLines {
			if k != i {
				add(fmt.Sprintf("%srepeats line %d", in, k+1), map[int]string{i: readmeLines[k]})
			}
		}
		_, rest, _ := strings.Cut(line, fmt.Sprint(9090+i, " "))
		if i == 0 {
			rest = line
		}
		for name, ports := range map[string][2]int{
			"swaps its ports": {9090 + i, 8080 + i}, "has its client port twice": {8080 + i, 8080 + i},
		} {
			add(in+name, map[int]string{i: fmt.Sprintf("KV_PORT=%d RAFT_PORT=%d %s", ports[0], ports[1], rest)})
		}
		for name, flags := range map[string]string{
			"has neither flag":    "",
			"has both flags":      "-bootstrap -join localhost:8080",
			"bootstraps":          "-bootstrap",
			"joins itself":        fmt.Sprint("-join localhost:", 8080+i),
			"joins the next node": fmt.Sprint("-join localhost:", 8080+(i+1)%3),
			"joins a Raft port":   "-join localhost:9090",
		} {
			add(in+name, map[int]string{i: variables + "kv node " + flags})
		}
		if i > 0 {
			add(in+"lacks all variables", map[int]string{i: "kv node -join localhost:8080"})
			add(in+"misspells its directory", map[int]string{i: strings.Replace(line, "data/node", "data/nod", 1)})
		}
	}
	bootstrapping := func(i int) string {
		return strings.Replace(readmeLines[i], "-join localhost:8080", "-bootstrap", 1)
	}
	add("all lines bootstrap", map[int]string{1: bootstrapping(1), 2: bootstrapping(2)})
	add("lines 1 and 2 swap their flags", map[int]string{0: "kv node -join localhost:8080", 1: bootstrapping(1)})
	const bare = "kv node -join localhost:8080"
	add("lines 2 and 3 lack all variables", map[int]string{1: bare, 2: bare})
	return all
}

// The ways in which a person reacts to a slip.
const (
	atOnce     = "at once"    // follows the advice before opening the next terminal
	afterwards = "afterwards" // starts all three nodes, and follows advice until they are one cluster
	retyping   = "retyping"   // starts all three nodes, stops them without reading, and types the right lines
)

// TestThreeTerminals starts the README's nodes with each slip, in each order, on empty directories and after a first
// run. The nodes must form one cluster, or print advice that leads to one. The test changes the environment and the
// working directory, so it cannot run in parallel.
func TestThreeTerminals(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	for _, line := range readmeLines {
		if !strings.Contains(string(readme), "\n"+strings.Replace(line, "kv node", "./kv node", 1)+"\n") {
			t.Fatalf("the README lacks %q", line)
		}
	}
	sample := testsched.Size(t, []string{
		"line 2 bootstraps, order 123, empty, retyping",
		"line 2 bootstraps, order 231, empty, retyping",
		"line 2 lacks DATA_DIR, order 213, empty, afterwards",
		"line 2 lacks DATA_DIR, order 231, used, afterwards",
		"line 2 lacks all variables, order 213, empty, at once",
		"line 2 repeats line 1, order 123, empty, at once",
		"line 3 joins itself, order 132, empty, at once",
	}, nil)
	for slip, lines := range slips() {
		for i, order := range []string{"123", "132", "213", "231", "312", "321"} {
			for _, state := range []string{"empty", "used"} {
				for k, reaction := range []string{atOnce, afterwards, retyping} {
					name := fmt.Sprintf("%s, order %s, %s, %s", slip, order, state, reaction)
					inTable := sample == nil && i%3 == k // each reaction in two of the orders
					if !inTable && !slices.Contains(sample, name) {
						continue
					}
					t.Run(name, func(t *testing.T) {
						testsched.Virtual(t, func(t *testing.T) {
							newDesk(t).try(lines, order, state == "used", reaction)
						})
					})
				}
			}
		}
	}
}

// desk is a person at three terminals with the same working directory.
type desk struct {
	t         *testing.T
	terminals [3]*nodeTerminal // nil before the first command
	story     process          // all that was typed and printed
	disk      storage.DiskHook // of all nodes; may be nil
}

// nodeTerminal is the last `kv node` of a terminal.
type nodeTerminal struct {
	flags    *nodeFlags
	printed  process
	followed bool // its advice
	cancel   context.CancelFunc
	ended    chan struct{}
}

func newDesk(t *testing.T) *desk {
	t.Chdir(t.TempDir())
	d := &desk{t: t}
	t.Cleanup(func() {
		d.stopAll()
		if t.Failed() {
			t.Log(d.story.text())
		}
	})
	return d
}

func (d *desk) try(lines [3]string, order string, used bool, reaction string) {
	var cluster string
	if used {
		cluster = d.form(readmeLines, "123", afterwards)
		d.stopAll()
	}
	if reaction == retyping {
		d.start(lines, order, reaction)
		d.stopAll()
		lines = readmeLines
	}
	formed := d.form(lines, order, reaction)
	if used && formed != cluster {
		d.t.Fatalf("the nodes have left cluster %s for %s", cluster, formed)
	}
	if reaction == atOnce { // the next day
		d.stopAll()
		if again := d.form(readmeLines, order, afterwards); again != formed {
			d.t.Fatalf("the nodes have left cluster %s for %s", formed, again)
		}
	}
}

// start types a line into each terminal, in an order such as "213".
func (d *desk) start(lines [3]string, order, reaction string) {
	for _, digit := range order {
		i := int(digit - '1')
		d.run(i, lines[i])
		if reaction == atOnce {
			d.follow(i)
		}
	}
}

// form starts the nodes, and follows their advice until they are one cluster. It returns the ID of that cluster.
func (d *desk) form(lines [3]string, order, reaction string) string {
	d.start(lines, order, reaction)
	for range 60 {
		if cluster := d.cluster(); cluster != "" {
			return cluster
		}
		if !slices.ContainsFunc([]rune(order), func(digit rune) bool { return d.follow(int(digit - '1')) }) {
			time.Sleep(2 * time.Second)
		}
	}
	d.t.Fatal("the advice has not led to one cluster of three")
	return ""
}

// cluster returns the ID of the cluster if the three nodes are its voters and have the same state, and otherwise "".
func (d *desk) cluster() string {
	var ids, hashes []string
	hasLeader := false
	for _, terminal := range d.terminals {
		n := terminal.node()
		if n == nil || len(n.Voters()) != 3 || n.Members() != 3 {
			return ""
		}
		id, _ := n.Cluster()
		hash, _ := n.Hash()
		_, leads := n.Leads()
		ids, hashes, hasLeader = append(ids, id), append(hashes, hash), hasLeader || leads
	}
	if !hasLeader || len(slices.Compact(ids)) > 1 || len(slices.Compact(hashes)) > 1 {
		return ""
	}
	return ids[0]
}

// node returns the node of a terminal, or nil if none runs.
func (n *nodeTerminal) node() *node.Node {
	if n == nil {
		return nil
	}
	select {
	case <-n.ended:
		return nil
	default:
		return n.flags.opened.Load()
	}
}

// run stops the node of a terminal, types a line that starts another one, and looks at it for three seconds.
func (d *desk) run(i int, line string) {
	d.stop(i)
	fmt.Fprintf(&d.story, "%d$ %s\n", i+1, line)
	variables, args, _ := strings.Cut(line, "kv node")
	for _, name := range environment {
		d.t.Setenv(name, "")
	}
	for variable := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(variable, "=")
		d.t.Setenv(name, value)
	}
	ctx, cancel := context.WithCancel(context.WithValue(d.t.Context(), argumentsKey{}, strings.Fields(args)))
	terminal := &nodeTerminal{cancel: cancel, ended: make(chan struct{})}
	out := io.MultiWriter(&terminal.printed, &d.story)
	n, f := &nodeFlags{out: out, err: out}, flag.NewFlagSet("node", flag.ContinueOnError)
	terminal.flags, d.terminals[i] = n, terminal
	n.define(f)
	_, err := command.SetFlags(f, strings.Fields(args))
	must(d.t, err)
	n.cfg.Network, n.cfg.SegmentBytes, n.logLevel = testsched.TCP(d.t).Network, 64<<10, "warn"
	n.cfg.Logger, n.cfg.DiskHook = n.logger(), d.disk
	err = n.prepare(ctx, f)
	go func() {
		defer close(terminal.ended)
		if err == nil {
			err = n.serve(ctx, func() {}, func() {})
		}
		if failure := print.Describe(err); err != nil {
			fmt.Fprintf(out, "error: %s\n%s\n", failure.Error, failure.Advice)
		}
	}()
	time.Sleep(3 * time.Second)
}

func (d *desk) stop(i int) {
	if terminal := d.terminals[i]; terminal != nil {
		terminal.cancel()
		<-terminal.ended
	}
}

func (d *desk) stopAll() {
	for i := range d.terminals {
		d.stop(i)
	}
	d.terminals = [3]*nodeTerminal{}
}

// otherTerminal matches advice about the node in another terminal.
var otherTerminal = regexp.MustCompile(`The node that runs from ([^ ,]+)`)

// follow does what a terminal advises, and reports whether it has typed anything. Of alternatives, it takes the one for
// the first node in the first terminal, and the other one elsewhere.
func (d *desk) follow(i int) bool {
	terminal := d.terminals[i]
	if terminal == nil || terminal.followed {
		return false
	}
	at, sentence := i, ""
	for line := range strings.Lines(terminal.printed.text()) {
		typed, isCommand := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "  ")
		if !isCommand {
			sentence, at = line, i
			if parts := otherTerminal.FindStringSubmatch(line); parts != nil {
				at = d.terminalOf(parts[1])
			}
			if at >= 0 && at != i && strings.Contains(line, "as its output says") {
				d.follow(at)
			}
			continue
		}
		switch words := strings.Fields(typed); {
		case strings.Contains(sentence, "If this is the first node") && i > 0:
		case words[0] == "mv", words[0] == "move":
			d.stop(i)
			fmt.Fprintf(&d.story, "%d$ %s\n", i+1, typed)
			must(d.t, os.Rename(words[1], words[2]))
		case strings.HasPrefix(typed, "kv export "): // there are no keys; TestMistakenBootstrap runs this command
		case !strings.Contains(typed, "kv node"):
			d.t.Fatalf("the advice has the unexpected command %q", typed)
		case at < 0: // the other node has stopped meanwhile
		default:
			terminal.followed = true
			d.run(at, typed)
			if at == i {
				return true
			}
		}
	}
	return terminal.followed
}

// terminalOf returns the terminal whose node runs from a directory, or -1.
func (d *desk) terminalOf(dir string) int {
	return slices.IndexFunc(d.terminals[:], func(n *nodeTerminal) bool {
		return n.node() != nil &&
			filepath.Clean(cmp.Or(n.flags.cfg.DataDir, node.DefaultDataDir)) == filepath.Clean(dir)
	})
}
