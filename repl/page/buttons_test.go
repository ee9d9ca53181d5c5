//go:build slow

package page_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// click is a button of a node, and what holds after a click on it.
type click struct {
	label string
	// effect is an argument of `expect`, or "" if the button is disabled.
	effect string
	// output is a pattern for the answer on the page.
	output string
	// asks is a pattern for the question that comes first; "" for none.
	asks string
}

func inState(node, state string) string { return fmt.Sprintf(`nodes matches '%s\s+%s'`, node, state) }

const allWell = `health contains "3 of 3 voters are reachable"`

const learnerIsWell = `members matches 'n4\s+learner\s+ok'`

// ofRunning returns the buttons of a running node. The arguments are those that depend on its situation.
func ofRunning(node string, third, fourth, removal click) []click {
	demotion := click{label: "Take its vote"}
	if removal.effect != "" { // both need the same majority
		demotion.effect, demotion.asks = `members matches '`+node+`\s+learner'`, "Make "+node+" a learner"
	}
	return []click{
		{label: "Kill", effect: inState(node, "killed")},
		{label: "Stop", effect: inState(node, "stopped")},
		{label: "Pause", effect: inState(node, "paused")},
		third, fourth,
		{label: "Details", effect: inState(node, "running"), output: `member +` + node},
		{label: "Log", effect: inState(node, "running"), output: `INDEX +TERM`},
		demotion, removal,
	}
}

func isolates(node string) click {
	return click{label: "Isolate", effect: `faults contains "isolate ` + node + `"`}
}

func removes(node string) click {
	return click{label: "Remove", effect: `health contains "2 of 2 voters are reachable"`, asks: "Remove " + node}
}

var (
	starts       = click{label: "Start", effect: allWell}
	repairs      = click{label: "Repair", effect: allWell}
	repairsFirst = click{label: "Repair and start", effect: allWell}
	replaces     = click{label: "Replace it", effect: allWell, asks: "add it as a new node"}
	addsAgain    = click{label: "Add it as a voter", effect: allWell, asks: "Delete the data of n3.* with a vote"}
	addsLearner  = click{label: "Add it as a learner", effect: `members matches 'n3\s+learner'`, asks: "without a vote"}
	removesN3    = removes("n3")
	cannotRemove = click{label: "Remove"}
	removesN4    = click{label: "Remove", effect: allWell, asks: "Remove n4", output: "no longer a member"}
)

