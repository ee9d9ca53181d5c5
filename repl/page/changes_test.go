//go:build slow

package page_test

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/browse"
	"kv/repl/syntax"
)

const (
	answerYes = `document.querySelector("#question[open] button[value=yes]")`
	answerNo  = `document.querySelector("#question[open] button[value=no]")`
)

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// securedNode starts a secured cluster of one node. login adds a user, and returns a shell of that user.
func securedNode(t *testing.T, tune ...func(*node.Config)) (login func(string, client.Grants) *script.Session) {
	c := testcluster.Start(t, 1, tune...)
	return func(name string, grants client.Grants) *script.Session {
		s := repl.New(repl.Config{Client: c.AddUser(name, grants).Dial(patient), Out: io.Discard, Err: t.Output()})
		t.Cleanup(s.Close)
		return s
	}
}

var shopGrants = client.Grants{Read: []string{"shop/"}, Write: []string{"shop/"}}

func mustRun(t *testing.T, s *script.Session, line string) {
	t.Helper()
	if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
		t.Fatalf("%s: exit code %d", line, code)
	}
}

// openKeys opens the tab Keys of a shell's page.
func openKeys(t *testing.T, s *script.Session) window {
	w := window{Page: browse.Open(t, orPanic(page.Open(s.Env)))}
	w.Wait(member("n1"))
	w.Click(button("nav", "Keys"))
	return w
}

// commandButton is the JavaScript for the button in a list whose command ends with some words.
func commandButton(list, end string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("%s li .button")].find(b => b.title.endsWith(%q))`, list, end)
}

// TestPageTakesBackOneRevision: the changes of a folder name their authors, and a button takes back only one of them.
func TestPageTakesBackOneRevision(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	login := securedNode(t)
	deploy, pricing := login("deploy", shopGrants), login("pricing", shopGrants)
	mustRun(t, pricing, "put shop/tea 3; put shop/milk 1")
	mustRun(t, deploy, "txn 'put shop/tea 30; delete shop/milk'")
	w := openKeys(t, login("olga", client.Grants{Admin: true}))
	w.Click(button("#found ul", "shop/"))
	w.shows("#changes h3", "shop/")
	mustRun(t, pricing, "put shop/bread 2")
	w.shows("#changes li", `^5 · \S+ by pricingput shop/bread`)
	w.shows("#changes li:nth-child(2)", `^4 · \S+ by deployput 1 key, deleted 1 key`)

	t.Log("a deleted key has its versions, also on a phone")
	w.Resize(390, 664, false)
	w.Click(`document.querySelector("#show-changes")`)
	w.Click(`document.querySelector("#changes summary")`)
	w.Click(button("#changes", "deleted shop/milk"))
	w.shows("#versions ul", `^now · revision 4 · deleted · \S+ by deploy.*revision 3 · 1 B · \S+ by pricing`)
	w.Click(button("#versions", "Back"))

	w.Click(commandButton("#changes", "undo 4"))
	w.shows("#asked samp", `^change  shop/tea\n-30\n\+3\n`)
	w.Click(answerYes)
	w.Click(button("#changes", "1 new change")) // a row is open
	w.shows("#changes li", `^6 · \S+ by olgaput 2 keys`)
	w.Wait(`document.querySelector("#output").getBoundingClientRect().bottom < innerHeight`)
	mustRun(t, pricing, "expect get shop/tea == 3; expect get shop/milk == 1; expect get shop/bread == 2")

	w.succeeds(t, "compact 6 -y; put shop/tea 4")
	w.shows("#changes [role=status]", "^Older changes are gone: the history begins after revision 5")
}

// TestPageNamesLostChanges: a quiet folder keeps its changes in the list, although a busy one beside it has lost some.
func TestPageNamesLostChanges(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	login := securedNode(t, func(c *node.Config) { c.HistoryRevisions, c.HistoryBytes = 5, 20_000 })
	deploy := login("deploy", shopGrants)
	mustRun(t, deploy, "put shop/prices/tea 30; txn 'put shop/prices/milk 10; put shop/visits/n 0'")
	for range 12 {
		mustRun(t, deploy, "put shop/visits/n "+strings.Repeat("x", 2000))
	}
	w := openKeys(t, deploy)
	w.Click(button("#found ul", "shop/"))
	w.shows("#changes [role=status]", `Older changes are lost in shop/visits/ up to revision \d+\.`)
	w.shows("#changes li:last-child", `^2 · \S+ by deployput shop/prices/teaTake back`)
	w.shows("#changes li:nth-last-child(2)", `put shop/prices/milkOther changes of this revision are lost\.$`)
	w.Eval[any](`document.querySelector("#changes [role=status]").scrollIntoView()`)
	w.saveScreenshot(t, "lost-changes")
}

// TestPagePutsBackAVersion: the button asks first, and its key is never a flag, a wildcard or a command.
func TestPagePutsBackAVersion(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	s := oneNode(t)
	w := openKeys(t, s)
	for _, key := range []string{"-prefix", "a*", `it's $x; "\ | #`, "\xff\n<b>ö", "{1}"} {
		old := orPanic(s.Env.Client.Put(t.Context(), key, []byte("old"))).Revision
		orPanic(s.Env.Client.Put(t.Context(), key, []byte("new")))
		w.leaveLists()
		w.shows("#changes li", fmt.Sprint("^", old+1, " "))
		w.Click(`document.querySelector("#changes .key")`)
		for _, answer := range []string{answerNo, answerYes} {
			w.Click(commandButton("#versions", fmt.Sprint(" ", old)))
			w.Click(answer)
			w.awaitButtons()
		}
		w.shows("#versions li", fmt.Sprint("^now · revision ", old+2, " .*old$"))
		mustRun(t, s, "expect get -- "+syntax.Quote(key)+" == old")
		w.Click(button("#versions", "Back"))
	}
	w.Wait(`document.querySelectorAll("#output .job").length === 10`)
}

