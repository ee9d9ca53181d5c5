package truth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/script"
)

// The cluster has this key from its start.
const oldKey, oldValue = "old", "kept"

// world is one run: a cluster, a person at a shell, and the truth about both.
type world struct {
	t          *testing.T
	ctx        context.Context
	background sync.WaitGroup
	shell      Shell
	log        *transcript
	pauses     bool // the plan pauses a node

	playground *playground.Cluster
	truth      *recorder
	gate       *gate
	// operator injects the faults if the person's shell is remote. It is nil if the person does that.
	operator *script.Session
	loader   *client.Client
	person   *person
	heard    hearing
	ledger   ledger
	past     timeline // once the run has ended
}

// play takes the steps of a plan in virtual time.
func play(t *testing.T, shell Shell, plan Plan) *world {
	isPause := func(step string) bool { return strings.HasPrefix(step, "pause ") }
	w := &world{shell: shell, pauses: slices.ContainsFunc(plan, isPause)}
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer w.background.Wait()
		defer cancel()
		w.t, w.ctx, w.log = t, ctx, &transcript{began: time.Now()}
		for _, step := range plan {
			w.take(step)
		}
		w.person.leave()
		w.past = w.truth.timeline()
	})
	return w
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) number(text string) int {
	n, err := strconv.Atoi(text)
	w.must(err)
	return n
}

func (w *world) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	w.must(err)
	return d
}

// take takes one step of a Plan.
func (w *world) take(step string) {
	comment, isComment := strings.CutPrefix(step, "# ")
	if !isComment {
		w.command(step)
		return
	}
	w.log.printf("%s", step)
	switch word, argument, _ := strings.Cut(comment, " "); word {
	case "nodes", "remote":
		w.begin(w.number(argument), word == "remote")
	case "load":
		w.every(time.Second, func() { _ = w.putWith(w.loader) }) // it may fail during a trouble
	case "wait":
		time.Sleep(w.duration(argument))
	case "flap":
		node, lasts, _ := strings.Cut(argument, " ")
		w.flap(node, w.duration(lasts))
	case "put":
		w.demandPut()
	case "glance":
		w.askForQuorum()
		w.person.askAll()
	case "look":
		w.demandPut()
		w.look()
	case "stay":
		w.demandStableLeader()
	case "interrupt":
		w.interrupt()
	case "obey":
		w.obey()
	case "mend":
		w.demandRecovery()
		if err := w.demandOutcomes(); err != nil {
			w.log.alarm(time.Now(), "recovery", "no read after the last trouble: %v", err)
		}
	case "hide":
		w.hide(w.named(argument))
	case "block":
		w.block(argument)
	case "unblock":
		w.unblock()
	case "reopen":
		w.person.leave()
		w.openShell()
	case "recreate":
		w.recreate(w.number(argument))
	default:
		w.t.Fatalf("unknown step %q", step)
	}
}

// begin starts the cluster, and opens the shell.
func (w *world) begin(nodes int, isRemote bool) {
	network := testsched.TCP(w.t).Network
	p, err := playground.Open(w.ctx, playground.Config{
		Nodes: nodes, FreePorts: true, Dir: w.t.TempDir(), Disposable: true,
		Tune: func(c *node.Config) {
			c.Network, c.SegmentBytes = network, testsched.SegmentBytes
			if isRemote {
				likeRealNode(c)
			}
			if w.pauses {
				// gRPC holds a sync.Mutex while it closes an idle connection. A paused node cannot send the last
				// frame, so its next call would wait for that mutex, which stops the virtual clock.
				c.DialOptions = append(c.DialOptions, grpc.WithIdleTimeout(0))
			}
		},
	})
	w.must(err)
	w.t.Cleanup(func() { p.Close() })
	w.playground, w.truth, w.gate = p, newRecorder(p, w.log), &gate{Network: network}
	w.loader = w.dial()
	if isRemote {
		w.operator = w.shell.NewSession(w.dial(), p)
		w.t.Cleanup(w.operator.Close)
	}
	w.every(tick, func() { w.truth.now() })
	w.noteNewCluster()
	w.openShell()
	w.person.lastLook = w.truth.now()
}

// noteNewCluster records the founding of a cluster, stores oldKey, and gives all members the time to apply that put.
func (w *world) noteNewCluster() {
	names := w.playground.Names()
	w.truth.change(func(next *moment) { next.founded, next.founders = time.Now(), names })
	_, err := w.loader.Put(w.ctx, oldKey, []byte(oldValue))
	w.must(err)
	time.Sleep(2 * time.Second)
}