// nodeStates has the states of a node, each with all buttons that the node offers in it.
var nodeStates = []struct {
	name, setup, node string
	// shown is the state or the role of the node in the picture, and headline a pattern for the sentences above it.
	shown, headline string
	clicks          []click
}{
	{"follower", "", "n3", "follower", "n1 leads",
		ofRunning("n3", isolates("n3"), click{label: "Make it lead", effect: "leader == n3"}, removesN3)},
	{"leader", "", "n1", "leader", "n1 leads",
		ofRunning("n1", isolates("n1"), click{label: "Hand over", effect: "leader != n1"}, removes("n1"))},
	{"stopped", "stop n3", "n3", "stopped", "n2 follows", []click{starts, removesN3}},
	{"killed", "kill n3", "n3", "killed", "n2 follows", []click{starts, removesN3}},
	{"killed with a broken disk", "slow-disk n3 1ms; kill n3; fail-disk n3", "n3", "killed", "n2 follows",
		[]click{repairsFirst, removesN3}},
	{"stopped with a full disk", "stop n3; fail-disk n3 -full", "n3", "stopped", "n2 follows",
		[]click{repairsFirst, removesN3}},
	{"paused", "pause n3", "n3", "paused", "n2 follows",
		[]click{{label: "Resume", effect: allWell}, {label: "Kill", effect: inState("n3", "killed")}, removesN3}},
	{"failed", "fail-disk n3; put a 1", "n3", "failed", "n2 follows", []click{repairsFirst, removesN3}},
	{"wiped", "kill n3; wipe n3 -y", "n3", "wiped", "n2 follows", []click{replaces, removesN3}},
	{"wiped with faults", "kill n3; wipe n3 -y; fail-disk n3; isolate n3", "n3", "wiped", "n2 follows",
		[]click{replaces, removesN3}},
	{"removed", "remove n3 -y", "n3", "removed", "n2 follows", []click{addsAgain, addsLearner}},
	{"removed while it was down", "kill n3; remove n3 -y", "n3", "no member", "n2 follows",
		[]click{addsAgain, addsLearner}},
	{"removed with faults", "remove n3 -y; expect " + inState("n3", "removed") + " within 30s; " +
		"fail-disk n3; partition n1 n2 | n3", "n3", "removed", "n2 follows", []click{addsAgain, addsLearner}},
	{"removed without a leader", "remove n3 -y; expect " + inState("n3", "removed") + " within 30s; kill n1 -y",
		"n3", "removed", "No majority",
		[]click{{label: "Add it as a voter"}, {label: "Add it as a learner"}}},
	{"diverged", "kill n3; lie n2 disk; put a 1; put a 2; stop n1 -y; kill n2; start n2 n3; " +
		"expect put a 3 succeeds within 30s; start n1", "n1", "diverged", "leads", []click{replaces, removes("n1")}},
	{"lost majority", "kill n2 n3 -y", "n3", "killed", "No majority",
		[]click{{label: "Start", effect: "put a 1 succeeds"}, cannotRemove}},
	{"all killed", "kill all -y", "n3", "killed", "No node answers",
		[]click{{label: "Start", effect: inState("n3", "running")}, cannotRemove}},
	{"alone", "kill n1 n2 -y", "n3", "candidate", "No majority",
		ofRunning("n3", isolates("n3"), click{label: "Make it lead"}, cannotRemove)},
	{"wiped majority", "kill n2 n3 -y; wipe n2 -y; wipe n3 -y; expect leader fails within 30s", "n3", "wiped",
		"n2 and n3 will never vote again", []click{{label: "Replace it"}, cannotRemove}},
	{"killed learner", "add n4 -learner; kill n4", "n4", "killed, learner", "n1 leads",
		[]click{{label: "Start", effect: learnerIsWell}, removesN4}},
	{"paused learner", "add n4 -learner; pause n4", "n4", "paused, learner", "n1 leads",
		[]click{{label: "Resume", effect: learnerIsWell}, {label: "Kill", effect: inState("n4", "killed")}, removesN4}},
	{"wiped learner without a majority", "add n4 -learner; kill n2 n3 n4 -y; wipe n4 -y", "n4", "wiped, learner",
		"No majority", []click{{label: "Replace it"}, cannotRemove}},
	{"partition", "partition n1 n2 | n3", "n3", "cut off", "n2 follows",
		ofRunning("n3", repairs, click{label: "Make it lead"}, removesN3)},
	{"leader in slow motion", "hold -pace 1.5s", "n1", "leader", "n1 leads|Every node has applied",
		ofRunning("n1", isolates("n1"), click{label: "Hand over", effect: "leader != n1"}, cannotRemove)},
	{"follower in slow motion", "hold -pace 1.5s", "n3", "follower", "n1 leads|Every node has applied",
		ofRunning("n3", isolates("n3"), click{label: "Make it lead", effect: "leader == n3"}, cannotRemove)},
	{"hold", "hold", "n3", "follower", "n1 leads",
		ofRunning("n3", isolates("n3"), click{label: "Run for leader", effect: "messages matches 'n3.*ote'"},
			cannotRemove)},
}

// succeeds runs a line, and fails the test unless its exit code is 0.
func (w window) succeeds(t *testing.T, line string) {
	t.Helper()
	const run = `.then(shell => shell.run(%q)).then(job => job.code === 0 ? "" : job.text)`
	if failure := w.Eval[string](module("shell.js") + fmt.Sprintf(run, line)); failure != "" {
		t.Fatalf("%s: %s", line, failure)
	}
}

