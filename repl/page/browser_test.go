//go:build slow

package page_test

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/page"
	"kv/repl/script"
	"kv/repl/shelltest/browse"
	"kv/repl/syntax"
)

// Special keys, as package kb of chromedp has them.
const keyTab, keyEscape, keyRight, keyUp = "\t", "\x1b", "\u0303", "\u0304"

// window is the page of a playground in a browser.
type window struct {
	*browse.Page
	names []string
}

// temporary returns a session on a temporary playground, whose lessons get fresh clusters.
func temporary(t *testing.T, nodes int, options ...client.Option) *script.Session {
	t.Helper()
	p, err := playground.Open(t.Context(), playground.Config{Nodes: nodes, FreePorts: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	c, err := client.Dial(p.Addresses(), options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	s := repl.New(repl.Config{Client: c, Playground: p, Out: io.Discard, Err: io.Discard})
	t.Cleanup(s.Close)
	return s
}

// open opens the page of a temporary playground.
func open(t *testing.T, nodes int) window {
	t.Helper()
	s := temporary(t, nodes)
	link, err := page.Open(s.Env)
	if err != nil {
		t.Fatal(err)
	}
	return window{browse.Open(t, link), s.Env.Playground.Names()}
}

// leader waits until one of these members leads, and n others follow. It returns the leader.
func (w window) leader(members []string, followers int) string {
	const leaders = `[...document.querySelectorAll(".leader:not(.separate) [data-member]")].map(e => e.dataset.member)`
	const following = `document.querySelectorAll(".member.follower:not(.separate)")`
	// The name is kept, because the next drawing may show no leader.
	w.Wait(fmt.Sprintf(`%s.length === 1 && %q.includes(window.leaderSeen = %s[0]) && %s.length === %d`,
		leaders, strings.Join(members, " "), leaders, following, followers))
	return w.Eval[string]("window.leaderSeen")
}

func (w window) others(name string) []string {
	return slices.DeleteFunc(slices.Clone(w.names), func(n string) bool { return n == name })
}

// module is the JavaScript that imports a module of the page. In a tab, the modules have no paths.
func module(name string) string {
	return fmt.Sprintf(`import((document.querySelector("[type=importmap]") ? "" : "/") + %q)`, name)
}

// settle waits until the picture has caught up with the cluster.
func (w window) settle() { w.Wait(module("playback.js") + ".then(p => p.isSettled())") }

// says waits until the sentences at the top have a text.
func (w window) says(text string) {
	w.Wait(fmt.Sprintf(`document.querySelector("header").textContent.includes(%q)`, text))
}

// ran waits until the output shows that a command has ended.
func (w window) ran(command string) { w.Wait(runsOf(command) + " > 0") }

// runsOf is the JavaScript for the number of times that the output shows a command as ended.
func runsOf(command string) string {
	const ended = `[...document.querySelectorAll("#output .job:not(.running) b")]`
	return fmt.Sprintf(`%s.filter(e => e.textContent === %q).length`, ended, command)
}

// tabTo presses Tab until the focus is on an element that a selector finds.
func (w window) tabTo(selector string) {
	w.Wait(fmt.Sprintf(`document.querySelector(%q)`, selector))
	for range 40 {
		if w.Eval[bool](fmt.Sprintf(`document.activeElement.matches(%q)`, selector)) {
			return
		}
		w.Type(keyTab)
	}
	w.Wait(fmt.Sprintf(`document.activeElement.matches(%q)`, selector))
}

// quoted returns a regular expression for a text.
func quoted(text string) string { return regexp.QuoteMeta(text) }

// press clicks the button for a command in a part of the page once it is enabled, and waits until the command has run.
func (w window) press(part, command string) {
	before := w.Eval[int](runsOf(command))
	const buttons = `[...document.querySelectorAll("%s button:not([aria-disabled])")]`
	const commandOf = `(b.querySelector("code")?.textContent ?? b.title.split("\n")[0])`
	w.Click(fmt.Sprintf(buttons+`.find(b => %s === %q)`, part, commandOf, command))
	w.Wait(fmt.Sprintf("%s > %d", runsOf(command), before))
}

// enter types a command.
func (w window) enter(command string) {
	const submit = `(line => { line.value = %q; line.form.requestSubmit() })(document.querySelector("#line"))`
	w.Eval[any](fmt.Sprintf(submit, command))
}

// shows waits until the text of the first element that a selector finds matches a regular expression.
func (w window) shows(selector, pattern string) {
	w.Wait(fmt.Sprintf(`new RegExp(%q, "s").test(document.querySelector(%q)?.textContent ?? "")`, pattern, selector))
}

// button is the JavaScript for the button in a part of the page whose text begins with some words.
func button(part, words string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("%s button")].find(b => b.textContent.startsWith(%q))`, part, words)
}

// link is the JavaScript for the link between two members.
func link(a, b string) string {
	return fmt.Sprintf(`document.querySelector('[data-link="%s %s"], [data-link="%s %s"]')`, a, b, b, a)
}

func member(name string) string {
	return fmt.Sprintf(`document.querySelector("[data-member=%s]")`, name)
}

// cutOff draws a line between a member and the two others.
func (w window) cutOff(name string) {
	var x, y [2]float64
	for i, other := range w.others(name) {
		const middle = `(({x, y, width, height}) => [x + width / 2, y + height / 2])(%s.getBoundingClientRect())`
		at := w.Eval[[2]float64](fmt.Sprintf(middle, link(name, other)))
		x[i], y[i] = at[0], at[1]
	}
	dx, dy := (x[1]-x[0])/3, (y[1]-y[0])/3
	w.Drag(x[0]-dx, y[0]-dy, x[1]+dx, y[1]+dy)
}

// openThree opens the page of three nodes, and waits until it shows their leader. With -site, they run in the tab.
func openThree(t *testing.T) window {
	t.Helper()
	if *site != "" {
		return openTab(t, serveSite(t))
	}
	w := open(t, 3)
	w.leader(w.names, 2)
	return w
}

// story waits until the list of what happened matches a regular expression.
func (w window) story(pattern string) { w.shows("#story", pattern) }

// data waits until the data column of a member matches a regular expression.
func (w window) data(name, pattern string) { w.shows("[data-log="+name+"] .data", pattern) }

// entry is the selector of the entries of a member that are in a state.
func entry(name, state string) string {
	return "[data-log=" + name + "] .entry:not(.housekeeping)." + state
}

func TestPage(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	first := w.leader(w.names, 2)
	w.says(first)

	t.Log("the leader is killed, and starts again")
	w.press("#tools", "kill "+first)
	second := w.leader(w.others(first), 1)
	w.says(second + " became leader")
	w.says("because " + first + ", the leader of term")
	w.Click(member(first))
	w.press("#details", "start "+first)
	w.leader([]string{second}, 2)

	t.Log("a link is cut")
	w.Click(link(first, second))
	pair := w.Eval[string](link(first, second) + ".dataset.link")
	w.press("#details", "cut "+pair)
	w.Wait(`document.querySelectorAll(".link.cut").length === 1`)
	w.press("#tools", "heal")
	w.Wait(`!document.querySelector(".link.cut")`)

	t.Log("a line cuts the leader off")
	second = w.leader(w.names, 2)
	w.cutOff(second)
	w.Wait(`document.querySelectorAll(".link.cut").length === 2`)
	third := w.leader(w.others(second), 1)
	w.says(third + " became leader")
	w.story("partition ")
	w.shows("#picture", "1 of 3: no majority")
	w.look(t, "split")
	w.Resize(360, 640, false)
	w.shows("#picture", "2 of 3: a majority")
	w.Resize(1280, 720, false)

	t.Log("the past has the old leader")
	w.tabTo("#timeline")
	w.Type("\u0306") // Home
	w.leader([]string{first}, 2)
	w.says(first + " leads in term 2")
	w.Click(button("#motion", "Back to now"))
	w.press("#tools", "heal")
	w.leader(w.names, 2)

	t.Log("a link is throttled")
	w.Click(link("n1", "n3"))
	w.press("#details", "throttle n1 n3 256kbit/s")
	w.shows(".link.slow text", "^256 kbit/s$")
}

// TestPageDrawsAtOnce: another moment or tab is drawn before the next click can land on the old one.
func TestPageDrawsAtOnce(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	first := w.leader(w.names, 2)
	w.press("#tools", "kill "+first)
	w.leader(w.others(first), 1)

	const home = `document.querySelector("#timeline").dispatchEvent(new KeyboardEvent("keydown", { key: "Home" }))`
	const past = "body.past #picture:not(.sliceable)"
	present := "body:not(.past) .member:not(.leader) [data-member=" + first + "]"
	for _, step := range []struct{ action, want string }{
		{home, past},
		{button("#motion", "Back to now") + ".click()", present},
		{home, past},
		{button("#tools", "Write a key") + ".click()", present},
		{button("nav", "Keys") + ".click()", "#keys h2"},
	} {
		// No timer can run between the action and the look.
		const look = `Promise.resolve(%s).then(() => document.querySelector(%q) !== null)`
		if !w.Eval[bool](fmt.Sprintf(look, step.action, step.want)) {
			t.Errorf("right after %s, the page has no %s", step.action, step.want)
			w.shows(step.want, ".")
		}
	}
}

// TestPageKeys: keys and values are text, however long or binary they are.
func TestPageKeys(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter(`put <b>a</b> "<img src=x onerror=document.title='run'>"`)
	w.enter(`put <b>` + strings.Repeat("W", 200) + ` "\xff\x00\xe2\x80\xae` + strings.Repeat("界", 300) + `"`)
	w.Wait(`document.querySelectorAll("` + entry("n3", "applied") + `").length === 2`)
	w.look(t, "long-keys")
	w.Click(button("nav", "Keys"))
	w.shows("#keys", "<b>a<.b><img src=x")
	w.Wait(`!document.querySelector("img, #keys b, #picture b, #output pre b") && document.title === "kv"`)

	t.Log("a question is asked first")
	w.enter("delete -prefix <b>")
	w.Click(`document.querySelector("#question[open] button[value=no]")`)
	w.shows("#output", "Nothing")
	w.answers(t, "get <b>a</b>", "<img src=x")
	w.shows("#keys h2", "^2 keys$")
	w.enter("delete -prefix <b>")
	w.Click(`document.querySelector("#question[open] button[value=yes]")`)
	w.Wait(`!document.querySelector("#keys li")`)
}

// TestPageCommandLine: Tab completes, and the arrow keys recall.
func TestPageCommandLine(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	holds := func(text string) { w.Wait(fmt.Sprintf(`document.querySelector("#line").value === %q`, text)) }
	w.tabTo("#line")
	w.Type("put 'my city' Rome\r")
	w.ran("put 'my city' Rome")
	w.Type("get m" + keyTab)
	w.Wait(`document.querySelector("#line").value.includes("city")`)
	w.Type("\r")
	w.shows("#output .job:last-child pre", "^Rome")
	w.Type("kil" + keyTab)
	holds("kill ")
	w.Type("n" + keyTab)
	w.shows("#candidates", "^n1 +n2 +n3$")
	w.Type(keyUp + keyUp)
	holds("put 'my city' Rome")
}

// TestPageCompletesFolders: Tab goes on after a folder, and offers no key that would be a flag.
func TestPageCompletesFolders(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.tabTo("#line")
	const put = "put app/port 80; put -- -prefix x"
	w.Type(put + "\r")
	w.ran(put)
	for _, step := range [][2]string{{"delete ", "delete app/"}, {"", "delete app/port "}} {
		w.Type(step[0] + keyTab)
		w.Wait(fmt.Sprintf(`document.querySelector("#line").value === %q`, step[1]))
	}
	w.saveScreenshot(t, "folder")
}

// TestPageLesson: the course leads into a lesson, and the page goes on with each fresh cluster.
func TestPageLesson(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.Click(button("nav", "Course"))
	w.Click(button("#course", "1.2"))
	w.shows("#lesson .place", `^Lesson 1\.21 of`)
	for step := 1; !w.Eval[bool](`/done$/.test(document.querySelector("#lesson .place").textContent)`); {
		w.Click(`document.querySelector("#lesson :is(.go, .choice)")`)
		step++
		w.shows("#lesson .place", fmt.Sprintf(`(%d of \d+|done)$`, step))
	}
	w.shows("#output", "kv> kill n1")
	w.leader(w.others("n1"), 2)
	w.press("#lesson", "learn next")
	w.shows("#lesson .place", `^Lesson 1\.31 of`)
	w.leader([]string{"n1"}, 2)
	w.press("#lesson", "learn stop")
	w.Wait(`!document.querySelector("#lesson").checkVisibility()`)
	w.Click(button("nav", "Course"))
	w.shows("#chapters", `1 of \d+ lessons done`)
}

// TestPageWithoutMajority: commands and numbers while nothing can be written.
func TestPageWithoutMajority(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("watch city")
	w.shows("#output", "Watching")
	w.enter("put city Rome; load 200 -keys 50")
	w.shows("#output", "city  Rome")
	w.ran("put city Rome; load 200 -keys 50") // its output moves the button
	w.Click(button("#output", "Cancel"))
	w.Wait("!" + button("#output", "Cancel"))
	w.shows("#reads dd", "^[1-9]")

	w.enter("kill n2; kill n3 -y")
	w.story("turned away [1-9][0-9]+ attempts")
	w.enter("put city Oslo")
	w.shows("#client", "put city Oslo.*waits for OK")
	w.Click(button("#output", "Cancel"))
	w.shows("#output", "error: ")
	w.shows("#client", "got no OK")
	w.shows("#numbers", `No majority.*Writes a second0Reads a second0`)
	w.Wait(`(lines => new Set(lines).size === lines.length)([...document.querySelectorAll("#story li")]
		.map(e => e.textContent.replace(/\d+ attempts?/, "")).filter(text => /turned away/.test(text)))`)
	w.Wait(button("#overview", "Stop the load"))
}

// TestPageMechanism: timers, each node's own data, and the entries of the logs.
func TestPageMechanism(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("put pet <i>cat")
	w.data("n3", "^pet = <i>cat$")
	w.enter("isolate n3; put pet dog")
	w.shows(".member.separate .role", "cut off")
	w.data("n2", "^pet = dog$")
	w.data("n3", "^pet = <i>cat$")
	w.Click(button("nav", "Keys"))
	w.Click(button("#keys", "pet"))
	w.data("n3", "^B <i>cat old$")
	w.Click(`document.querySelector("[data-log=n3] .own")`)
	w.Click(button("#values", "Stop following"))

	t.Log("a dead leader has the entry that it has just committed")
	w.Click(`document.querySelector("#projector")`) // otherwise the entries of the next leader take all the room
	w.enter("heal; put pet <b>fish; kill n1")
	w.leader(w.others("n1"), 1)
	w.settle()
	w.Click(fmt.Sprintf(`document.querySelector("%s[aria-label*=fish]")`, entry("n1", "applied")))
	w.shows("#details", "of n1, term 2, applied.*put pet <b>fish")
}

// TestPageFirstWrite: the first screen's write goes through its stages, and the keys pause it and step.
func TestPageFirstWrite(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.shows("#welcome", "Three real Raft.nodes")
	w.shows(`#welcome [title="hold -pace 1.5s; put city Rome"]`, "^Show me one write$")
	w.look(t, "welcome")
	w.Type(" ")
	w.ran("hold -pace step")
	w.enter("put city Rome")
	w.shows("#write .now", "Stored")
	w.shows(entry("n1", "stored"), "term 2 city = Rome stored")
	w.shows("#client", "put city Rome.*waits for OK")
	w.shows("[data-log=n2] .ghost", "city = Romeon its way")
	w.look(t, "first-write")
	w.Click(`document.querySelector(".message.next .box")`)
	w.shows("#details", `n1 → n\d: .*AppendEntries.*term2`)
	w.Click(member("n1"))
	w.shows("#details", `currentTerm2.*votedFor.*commitIndex\d.*lastApplied\d.*nextIndex.*matchIndex`)
	w.Click(`document.querySelector("#fields")`)
	w.shows("[data-log=n2] .progress", "matchIndex 12")

	t.Log("one step takes the entry to one follower, and commits nothing")
	w.Click(`document.querySelector("#sentence")`)
	w.Type(keyEscape + keyRight)
	w.says("Two of three have the write. n1 does not know that yet.")
	w.Type(" ")
	w.shows("#write .now", "Everywhere")
	w.shows("#client", "got OK")
	w.shows("[data-log=n2] .progress", "matchIndex 13")
	w.data("n3", "^city = Rome$")
	w.Type("+")
	w.ran("hold -pace 1s")
}

// TestFiveNodes: the majority of a split network goes on.
func TestFiveNodes(t *testing.T) {
	w := open(t, 5)
	w.leader(w.names, 4)
	w.enter("transfer n1") // the leader must be in the minority, also if a busy machine has caused an election
	w.leader([]string{"n1"}, 4)
	w.enter("partition n1 n2 | n3 n4 n5")
	w.leader([]string{"n3", "n4", "n5"}, 2)
	w.Wait(`document.querySelectorAll(".link.cut").length === 6`)
	w.shows(".split", "2 of 5: no majority3 of 5: a majority")
}

// TestSevenNodesUnderLoad: the picture stays readable.
func TestSevenNodesUnderLoad(t *testing.T) {
	testsched.Long(t)
	w := open(t, 7)
	w.leader(w.names, 6)
	w.enter("load 1000")
	w.shows("[data-log=n7] .fold", `\d entries`)
	w.look(t, "seven-nodes")
}

// TestPageRunsNoLink: only a tab runs the commands of a link. Here they could reach a real cluster.
func TestPageRunsNoLink(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := open(t, 1)
	w.Wait(`document.querySelector("#welcome")`)
	w.Go(w.Eval[string]("location.href") + "#lesson=1.1&run=put%20a%201")
	w.Wait(`document.querySelector("#welcome")`)
	w.Eval[any](`location.hash = "run=put a 1"`)
	w.Wait(`location.hash === ""`)
	w.enter("get a")
	w.shows("#output", `^kv> get akey not found$`)
}

// TestPagePaste: several pasted lines are one value, or nothing is pasted.
func TestPagePaste(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := open(t, 1)
	const text = "A=\"$b\"\r\n\t# it's \\n é 🙂\n"
	pasteAfter := func(before string) string {
		return w.Eval[string](fmt.Sprintf(`(line => {
			const clipboardData = new DataTransfer()
			clipboardData.setData("text/plain", %q)
			line.dispatchEvent(new Event("blur")) // removes the last remark
			line.value = %q
			line.dispatchEvent(new ClipboardEvent("paste", { clipboardData }))
			return line.value
		})(document.querySelector("#line"))`, text, before))
	}
	for _, before := range []string{"", "get a; ", "put k 'x "} {
		if got := pasteAfter(before); got != before {
			t.Errorf("after %q, the line is %q", before, got)
		}
		w.shows("#candidates", "^Nothing was pasted")
	}
	statements, err := syntax.Parse(pasteAfter("put 'my key' "))
	if err != nil || len(statements) != 1 || len(statements[0].Words) != 3 || statements[0].Words[2].Text != text {
		t.Errorf("the line is %+v, %v", statements, err)
	}
}
