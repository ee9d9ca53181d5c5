//go:build slow

package page_test

import (
	"fmt"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/page"
	"kv/repl/shelltest/browse"
)

// step delivers the message that the frames call the next one.
func (w window) step() {
	next := module("playback.js") + ".then(p => p.latest().held.find(m => m.next)?.id)"
	w.Wait(next)
	id := w.Eval[int](next)
	command := fmt.Sprint("deliver ", id)
	w.enter(command)
	w.ran(command)
	w.Wait(fmt.Sprintf("%s.then(id => id !== %d)", next, id))
}

// TestPageShowsMajority: two of three nodes commit a write while the third lacks it.
func TestPageShowsMajority(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("hold -pace step; put city Rome")
	w.says("One of three has the write.")
	w.Wait(`document.querySelectorAll(".ghost").length === 2`)
	w.step()
	w.step()
	w.says("Two of three have the write. It is committed.")
	w.shows("#client", "got OK")
	w.Wait(`document.querySelectorAll(".entry").length === 2 && document.querySelectorAll(".ghost").length === 1`)
	w.look(t, "majority")
}

// TestPageShowsWrites: after four puts and an election, each running node shows them in its log and in its data.
func TestPageShowsWrites(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("put city Rome; put color blue; put pet cat; put river Nile; kill n1")
	w.leader(w.others("n1"), 1)
	w.Wait(module("playback.js") + ".then(p => p.latest().members.filter(m => m.applied === 18).length === 2)")
	w.settle()
	for _, name := range w.others("n1") {
		w.shows("[data-log="+name+"]", "city = Rome.*color = blue.*pet = cat.*river = Nile.*city = Rome")
		w.data(name, "^city = Romecolor = bluepet = catriver = Nile$")
	}
	w.look(t, "four-writes")
}

// TestPageShowsWriteSentAgain: the client repeats a write whose leader was killed, and the picture says so.
func TestPageShowsWriteSentAgain(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("hold -pace step; put city Rome")
	w.says("One of three has the write.")
	w.enter("kill n1")
	w.shows("#client", "put city Rome.*sent again.*waits for OK")
	w.enter("release")
	w.shows("#client", "put city Rome.*sent again.*got OK")
	w.look(t, "sent-again")
}

// TestPageShowsLastCommit: a node that was killed is drawn with what it had applied, even if no frame has seen that
// and no running node knows it.
func TestPageShowsLastCommit(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.enter("kill n3; put city Rome; kill n1 -y; restart n2")
	w.shows(entry("n2", "stored"), "Rome")
	w.shows(entry("n1", "applied"), "Rome")
}

// TestTimelineHoldsStill: the timeline keeps its place when it is pressed, and no button beside it is cut.
func TestTimelineHoldsStill(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	s, _ := elsewhere(t)
	link, err := page.Open(s.Env)
	if err != nil {
		t.Fatal(err)
	}
	const box = `(e => [e.offsetLeft, e.offsetTop, e.offsetWidth].join())(document.querySelector("#timeline"))`
	const cut = `[...document.querySelectorAll("#motion span")]
		.filter(e => e.scrollWidth > e.clientWidth).map(e => e.textContent).join()`
	for _, w := range []window{openThree(t), {Page: browse.Open(t, link)}} {
		w.Wait(`document.querySelector(".member.leader")`)
		w.enter("put a 1") // on a phone, the welcome hides the timeline
		w.data("n1", "a = 1")
		for _, size := range []screen{{1280, 720, false}, {1100, 720, false}, {390, 844, false}} {
			w.Resize(size.width, size.height, size.dark)
			w.tabTo("#timeline")
			before, cutBefore := w.Eval[string](box), w.Eval[string](cut)
			w.Type("\u0306") // Home
			w.Wait(`document.body.matches(".past")`)
			if after, words := w.Eval[string](box), cutBefore+w.Eval[string](cut); after != before || words != "" {
				t.Errorf("at %d, the timeline moves from %s to %s, and %q is cut", size.width, before, after, words)
			}
			w.Click(button("#motion", "Back to now"))
		}
	}
}
