package truth

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A Plan is a list of steps. Most are commands of the playground's shell, and one that is not possible does nothing.
// The other steps are comments to that shell:
//
//	# nodes N      starts the cluster, and opens the playground's shell on it
//	# remote N     starts the cluster, and opens a shell like `kv repl`, which knows no injected fault
//	# load         lets another client put once a second from now on
//	# wait TIME    lets time pass
//	# flap NODE T  isolates a node for the time T, while another client puts
//	# put          demands progress
//	# glance       asks the shell about the cluster at once
//	# look         demands progress, lets the cluster settle, and then asks the shell
//	# stay         demands progress, and that the leader stays
//	# interrupt    types a put, and presses Ctrl-C if it waits
//	# obey         follows the shell's advice until a put succeeds
//	# mend         ends all troubles, demands a quick put, and compares the outcomes of all puts with the store
//	# hide NODE…   drops the packets between the shell and these nodes, and no others
//	# block A > B  drops the connections that the nodes A open to the Raft ports of the nodes B
//	# unblock      ends all blocks
//	# reopen       closes the shell and opens a new one
//	# recreate N   deletes the cluster, and creates another one at its addresses
type Plan []string

// Draw returns the plan of a seed.
func Draw(seed uint64) Plan {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 0))}
	d.nodes, d.isRemote = []int{1, 2, 3, 3, 3, 3, 3, 4, 5, 5}[d.IntN(10)], d.IntN(3) > 0
	plan := Plan{fmt.Sprint("# nodes ", d.nodes)}
	if d.isRemote {
		plan = Plan{fmt.Sprint("# remote ", d.nodes)}
	}
	if d.IntN(2) == 0 {
		plan = append(plan, "# load")
	}
	var repairs []string
	for i := range 2 + d.IntN(5) {
		if i > 0 {
			plan = append(plan, d.interlude())
		}
		if len(repairs) > 0 && d.IntN(10) < 3 {
			which := d.IntN(len(repairs))
			plan = append(plan, repairs[which])
			repairs = slices.Delete(repairs, which, which+1)
			continue
		}
		d.isHeld = slices.Contains(repairs, "release")
		steps, repair := d.event()
		plan = append(plan, steps...)
		if repair != "" {
			repairs = append(repairs, repair)
		}
		if d.isRemote && d.IntN(8) == 0 {
			plan = append(plan, "# wait "+d.duration(0.1, 30), "# reopen")
		}
	}
	return append(withBlocks(seed, plan), "# stay", "# look", "# obey", "# mend")
}

// DrawSlowElection returns a plan in which five members with slow disks and slow links lose their leader. Several
// members then get a majority of pre-votes at the same time, and split the votes unless one lets its rival go first.
func DrawSlowElection(seed uint64) Plan {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 0))}
	plan, names := Plan{d.oneOf("# nodes 5", "# remote 5")}, []string{"n1", "n2", "n3", "n4", "n5"}
	plan = append(plan, delayAll(names, d.duration(0.25, 0.3))...)
	sync := d.duration(0.5, 1.5)
	for _, name := range names {
		plan = append(plan, "slow-disk "+name+" "+sync)
	}
	return append(plan, "# wait "+d.duration(1, 5), d.oneOf("kill", "pause", "isolate")+" leader", "# put")
}

// dice draws the parts of a plan.
type dice struct {
	*rand.Rand
	nodes    int // how many names are in use
	isRemote bool
	isHeld   bool // messages are held
}

func (d *dice) oneOf(choices ...string) string { return choices[d.IntN(len(choices))] }

// duration returns a time between two numbers of seconds. Each order of magnitude is equally likely.
func (d *dice) duration(low, high float64) string {
	seconds := low * math.Pow(high/low, d.Float64())
	return (time.Duration(seconds*1000) * time.Millisecond).String()
}

// interlude returns what happens between two events.
func (d *dice) interlude() string {
	wait := "# wait " + d.duration(0.2, 30)
	return d.oneOf(wait, wait, wait, wait, "# look", "# look", "# glance", "# interrupt", "# put")
}

// event returns the steps of an ordinary event or of a trouble, and the step that repairs it, if any.
func (d *dice) event() (steps []string, repair string) {
	var names []string
	for _, i := range d.Perm(d.nodes) {
		names = append(names, fmt.Sprint("n", i+1))
	}
	switch kind := d.IntN(23); {
	case kind < 6:
		return d.ordinaryEvent(names)
	case kind < 8:
		return d.troubleOfShell(names)
	case kind < 15 || d.nodes == 1:
		return d.troubleOfNodes(names)
	case kind < 20 || d.isHeld: // the end of a short cut would release some of the messages
		return d.troubleOfLinks(names), "heal"
	case kind < 22:
		return d.shortCut(names), ""
	}
	return append(d.hangingDisk(names[0]), d.shortCut(names)...), "heal"
}

