//go:build slow

package page_test

import (
	"fmt"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// atStep waits until a lesson shows a step.
func (w window) atStep(step int) { w.shows("#lesson .place", fmt.Sprintf(`%d of \d+$`, step)) }

// TestPageEndsFirstWrite: a command that only looks leaves the welcome, and its slow motion ends by itself.
func TestPageEndsFirstWrite(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.press("#tools", "why")
	w.Click(button("#welcome", "Show me one write"))
	w.says("Two of three have the write. It is committed.")
	w.shows("#write .now", "Everywhere")
	w.look(t, "first-write-ends")
	w.ran("release")
	w.shows("#speed output", "real time")
	w.shows("#write .now", "Everywhere")
}

// TestPageKeepsAnswer: the end of the first write and of its slow motion do not replace the answer of a later command.
func TestPageKeepsAnswer(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.Click(button("#welcome", "Show me one write"))
	w.shows("#write .now", ".")
	w.press("#tools", "why")
	w.ran("release")
	w.reads("#output .job:last-child", "^kv> why ?Now: ")
}

// TestPageLeadsOn: a pause, a wrong command and a projector are no dead ends in a lesson, and there is a way back.
func TestPageLeadsOn(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("learn 1.1")
	w.atStep(1)
	w.Click(`document.querySelector("#projector")`)
	w.press("#motion", "hold -pace step")
	w.press("#motion", "hold -pace 1.5s")
	w.press("#motion", "hold -pace step")
	w.press("#motion", "hold -pace 1.5s")
	w.enter("release; put city rome")
	w.shows("#lesson .remarks", "put city Rome")
	w.look(t, "remark")
	w.press("#motion", "hold -pace step")
	w.Click(button("#lesson", "Do it"))
	w.atStep(2)
	w.press("#lesson", "learn again")
	w.atStep(2)
	w.press("#lesson", "learn back")
	w.atStep(1)
}

// TestPageIgnoresSecondClick: neither a double click nor two quick clicks run a command twice.
func TestPageIgnoresSecondClick(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	click := func(words string, count int) {
		const event = `%s.dispatchEvent(new MouseEvent("click", { bubbles: true, detail: %d }))`
		w.Eval[any](fmt.Sprintf(event, button("#tools", words), count))
	}
	w.enter("hold -pace step")
	w.ran("hold -pace step")
	click("Write a key", 1)
	click("Write a key", 1)
	click("Why?", 2)
	w.answer("release")
	w.ran("put city Lima")
	if got := w.commands(); len(got) != 3 {
		t.Errorf("the commands are %q, want one put between hold and release", got)
	}
}

// TestPageRunsManyCommands: a browser has six connections to a server for all its tabs, but the page needs none of them
// for long.
func TestPageRunsManyCommands(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	for range 8 {
		w.enter("watch city")
	}
	w.Wait(`document.querySelectorAll("#output .running pre").length === 8`)
	w.answers(t, "put city Rome", "OK")
	w.tabTo("#line")
	w.Type("kil" + keyTab)
	w.Wait(`document.querySelector("#line").value === "kill "`)
}

// translate imitates the translation of a browser, which replaces each text node that it may translate by an element.
const translate = `(() => {
	const texts = [], walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
	while (walker.nextNode()) texts.push(walker.currentNode)
	for (const text of texts.filter(text => !text.parentElement.closest("[translate=no], script, style, font"))) {
		text.replaceWith(Object.assign(document.createElement("font"), { textContent: text.data.toUpperCase() }))
	}
})()`

// showsTranslated is shows on a page that is translated again whenever it changes.
func (w window) showsTranslated(selector, pattern string) {
	const text = `(%s, document.querySelector(%q)?.textContent ?? "")`
	w.Wait(fmt.Sprintf(`new RegExp(%q, "s").test(`+text+`)`, pattern, translate, selector))
}

// TestPageStaysTranslated: a translation stays until the words change. It leaves commands, keys and output alone.
func TestPageStaysTranslated(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("learn 1.1")
	w.atStep(1)
	w.answers(t, "put pet cat", "OK")
	w.Eval[any](translate)
	w.data("n3", "^pet = cat$") // the page has drawn again
	w.shows("#sentence", "^N1 LEADS IN TERM 2")
	w.shows("#lesson .task", "WRITE ROME .*put city Rome")
	w.shows("#lesson .go", "^DO ITput city Rome$")
	w.shows("#output", "put pet cat.*revision")

	w.Click(button("#lesson", "DO IT"))
	w.atStep(2)
	task := w.Eval[string](`document.querySelector("#lesson .task").textContent`)
	if strings.Contains(task, "ROME") {
		t.Errorf("the next step keeps words of the last one: %s", task)
	}

	t.Log("keys and values stay as they are in a prediction, in a question and in the headline")
	w.answer("learn skip; learn skip")
	w.atStep(4)
	w.showsTranslated("#lesson .task", `^CAN A CLIENT READ cat NOW\?$`)
	w.answer("learn stop; put fruit fig")
	w.enter("learn 1.2")
	w.showsTranslated("#question[open]", `keys \(.*fruit.*learn 1\.2`)
	w.Click(button("#question", "NO"))
	w.ran("learn 1.2") // the lesson begins all the same, and would end a hold
	w.enter("hold -pace step; put fruit <i>plum")
	w.says("One of three has the write.")
	w.Click(button("#output", "Cancel"))
	w.showsTranslated("#remark", `^NEXT, .*: fruit = <i>plum$`)
}

// smallScreens are a small phone, an iPhone's Safari upright and across, half of a laptop's screen, and a tablet.
var smallScreens = []screen{
	{360, 640, false}, {390, 664, false}, {844, 390, false}, {760, 720, false}, {760, 1000, false}, {1024, 768, false},
}

// layoutFaults is a JavaScript expression for what is wrong with the parts of the page.
const layoutFaults = `(() => {
	const all = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility())
	const isInView = element => {
		const { x, y, width } = element.getBoundingClientRect()
		return element.contains(document.elementFromPoint(x + width / 2, y + 10))
	}
	const isCut = e => e.scrollWidth > e.clientWidth + 1 || e.scrollHeight > e.clientHeight + 2
	return [
		...all("html, #sentence, #motion span, #tools span").filter(isCut)
			.map(e => e.textContent.slice(0, 50) + " is cut"),
		...all("[data-member], .task, .solved, [data-tab=cluster] #motion button")
			.filter(e => !isInView(e)).map(e => e.outerHTML.slice(0, 80) + " is out of view"),
		...all("header")
			.filter(e => e.getBoundingClientRect().bottom > all("#picture")[0].getBoundingClientRect().top + 1)
			.map(() => "the picture covers the headline"),
		...all("#timeline").filter(e => e.clientWidth < 100).map(() => "the timeline is too narrow"),
	]
})()`

// TestPageFitsSmallWindows: the nodes, the headline, the controls and the question of a lesson are in view.
func TestPageFitsSmallWindows(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	look := func(name string) {
		w.settle()
		for _, s := range smallScreens {
			w.Resize(s.width, s.height, s.dark)
			if faults := w.AwaitNone(layoutFaults); len(faults) > 0 {
				t.Errorf("%s at %d by %d: %s", name, s.width, s.height, strings.Join(faults, "; "))
			}
			w.saveScreenshot(t, fmt.Sprintf("%dx%d-%s", s.width, s.height, name))
		}
	}
	look("welcome")
	w.answer("learn 1.1; learn skip; learn skip; learn skip")
	w.atStep(4)
	look("prediction")
	w.answer("learn vanish")
	w.shows("#lesson .place", "^Challenge")
	look("challenge")
	w.answer("learn stop; put city Rome; kill n1")
	w.leader([]string{"n2", "n3"}, 1)
	look("election")

	t.Log("a phone has buttons that write, and that end slow motion")
	w.Resize(390, 664, false)
	w.press("#motion", "hold -pace step")
	w.press("#motion", "release")
	w.press("#tools", "put pet cat")
}