// dial returns a client that reaches all nodes.
func (w *world) dial(options ...client.Option) *client.Client {
	options = append(options, client.WithDialOptions(testsched.DialOption(w.t)))
	c, err := client.Dial(w.playground.Addresses(), options...)
	w.must(err)
	w.t.Cleanup(func() { c.Close() })
	return c
}

// put writes with a new client, so that nothing depends on what an older client remembers.
func (w *world) put(timeout time.Duration) error {
	c, began := w.dial(client.WithTimeout(timeout)), time.Now()
	defer c.Close()
	err := w.putWith(c)
	w.log.printf("    (an independent put took %.1f s; error: %.80v)", time.Since(began).Seconds(), err)
	return err
}

// every calls do until the run ends, with pauses.
func (w *world) every(pause time.Duration, do func()) {
	w.background.Go(func() {
		for ; w.ctx.Err() == nil; time.Sleep(pause) {
			do()
		}
	})
}

// named returns the nodes that the arguments of a step stand for.
func (w *world) named(arguments string) []string {
	words, leader := strings.Fields(arguments), w.truth.now().leader
	return slices.DeleteFunc(w.playground.Names(), func(name string) bool {
		isLeader := name == leader && slices.Contains(words, "leader")
		return !isLeader && !slices.Contains(words, name) && !slices.Contains(words, "all")
	})
}

// withLeader replaces the word "leader" in a text with the name of the leader.
func (w *world) withLeader(text string) string {
	return strings.Replace(text, "leader", cmp.Or(w.truth.now().leader, "n1"), 1)
}

// command runs a command that changes the playground, and reports whether it has succeeded.
func (w *world) command(line string) bool {
	line = w.withLeader(line)
	markChanging := func(m *member) { m.state = changing }
	name, arguments, _ := strings.Cut(line, " ")
	mayTransfer := slices.Contains([]string{"stop", "restart", "remove", "demote", "transfer"}, name)
	w.truth.change(func(next *moment) { next.mayTransfer = mayTransfer })
	defer w.truth.change(func(next *moment) { next.mayTransfer = false })
	switch name {
	case "stop", "kill", "restart", "pause", "resume":
		w.truth.changeMembers(w.named(arguments), markChanging)
	case "start":
		w.truth.changeMembers(slices.DeleteFunc(w.named(arguments), w.truth.now().runs), markChanging)
	case "add":
		w.truth.changeMembers([]string{fmt.Sprint("n", len(w.playground.Names())+1)}, markChanging)
	}
	defer w.truth.askPlayground()
	if w.operator == nil {
		return w.person.typeLine(line).succeeded
	}
	w.log.printf("%s", line)
	ctx, cancel := context.WithTimeout(w.ctx, longestWait)
	defer cancel()
	_, err := w.operator.Ask(ctx, line)
	if err != nil {
		w.log.printf("    (failed: %.120v)", err)
	}
	return err == nil
}

// flap isolates a node for a time, during which another client begins a put. So an isolated leader returns with an
// entry that no other member has.
func (w *world) flap(node string, lasts time.Duration) {
	node = w.withLeader(node)
	w.command("isolate " + node)
	w.background.Go(func() { _ = w.putWith(w.loader) }) // it may fail
	time.Sleep(lasts)
	w.command("heal " + node)
}

// hide drops the packets between the shell and these nodes, and lets those of all other nodes pass.
func (w *world) hide(names []string) {
	var addresses []string
	for _, n := range w.playground.Nodes() {
		isHidden := slices.Contains(names, n.Name)
		if isHidden {
			addresses = append(addresses, n.KVAddress)
		}
		w.truth.changeMembers([]string{n.Name}, func(m *member) { m.hidden = isHidden })
	}
	w.gate.shut.Store(&addresses)
}

// recreate deletes the cluster, and creates another one at its addresses.
func (w *world) recreate(nodes int) {
	if !w.person.hasMetCluster.Load() { // to that shell, the new cluster would rightly be the first one
		w.person.leave()
		defer w.openShell()
	}
	_ = w.demandOutcomes() // a cluster without a majority cannot be read, and is deleted unchecked
	w.command("kill all")
	w.hide(nil)
	w.unblock()
	w.truth.change(func(next *moment) { next.replaced = true })
	w.must(w.playground.Reset(w.ctx, nodes))
	w.truth.askPlayground()
	w.loader.Reconnect()
	w.operator.Env.Client.Reconnect()
	w.noteNewCluster()
}
