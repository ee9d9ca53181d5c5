package page_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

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

func TestPage(t *testing.T) {
	if os.Getenv("KV_LONG") == "" {
		t.Skip("`make long` runs it")
	}
	w := open(t, 3)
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

	t.Log("a lesson")
	w.Click(`[...document.querySelectorAll("#tools button")].find(b => b.lastChild.textContent === "learn")`)
	w.press("#menu", "learn election")
	w.Wait(`/step 1 /.test(document.querySelector("#lesson").innerText)`)
	w.enter("leader")
	w.Wait(`/step 2 /.test(document.querySelector("#lesson").innerText)`)
	w.press("#lesson", "learn skip")
	w.Wait(`/step 3 /.test(document.querySelector("#lesson").innerText)`)
	w.press("#lesson", "learn stop")
	w.Wait(`document.querySelector("#lesson").hidden`)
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