func (d *dice) ordinaryEvent(names []string) (steps []string, repair string) {
	one, some := d.oneOf(names[0], "leader"), strings.Join(names[:1+d.IntN(len(names))], " ")
	switch kind := d.IntN(11); {
	case kind == 0:
		return []string{"stop " + one}, "start all"
	case kind == 1:
		return []string{"restart " + d.oneOf(one, "all")}, ""
	case kind == 2: // a slow start
		return []string{"slow-disk " + names[0] + " " + d.duration(0.3, 2), "restart " + names[0]}, "heal"
	case kind == 3 && d.nodes < 5:
		d.nodes++
		return []string{"add"}, ""
	case kind == 4:
		return []string{"remove " + one}, ""
	case kind == 5:
		return []string{"transfer " + names[0]}, ""
	case (kind == 6 || kind == 7) && d.nodes < 5:
		d.nodes++
		return []string{"add -learner"}, fmt.Sprint("promote n", d.nodes)
	case kind == 8:
		return []string{"demote " + one}, "promote " + names[0]
	}
	return []string{d.oneOf("stop", "kill") + " all", "# wait " + d.duration(0.2, 30), "start " + some}, "start all"
}

func (d *dice) troubleOfShell(names []string) (steps []string, repair string) {
	switch {
	case !d.isRemote:
		return []string{"hold"}, "release"
	case d.IntN(4) == 0:
		d.nodes = 1 + d.IntN(3)
		return []string{fmt.Sprint("# recreate ", d.nodes), "# look", "# reopen"}, ""
	}
	return []string{"# hide " + d.oneOf("all", "leader", names[0], strings.Join(names[1:], " "))}, "# hide"
}

func (d *dice) troubleOfNodes(names []string) (steps []string, repair string) {
	one := d.oneOf(names[0], "leader")
	switch d.IntN(8) {
	case 0, 1, 2:
		return []string{"kill " + one}, "start all"
	case 3:
		return []string{"pause " + one}, "heal"
	case 4:
		sync := d.duration(0.3, 2)
		for _, name := range names {
			steps = append(steps, "slow-disk "+name+" "+d.oneOf(sync, sync, d.duration(0.3, 1.5)))
		}
		return steps, "heal"
	case 5:
		return d.hangingDisk(one), "heal"
	}
	return []string{"slow-disk " + one + " " + d.duration(0.2, 4)}, "heal"
}

// hangingDisk makes the syncs of a node so long that it neither leads nor votes. From 20 s on, the node would stop.
func (d *dice) hangingDisk(node string) (steps []string) {
	return []string{"slow-disk " + node + " " + d.duration(6, 19)}
}

// shortCut returns a cut of about a second, which ends while the members may be deciding on an election.
func (d *dice) shortCut(names []string) (steps []string) {
	lasts, pair := d.duration(0.5, 2), names[0]+" "+names[1]
	if d.IntN(4) == 0 {
		return []string{"cut " + pair + d.oneOf("", " -one-way"), "# wait " + lasts, "heal " + pair, "# put"}
	}
	return []string{"# flap " + d.oneOf("leader", "leader", names[1]) + " " + lasts, "# put"}
}

func (d *dice) troubleOfLinks(names []string) (steps []string) {
	pair := names[0] + " " + names[1] + d.oneOf("", " -one-way")
	switch d.IntN(7) {
	case 0:
		return []string{"isolate " + d.oneOf(names[0], "leader")}
	case 1:
		side := 1 + d.IntN(len(names)-1)
		return []string{"partition " + strings.Join(names[:side], " ") + " | " + strings.Join(names[side:], " ")}
	case 2, 3:
		return []string{"cut " + pair}
	case 4:
		return []string{"delay " + pair + " " + d.duration(0.04, 1)}
	}
	return delayAll(names, d.duration(0.1, 0.36))
}

// delayAll returns the steps that delay each link between some nodes.
func delayAll(names []string, delay string) (steps []string) {
	for i, a := range names {
		for _, b := range names[:i] {
			steps = append(steps, "delay "+a+" "+b+" "+delay)
		}
	}
	return steps
}
