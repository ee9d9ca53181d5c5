package page_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"kv/node/testsched"
	"kv/repl"
	"kv/repl/internal/browse"
	"kv/repl/internal/transcript"
	"kv/repl/page"
)

// window is the page of a playground in a browser.
type window struct {
	*browse.Page
	names []string
}

func open(t *testing.T, nodes int) window {
	t.Helper()
	s := transcript.Start(t, repl.Commands, nodes)
	link, err := page.Open(s.Env)
	if err != nil {
		t.Fatal(err)
	}
	return window{browse.Open(t, link), s.Env.Playground.Names()}
}

// leader waits until one of these members leads, and n others follow. It returns the leader.
func (w window) leader(members []string, followers int) string {
	const leaders = `[...document.querySelectorAll(".member.leader")].map(e => e.dataset.member)`
	w.Wait(fmt.Sprintf(`%s.length === 1 && %q.includes(%s[0]) && document.querySelectorAll(".member.follower").length === %d`,
		leaders, strings.Join(members, " "), leaders, followers))
	return browse.Eval[string](w.Page, leaders+"[0]")
}

func (w window) others(name string) []string {
	return slices.DeleteFunc(slices.Clone(w.names), func(n string) bool { return n == name })
}

// says waits until the sentence at the top has a text.
func (w window) says(text string) {
	w.Wait(fmt.Sprintf(`document.querySelector("#sentence").textContent.includes(%q)`, text))
}

// ran waits until the page lists a command among what happened.
func (w window) ran(command string) {
	w.Wait(fmt.Sprintf(`[...document.querySelectorAll("#story .command")].some(e => e.textContent === %q)`, command))
}

// press clicks the button for a command in a part of the page, and waits until the command has run.
func (w window) press(part, command string) {
	w.Click(fmt.Sprintf(`[...document.querySelectorAll("%s button")].find(b => b.lastChild.textContent === %q)`, part, command))
	w.ran(command)
}

// enter types a command.
func (w window) enter(command string) {
	browse.Eval[any](w.Page, fmt.Sprintf(`(() => { document.querySelector("#line").value = %q; document.querySelector("#shell").requestSubmit() })()`, command))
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
		at := browse.Eval[[2]float64](w.Page, fmt.Sprintf(`(({x, y, width, height}) => [x + width / 2, y + height / 2])(%s.getBoundingClientRect())`, link(name, other)))
		x[i], y[i] = at[0], at[1]
	}
	dx, dy := (x[1]-x[0])/3, (y[1]-y[0])/3
	w.Drag(x[0]-dx, y[0]-dy, x[1]+dx, y[1]+dy)
}

// openThree opens the page of three nodes, and waits until it shows their leader.
func openThree(t *testing.T) window {
	t.Helper()
	w := open(t, 3)
	w.leader(w.names, 2)
	return w
}

func TestPage(t *testing.T) {
	testsched.Long(t)
	w := openThree(t)
	first := w.leader(w.names, 2)
	w.says(first)

	t.Log("the leader is killed, and starts again")
	w.press("#tools", "kill "+first)
	second := w.leader(w.others(first), 1)
	w.says(second + " became leader")
	w.says("because " + first + ", the leader of term")
	w.Click(member(first))
	w.press("#menu", "start "+first)
	w.leader([]string{second}, 2)

	t.Log("a link is cut")
	w.Click(link(first, second))
	pair := browse.Eval[string](w.Page, link(first, second)+".dataset.link")
	w.press("#menu", "cut "+pair)
	w.Wait(`document.querySelectorAll(".link.cut").length === 1`)
	w.press("#tools", "heal")
	w.Wait(`!document.querySelector(".link.cut")`)

	t.Log("a line cuts the leader off")
	second = w.leader(w.names, 2)
	w.cutOff(second)
	w.Wait(`document.querySelectorAll(".link.cut").length === 2`)
	third := w.leader(w.others(second), 1)
	w.says(third + " became leader")
	w.Wait(fmt.Sprintf(`[...document.querySelectorAll("#story .command")].some(e => /^partition .*%s/.test(e.textContent))`, second))
	w.press("#tools", "heal")
	w.leader(w.names, 2)

	t.Log("keys and values are text")
	w.enter(`put <b>a</b> "<img src=x onerror=document.title='run'>"`)
	w.enter("put <b>c 2")
	w.Wait(`document.querySelectorAll("#keys li").length === 2 && /<b>a<.b><img src=x/.test(document.querySelector("#keys").textContent)`)
	w.Wait(`!document.querySelector("img, #keys b, #story b") && document.title === "kv"`)

	t.Log("a question is asked first")
	w.enter("delete -prefix <b>")
	w.Click(`document.querySelector("#question[open] button[value=no]")`)
	w.Wait(`/Nothing/.test(document.querySelector("#shell output").textContent) && document.querySelectorAll("#keys li").length === 2`)
	w.Wait(`!/delete/.test(document.querySelector("#story").textContent)`)
	w.enter("delete -prefix <b>")
	w.Click(`document.querySelector("#question[open] button[value=yes]")`)
	w.Wait(`!document.querySelector("#keys li")`)

	t.Log("a link is throttled")
	w.Click(link(first, w.others(first)[0]))
	pair = browse.Eval[string](w.Page, link(first, w.others(first)[0])+".dataset.link")
	w.press("#menu", "throttle "+pair+" 256kbit/s")
	w.shows(".link.slow text", "^256 kbit/s$")
}