// offers opens the details of a node, and waits until they have these buttons.
func (w window) offers(node, shown string, clicks []click) {
	// The next frame may have been collected while the last command ran, so the picture must have got further.
	playback := module("playback.js")
	now := w.Eval[float64](playback + ".then(p => p.latest().time)")
	w.Wait(fmt.Sprintf("%s.then(p => p.view(p.moment()).time >= %f)", playback, now+1000))
	w.Wait(fmt.Sprintf(`%s?.closest(".member").textContent.includes(%q)`, member(node), shown))
	w.settle()
	w.Click(member(node))
	var labels []string
	for _, c := range clicks {
		labels = append(labels, fmt.Sprint(c.label, " ", c.effect != ""))
	}
	const offered = `[...document.querySelectorAll("#details .offers button")]
		.map(b => b.querySelector("span").textContent + " " + !b.hasAttribute("aria-disabled")).join()`
	w.shows("#details h3", node)
	w.Wait(fmt.Sprintf("%s === %q", offered, strings.Join(labels, ",")))
}

// choose clicks a button in the details of a node, and says yes to its question. It returns the button's command.
func (w window) choose(c click) (command string) {
	command = w.Eval[string](button("#details", c.label) + `.querySelector("code").textContent`)
	w.Click(button("#details", c.label))
	if c.asks != "" {
		w.shows("#question[open]", c.asks)
		w.Click(`document.querySelector("#question[open] button[value=yes]")`)
	}
	return command
}

// TestPageButtonsOfNodes: in each state of a node, each of its buttons does what its label says, or is disabled.
// After a reload the page says and offers the same.
func TestPageButtonsOfNodes(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	for _, state := range nodeStates {
		reach := func(t *testing.T) window {
			w := openThree(t)
			// Slow motion must not catch this write on its way, because a node that lacks a write cannot take over.
			w.succeeds(t, "put city Rome; expect get city == Rome @all within 30s; "+state.setup)
			w.offers(state.node, state.shown, state.clicks)
			w.shows("header", state.headline)
			w.saveScreenshot(t, "node "+state.name)
			return w
		}
		t.Run(state.name+"/reload", func(t *testing.T) {
			t.Parallel()
			w := reach(t)
			if *site != "" { // a tab begins with a new cluster after a reload
				return
			}
			w.Reload()
			w.shows("header", state.headline)
			w.offers(state.node, state.shown, state.clicks)
			w.saveScreenshot(t, "node "+state.name+" after a reload")
		})
		for _, c := range slices.DeleteFunc(slices.Clone(state.clicks), func(c click) bool { return c.effect == "" }) {
			t.Run(state.name+"/"+c.label, func(t *testing.T) {
				t.Parallel()
				w := reach(t)
				w.ran(w.choose(c))
				w.Wait(`!document.querySelector("#output .job.failed")`)
				w.shows("#output .job:last-child pre", c.output)
				w.Wait(`!document.querySelector("#output").textContent.includes("nothing to heal")`)
				w.saveScreenshot(t, "node "+state.name+" after "+c.label)
				w.succeeds(t, "expect "+c.effect+" within 30s")
			})
			if c == replaces || c == addsAgain {
				t.Run(state.name+"/"+c.label+" canceled", func(t *testing.T) {
					t.Parallel()
					w := reach(t)
					w.cancelsHalfway(t, state.node, c)
				})
			}
		}
	}
}