// TestPageChangesWaitForMessages: the page sends no read that a held message would block.
func TestPageChangesWaitForMessages(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	w.succeeds(t, "put city Rome; hold -pace step")
	w.Click(button("nav", "Keys"))
	w.shows("#changes [role=status]", "no messages are held")
	w.succeeds(t, "release")
	w.shows("#changes ul", "put city")
}

// changesOf returns the answer to a query for the changes of a prefix.
func (v visitor) changesOf(prefix string) string {
	query := orPanic(json.Marshal(map[string]any{"command": "changes", "word": []byte(prefix), "limit": 10}))
	response := v.ask(v.t.Context(), "POST", "browse", string(query), nil)
	defer response.Body.Close()
	return string(orPanic(io.ReadAll(response.Body)))
}

// TestChangesNeedAGrant: a revision shows only its keys in the folder, and another folder shows nothing.
func TestChangesNeedAGrant(t *testing.T) {
	t.Parallel()
	login := securedNode(t)
	admin := login("olga", client.Grants{Admin: true})
	mustRun(t, admin, "put shop/before-the-grant 1")
	v := visit(t, login("pricing", shopGrants))
	mustRun(t, admin, "txn 'put shop/a 1; put secret/b 2'; put secret/b 3")
	const want = `"modified_by":"olga","put":{"count":1,"first":["c2hvcC9h"]},` +
		`"deleted":{"count":0},"denied":true}` + "\n"
	for _, prefix := range []string{"shop/", "s", ""} {
		if got := v.changesOf(prefix); !strings.HasSuffix(got, want) || strings.Count(got, `"revision"`) != 1 {
			t.Errorf("the changes of %q are %s", prefix, got)
		}
	}
	for _, prefix := range []string{"secret/", "secret/b", "unused/"} {
		got := v.changesOf(prefix)
		if !strings.Contains(got, `"permission-denied"`) || strings.Count(got, "\n") != 1 {
			t.Errorf("the changes of %q are %s", prefix, got)
		}
	}
}

func TestChangesBelowVersion6(t *testing.T) {
	t.Parallel()
	login := securedNode(t, func(c *node.Config) { c.MaxClusterVersion = kvv1.Version5 })
	v := visit(t, login("pricing", shopGrants))
	if got := v.changesOf("shop/"); got != `{"head":{"unsupported":true}}`+"\n" {
		t.Errorf("the changes are %s", got)
	}
}