// TestPageLesson: a lesson shows the commands that it runs, and ends on the cluster that it describes.
func TestPageLesson(t *testing.T) {
	testsched.Long(t)
	w := openThree(t)
	w.Click(button("#tools", "Lessons"))
	w.Click(button("#menu", "1. "))
	w.shows("#lesson h2", `step\s1\s`)
	w.enter("leader")
	w.shows("#lesson h2", `step\s2\s`)
	w.press("#lesson", "learn skip")
	w.Wait(`document.querySelector("#line").value === "kill n1"`)
	w.Wait(`/2 of 3 voters/.test(document.querySelector("#shell output").textContent + document.querySelector("#answer").textContent)`)
	w.shows("#lesson h2", `step\s3\s`)
	w.enter("why")
	w.shows("#lesson h2", `step\s4\s`)

	t.Log("a node that starts is not cut off")
	w.leader(w.others("n1"), 1)
	browse.Eval[any](w.Page, fmt.Sprintf(`(n1 => { window.words = ""; new MutationObserver(() => { words += n1.ariaLabel }).observe(n1, {attributes: true}) })(%s)`, member("n1")))
	w.enter("start n1")
	w.shows("#lesson .task", "^Next: Two of three")
	w.leader(w.others("n1"), 2)
	if words := browse.Eval[string](w.Page, "words"); !strings.Contains(words, "follower") || strings.Contains(words, "cut off") || strings.Contains(words, "leader,") {
		t.Errorf("n1 was labelled %s", words)
	}
	w.press("#lesson", "learn next")
	w.shows("#lesson h2", `^2\. .*step\s1\s`)
	w.leader([]string{"n1"}, 2)
	w.press("#lesson", "learn stop")
	w.Wait(`document.querySelector("#lesson").hidden`)
}

// TestPageWithoutMajority: commands and numbers while nothing can be written.
func TestPageWithoutMajority(t *testing.T) {
	testsched.Long(t)
	w := openThree(t)
	w.enter("watch color")
	w.shows("#answer", "Watching")
	w.enter("put color red; load 200 -keys 50")
	w.shows("#answer", "color  red")
	w.Click(button("#answer", "Cancel"))
	w.Wait("!" + button("#answer", "Cancel"))
	w.shows("#keys ul", `^colorredload/…\d+ keys$`)
	w.shows("#reads dd", "^[1-9]")

	w.enter("kill n2; kill n3 -y")
	w.shows("#story", "turned away [1-9][0-9]+ attempts")
	w.enter("put color blue")
	w.shows("#answer", "Waiting")
	w.Click(button("#answer", "Cancel"))
	w.shows("#answer", "error: ")
	w.shows("#numbers", `No majority.*Writes/s0\s*Reads/s0`)
	w.Wait(`(lines => new Set(lines).size === lines.length)([...document.querySelectorAll("#story li")].map(e => e.textContent.replace(/\d+ attempts?/, "")).filter(text => /turned away/.test(text)))`)
	w.Wait(button("#tools", "Stop the load"))
}