// cancelsHalfway clicks a button that makes a node new, and cancels its command at the first step that needs a message.
// The buttons beside the command line then lead to three voters.
func (w window) cancelsHalfway(t *testing.T, node string, c click) {
	t.Helper()
	w.succeeds(t, "hold -pace step")
	w.Click(member(node))
	command := w.choose(c)
	w.shows("#output .running", "held")
	w.Click(button("#output", "Cancel"))
	w.ran(command)
	w.succeeds(t, "release; heal; put a 1")
	// The removal may have happened, and the page asks for the members once a second.
	w.Wait(module("playback.js") + ".then(p => p.latest().commands.at(-1).time + 3000 < p.latest().time)")
	w.shows("#tools button:last-child", "^(Add|Replace) "+node)
	w.saveScreenshot(t, "canceled "+c.label)
	asks := strings.HasPrefix(w.Eval[string](lastTool+".textContent"), "Replace")
	w.Click(lastTool)
	if asks {
		w.Click(`document.querySelector("#question[open] button[value=yes]")`)
	}
	w.succeeds(t, "expect "+allWell+" within 30s")
}

const lastTool = `document.querySelector("#tools button:last-child")`

// TestPageAsksBeforeItWipes: after a no, "Add it as a voter" runs nothing.
func TestPageAsksBeforeItWipes(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.succeeds(t, "remove n3 -y")
	w.offers("n3", "removed", []click{addsAgain, addsLearner})
	w.Click(button("#details", addsAgain.label))
	w.shows("#question[open]", "Delete the data of n3")
	w.saveScreenshot(t, "question")
	w.Click(`document.querySelector("#question[open] button[value=no]")`)
	w.succeeds(t, "expect "+inState("n3", "removed"))
	if got := w.commands(); len(got) != 2 {
		t.Errorf("the commands are %q, want only those of the test", got)
	}
}

// TestPageGeneralButtonsInTrouble: the controls that belong to no node do not run into a known fault.
func TestPageGeneralButtonsInTrouble(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.succeeds(t, "put city Rome; kill n3; fail-disk n3")
	w.shows("#tools", "heal n3; start n3")
	w.look(t, "start-with-repair")
	w.press("#tools", "heal n3; start n3")
	w.succeeds(t, "expect "+allWell+" within 30s")

	w.succeeds(t, "fail-disk n3; put a 1")
	w.press("#tools", "heal; start n3")
	w.succeeds(t, "expect "+allWell+" within 30s")

	w.succeeds(t, "kill all -y")
	disabled := button("#overview", "Show me one write") + `?.hasAttribute("aria-disabled")`
	w.Wait(disabled)
	w.saveScreenshot(t, "all-down")
	w.succeeds(t, "start all; expect "+allWell+" within 30s")
	w.Wait(disabled + " === false")

	w.press("#motion", "hold -pace step")
	w.Click(button("nav", "Keys"))
	w.shows("#found", "city.*answers from its own state")
	w.saveScreenshot(t, "keys-in-pause")
}

// TestTabReplacesNodes: the buttons that add a node also work in kv.html, which has no server.
func TestTabReplacesNodes(t *testing.T) {
	siteFiles(t)
	t.Parallel()
	file, err := filepath.Abs(filepath.Join(*site, "kv.html"))
	if err != nil {
		t.Fatal(err)
	}
	w := openTab(t, "file://"+file)
	w.succeeds(t, "remove n3 -y")
	w.offers("n3", "removed", []click{addsAgain, addsLearner})
	w.choose(addsAgain)
	w.succeeds(t, "expect "+allWell+" within 30s; kill n3; wipe n3 -y")
	w.offers("n3", "wiped", []click{replaces, removesN3})
	w.choose(replaces)
	w.succeeds(t, "expect "+allWell+" within 30s")
	w.saveScreenshot(t, "replaced-in-tab")
}

// TestPageDropsStaleYes: a yes runs nothing if another tab has replaced the node meanwhile.
func TestPageDropsStaleYes(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.succeeds(t, "kill n3; wipe n3 -y")
	w.offers("n3", "wiped", []click{replaces, removesN3})
	w.Click(button("#details", replaces.label))
	w.shows("#question[open]", replaces.asks)
	w.succeeds(t, "remove n3 -y; add n3")
	w.says("n2 and n3 follow")
	w.Click(`document.querySelector("#question[open] button[value=yes]")`)
	w.shows("#candidates", "Nothing was run")
	w.succeeds(t, "expect "+allWell)
}
