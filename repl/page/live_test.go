//go:build slow

package page_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/script"
)

var laptop, phone = screen{1280, 720, false}, screen{390, 664, false}

// keepWriting lets another client write 100 times a second, until the test ends: a new key in busy/, and busy/hot.
func keepWriting(t *testing.T, c *client.Client) {
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	t.Cleanup(func() { stop(); writing.Wait() })
	writing.Go(func() {
		for n := 999999; ctx.Err() == nil; n-- { // each new key is the first of its folder
			key := []string{"busy/hot", fmt.Sprint("busy/", n)}[n%2]
			if _, err := c.Put(ctx, key, fmt.Append(nil, n)); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}

// leaveLists takes the pointer and the focus away from all lists.
func (w window) leaveLists() { w.Click(`document.querySelector("nav b")`) }

// touch clicks the empty line above the rows of a live list, which then has the pointer and the focus.
func (w window) touch(list string) {
	w.Wait(fmt.Sprintf(`document.querySelector("%s li")?.checkVisibility()`, list))
	const corner = `(p => (p.scrollIntoView({block: "nearest"}), p.getBoundingClientRect()))
		(document.querySelector(%q))`
	at := w.Eval[[2]float64](fmt.Sprintf("(({x, y}) => [x + 5, y + 5])("+corner+")", list+" > p"))
	w.Drag(at[0], at[1], at[0], at[1])
}

// rowsOf is the JavaScript for the names and places of the rows of a live list.
func rowsOf(list string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("%s li")].map(row =>
		/\d+/.exec((row.querySelector("strong, span") ?? row).textContent) + " at " +
		Math.round(row.getBoundingClientRect().top)).join()`, list)
}

// holdsStill checks that no row of a list moves until the list offers new ones.
func (w window) holdsStill(t *testing.T, list string) {
	t.Helper()
	before := w.Eval[string](rowsOf(list))
	w.shows(list+" > p", `\d+ new`)
	if after := w.Eval[string](rowsOf(list)); after != before {
		t.Fatalf("%s has moved from\n%s to\n%s", list, before, after)
	}
}

// awaitButtons waits until no button of a list is busy: all commands have ended, and a later frame has come.
func (w window) awaitButtons() {
	w.Wait(`!document.querySelector("#output .running")`)
	latest := module("playback.js") + ".then(p => p.latest().time)"
	w.Wait(fmt.Sprintf("%s.then(time => time > %f)", latest, w.Eval[float64](latest)))
}

// showChanges lets a phone show the changes in place of the keys, or the other way around.
func (w window) showChanges(shown bool) {
	const box = `document.querySelector("#show-changes input")`
	if w.Eval[bool](fmt.Sprintf("%s.checkVisibility() && %[1]s.checked !== %t", box, shown)) {
		w.Click(box)
	}
}

// TestPageListsHoldStill: each list holds still for each reason, and follows the store again without one.
func TestPageListsHoldStill(t *testing.T) {
	testsched.Long(t)
	for _, size := range []screen{laptop, phone} {
		t.Run(fmt.Sprint(size.width), func(t *testing.T) {
			s := oneNode(t)
			keepWriting(t, s.Env.Client)
			w := openKeys(t, s)
			w.Resize(size.width, size.height, false)
			check := func(list string) {
				t.Log(list, "under the pointer")
				w.touch(list)
				w.Eval[any]("document.activeElement.blur()")
				w.holdsStill(t, list)
				w.saveScreenshot(t, fmt.Sprint(size.width, "-", list[1:]))

				t.Log("the offer brings the new rows, and leaves the focus in the list")
				old := w.Eval[string](rowsOf(list))
				w.Click(button(list+" > p", ""))
				w.Wait(fmt.Sprintf("%s !== %q", rowsOf(list), old))
				w.holdsStill(t, list)

				t.Log("scrolled")
				w.Wait(fmt.Sprintf(`(ul => (ul.scrollTop = 9, ul.scrollTop))(document.querySelector("%s ul"))`, list))
				w.leaveLists()
				w.holdsStill(t, list)
				w.Eval[any](fmt.Sprintf(`void (document.querySelector("%s ul").scrollTop = 0)`, list))
				w.shows(list+" > p", "^$")
			}
			w.Click(button("#found ul", "busy/"))
			w.Wait(button("#found", "Show more"))
			check("#live-found")
			w.showChanges(true)
			check("#live-changes")

			t.Log("older changes continue those that are shown")
			w.touch("#live-changes")
			w.holdsStill(t, "#live-changes")
			w.Eval[any](`void (document.querySelector("#changes ul").scrollTop = 9)`)
			first := w.Eval[string](`document.querySelector("#changes strong").textContent`)
			w.Click(button("#changes", "Show more"))
			w.Wait(`document.querySelectorAll("#changes li").length > 20`)
			w.shows("#changes strong", "^"+first+"$")

			w.Click(button("#changes ul", "put busy/hot"))
			w.Wait(button("#versions", "Show more"))
			check("#live-versions")
			w.touch("#live-versions")
			w.Click(`document.querySelectorAll("#versions summary")[1]`)
			w.leaveLists()
			w.holdsStill(t, "#live-versions")
			w.shows("#versions li", "^old · ")

			t.Log("the lists of the column")
			w.touch("#live-keys")
			mustRun(t, s, "put a 1")
			w.holdsStill(t, "#live-keys")
			w.Click(button("nav", "Cluster"))
			w.succeeds(t, "get a")
			w.shows("#story", "get a")
			w.touch("#live-story")
			w.enter("get b")
			w.holdsStill(t, "#live-story")
			w.saveScreenshot(t, fmt.Sprint(size.width, "-live-story"))
		})
	}
}

// TestPageButtonsInALiveStore: each button of the tab Keys does what its row and its question have shown, or nothing.
func TestPageButtonsInALiveStore(t *testing.T) {
	t.Parallel()
	for _, size := range testsched.Size(t, []screen{laptop}, []screen{laptop, phone}) {
		t.Run(fmt.Sprint(size.width), func(t *testing.T) { clickKeyButtons(t, size) })
	}
}

func clickKeyButtons(t *testing.T, size screen) {
	other := oneNode(t)
	put := func(key, value string) uint64 {
		return orPanic(other.Env.Client.Put(t.Context(), key, []byte(value))).Revision
	}
	good := put("app/k", "good")
	put("app/k", "bad")
	mustRun(t, other, "put secret/db old; put app/gone 1; delete app/gone")
	mustRun(t, other, "txn 'put app/a 1; put app/b 1; put app/c 1; put secret/db new'")
	undo := fmt.Sprint("undo ", good+5)
	keepWriting(t, other.Env.Client)
	w := openKeys(t, other)
	w.Resize(size.width, size.height, false)
	look := func(name string) { w.saveScreenshot(t, fmt.Sprint(size.width, "-", name)) }
	answer := func(choice, command string) {
		before := w.Eval[int](runsOf(command))
		w.Click(choice)
		w.Wait(fmt.Sprintf("%s > %d", runsOf(command), before))
		w.awaitButtons()
	}

	t.Log("Take back reaches its row in a busy list")
	w.showChanges(true)
	w.shows("#changes ul", `put busy/\d`)
	w.touch("#live-changes")
	const newKey = `[...document.querySelectorAll("#changes li")].find(row => /put busy.\d/.test(row.textContent))`
	key := w.Eval[string](newKey + `.querySelector("bdi").textContent`)
	command := w.Eval[string](newKey + `.querySelector(".button").title`)
	w.holdsStill(t, "#live-changes")
	w.Click(newKey + `.querySelector(".button")`)
	w.shows("#asked samp", "^delete  "+key+" ")
	answer(answerYes, command)
	if orPanic(other.Env.Client.Get(t.Context(), key)).KV != nil {
		t.Errorf("%s has not deleted %s", command, key)
	}

	t.Log("the row and the question count the keys outside the folder")
	w.showChanges(false)
	w.Click(button("#found ul", "app/"))
	w.showChanges(true)
	w.shows("#changes li", `put 3 keys.*1 key outside app/\.`)
	w.Click(commandButton("#changes", undo))
	w.shows("#asked", `1 key outside app/\..*3 keys in app/ and 1 key in secret/\.`)
	look("undo")

	t.Log("after a write during the question, a button takes back the rest")
	put("app/a", "2")
	answer(answerYes, undo)
	mustRun(t, other, "expect get app/a == 2; expect get app/b == 1; expect get secret/db == new")
	look("conflict")
	w.Click(button("#output", "Take back the rest"))
	answer(answerNo, undo+" -partial")
	w.Click(commandButton("#changes", undo))
	w.Click(button("#output", "Take back the rest"))
	w.shows("#asked", "app/a at revision")
	put("app/c", "2")
	answer(answerYes, undo+" -partial")
	mustRun(t, other, "expect get app/a == 2; expect get app/c == 2; expect get secret/db == old")

	t.Log("Put back shows both values, and replaces no other")
	w.showChanges(false)
	w.Click(button("#found ul", "k"))
	w.touch("#live-versions")
	put("app/k", "worse")
	w.holdsStill(t, "#live-versions")
	revert := fmt.Sprint("revert app/k ", good)
	w.Click(commandButton("#versions", revert))
	w.shows("#asked samp", `^change  app/k\n-worse\n\+good\n`)
	look("revert")
	put("app/k", "fixed")
	answer(answerYes, revert)
	mustRun(t, other, "expect get app/k == fixed")
	look("revert-refused")
	w.Click(button("#output", "Ask again"))
	w.shows("#asked samp", `-fixed\n\+good\n`)
	answer(answerYes, revert)
	mustRun(t, other, "expect get app/k == good")
	w.shows("#versions li", "^now .*good")
	w.Click(button("#versions", "Show on each node"))
	w.data("n1", "good")

	t.Log("a reload keeps the tab and the folder, and Find has deleted keys")
	w.Click(button("nav", "Keys"))
	w.Reload()
	w.shows("#path", "^All keysapp/$")
	w.Click(`document.querySelector("#pattern")`)
	w.Type("gone")
	w.Click(button("#search", "Find"))
	w.shows("#found ul", "^app/gonedeleted$")
	look("deleted")
	w.Click(button("#found ul", "app/gone"))
	w.Click(commandButton("#versions", fmt.Sprint(" ", good+3)))
	w.shows("#asked samp", `^add +app/gone  1\n`)
	put("app/gone", "again")
	answer(answerYes, fmt.Sprint("revert app/gone ", good+3))
	mustRun(t, other, "expect get app/gone == again")
	w.Click(button("#versions", "Back"))
	w.Click(button("#path", "All keys"))
	w.shows("#found ul", "^app/.*busy/.*secret/")
}

// TestPageOffersNoRefusedWrite: a user starts with the changes that the grants cover, and gets no button in vain.
func TestPageOffersNoRefusedWrite(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	login := securedNode(t)
	reader := login("reader", client.Grants{Read: []string{"shop/", "stock/"}})
	writer, admin := login("writer", shopGrants), login("olga", client.Grants{Admin: true})
	mustRun(t, admin, "put shop/tea 3; txn 'put shop/tea 4; put stock/tea 1; put secret/db 1'")
	mustRun(t, admin, "set l = lease grant 1h; put shop/open yes -lease $l; lease revoke $l")
	mustRun(t, admin, "put stock/old 1; delete stock/old")
	rowsWithButtons := func(s *script.Session, want string) window {
		w := openKeys(t, s)
		w.shows("#changes h3", "shop/")
		w.shows("#changes li", `deleted shop/openA lease has ended\.$`)
		const commands = `[...document.querySelectorAll("#changes li .button")].map(b => b.title).join()`
		w.Wait(fmt.Sprintf("%s === %q", commands, want))
		w.Wait(button("#tools", "Write a key") + `.matches("[aria-disabled]")`)
		return w
	}
	w := rowsWithButtons(writer, "undo 4,undo 2")
	w.shows("#changes ul", "keys that you may not change")
	if text := w.Eval[string](`document.querySelector("#changes").textContent`); strings.Contains(text, "outside") {
		t.Errorf("a user is told of keys that the user may not read: %s", text)
	}
	w.saveScreenshot(t, "writer")

	w = rowsWithButtons(reader, "")
	w.shows("#changes ul", "1 key outside shop/")
	w.saveScreenshot(t, "reader")
	w.Click(button("#changes ul", "put shop/tea"))
	w.shows("#versions ul", "revision 3.*revision 2")
	w.Wait(`!document.querySelector("#versions li .button")`)
	w.Click(button("#versions", "Back"))
	w.Click(button("#changes [role=status]", "stock/"))
	w.shows("#changes ul", "deleted stock/old")
	w.Click(`document.querySelector("#pattern")`)
	w.Type("o\r")
	w.shows("#found ul", "shop/opendeletedstock/olddeleted$")
}

// TestPageOffersNoRefusedUndo: a lock and a version with a lease have no button, and other keys with such names have.
func TestPageOffersNoRefusedUndo(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	s := oneNode(t)
	mustRun(t, s, "set l = lease grant 1h")
	// These are the writes of a session that takes and releases the lock jobs.
	mustRun(t, s, "put jobs/$l-1 '' -lease $l; delete jobs/$l-1")
	mustRun(t, s, "put month/2026-12 1; delete month/2026-12")
	mustRun(t, s, "put door shut; put door open -lease $l; lease revoke $l")
	w := openKeys(t, s)
	const commands = `[...document.querySelectorAll("%s li .button")].map(b => b.title).join() === %q`
	w.Wait(fmt.Sprintf(commands, "#changes", "undo 7,undo 6,undo 5,undo 4"))
	w.shows("#changes ul", `deleted jobs/1-1Locks and elections.*put jobs/1-1Locks and elections`)
	w.Click(button("#changes ul", "put door"))
	w.Wait(fmt.Sprintf(commands, "#versions", "revert door 6"))
	w.shows("#versions li:nth-child(2)", "revert door 7 tries to put it back")
}

// TestPageShowsOlderVersions: the older versions of a busy key continue those that are shown.
func TestPageShowsOlderVersions(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	s := oneNode(t)
	write := func(times int) {
		for range times {
			mustRun(t, s, "put k v")
		}
	}
	write(35)
	w := openKeys(t, s)
	w.Click(button("#found ul", "k"))
	w.touch("#live-versions")
	write(40)
	w.holdsStill(t, "#live-versions")
	w.Click(button("#versions", "Show more"))
	w.Wait(`document.querySelectorAll("#versions li").length === 30`)
	w.shows("#live-versions > p", "At least 30 new versions")
	w.shows("#versions ul", `^old · revision 36 .*revision 7 `)
}

// TestPageForgetsErasedValues: lists that hold still keep their rows, but no erased value, and no button for one.
func TestPageForgetsErasedValues(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	for name, c := range map[string]struct{ before, after string }{
		"deleted": {before: "delete k"},
		"quiet":   {before: "put k new; put other 1"}, // this erasure makes no revision
		"busy":    {before: "put k new", after: strings.Repeat("; put k newer", 20)},
	} {
		t.Run(name, func(t *testing.T) {
			s := oneNode(t)
			mustRun(t, s, "put k secret1; put k secret2")
			w := openKeys(t, s)
			w.Click(button("#found ul", "k"))
			w.Click(`document.querySelectorAll("#versions summary")[1]`)
			w.shows("#live-keys", "secret2")
			w.touch("#live-keys")
			// The open row closes when its value is erased, so the focus has to hold the versions still.
			w.Eval[any](`document.querySelector("#live-versions").focus()`)
			mustRun(t, s, c.before)
			w.shows("#live-versions > p", "1 new version")
			w.awaitButtons()
			mustRun(t, s, "erase k -y"+c.after)
			w.shows("#versions ul", `revision 3 · no longer kept.*revision 2 · no longer kept`)
			w.Wait(`!document.querySelector("#versions li .button")`)
			w.Wait(`!/secret/.test(["#browser", "#keys"].map(part => document.querySelector(part).textContent))`)
		})
	}
}

// TestPageTellsBytesFromText: both lists of keys write the byte 01 in one way, and the text \x01 in another.
func TestPageTellsBytesFromText(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	s := oneNode(t)
	mustRun(t, s, `put "k\x01" byte; put 'k\x01' text`)
	w := openKeys(t, s)
	w.shows("#found ul", "^"+quoted(`k\x01k\\x01`)+"$")
	w.shows("#keys ul", "^"+quoted(`k\\x01textk\x01byte`)+"$")
}