// TestPageMechanism: heartbeats, each node's own value, and the entries of the logs.
func TestPageMechanism(t *testing.T) {
	testsched.Long(t)
	w := openThree(t)
	w.enter("put color <i>red")
	w.Click(button("#keys", "color"))
	w.shows("[data-member=n3] .own text", "^<i>red$")
	w.Wait(`!document.querySelector(".silence.late")`)
	w.enter("isolate n3; put color blue")
	w.Wait(`document.querySelector("[data-member=n3] .silence").getAttribute("stroke-dasharray") === "1.00 1"`)
	w.shows("[data-member=n3] .own text", `^<i>red \(old\)$`)
	w.shows("[data-member=n2] .own text", "^blue$")
	w.shows("[data-member=n3] .role", "cut off")

	t.Log("a dead leader has the entry that it has just committed")
	w.enter("heal; put color <b>green; kill n1")
	const writes = `document.querySelectorAll(".log:first-child .applied:not(.housekeeping)")`
	w.Wait(writes + `.length === 3 && document.querySelector(".log.down .housekeeping")`)
	w.Click(writes + "[2]")
	w.shows("#entry", "of n1, term 2, applied.*put color <b>green$")
}

// TestPageSlowMotion: a write waits for the steps, and a click shows the fields of the Raft paper.
func TestPageSlowMotion(t *testing.T) {
	testsched.Long(t)
	w := openThree(t)
	w.press("#motion", "hold -pace 1.5s")
	w.press("#motion", "hold -pace step")
	w.enter("put color <i>red")
	w.shows("#answer", "Waiting")
	details := func(element, pattern string) {
		w.Click(fmt.Sprintf("document.querySelector(%q)", element))
		w.shows("#facts", pattern)
		browse.Eval[any](w.Page, `document.querySelector("#menu").hidePopover()`)
	}
	details(".held.next", `n\d → n\d: .*AppendEntries.*term\d`)
	details(".member.leader", `currentTerm\d.*votedFor.*commitIndex\d.*lastApplied\d.*nextIndex.*matchIndex`)

	t.Log("steps are taken, each after the last has ended, until the write is done")
	const done = `[...document.querySelectorAll("#story .command:not(.failed, .unknown)")].some(e => e.textContent === "put color <i>red")`
	const idle = `(document.querySelector("#line").value !== "deliver" || document.querySelector("#shell output").textContent !== "…")`
	w.Wait(done + " || " + idle + " && " + button("#motion", "Step") + ".click()")
	details("#caption button:not(.none)", `n\d → n\d: .*AppendEntries`)
	w.press("#motion", "release")
	w.Wait(`document.querySelector("#caption").hidden && !/deliver/.test(document.querySelector("#story").textContent)`)
}

// TestFiveNodes: the majority of a split network goes on.
func TestFiveNodes(t *testing.T) {
	w := open(t, 5)
	old := w.leader(w.names, 4)
	others := w.others(old)
	w.enter(fmt.Sprintf("partition %s %s | %s", old, others[0], strings.Join(others[1:], " ")))
	w.leader(others[1:], 2)
	w.Wait(`document.querySelectorAll(".link.cut").length === 6`)
	w.Wait(`/3 of 5/.test(document.querySelector("#quorum").textContent)`)
	w.enter("heal")
	w.leader(w.names, 4)
}

// TestPicture takes the picture of the README, into the file that KV_PICTURE names.
func TestPicture(t *testing.T) {
	file := os.Getenv("KV_PICTURE")
	if file == "" {
		t.Skip("`make picture` runs it")
	}
	w := open(t, 3)
	first := w.leader(w.names, 2)
	for _, pair := range []string{"color blue", "city Rome", "greeting hello"} {
		w.enter("put " + pair)
		w.ran("put " + pair)
	}
	w.press("#tools", "kill "+first)
	w.leader(w.others(first), 1)
	w.says("because " + first)
	w.Wait(`!document.querySelector("#logs .proposed:not(.legend *)")`) // all is applied
	if err := os.WriteFile(file, w.Screenshot(), 0o644); err != nil {
		t.Fatal(err)
	}
}
