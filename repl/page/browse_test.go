//go:build slow

package page_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl"
	"kv/repl/page"
	"kv/repl/shelltest/browse"
	"kv/repl/shelltest/transcript"
)

// TestQueries: what is typed into the browser of keys is never syntax, and only reads.
func TestQueries(t *testing.T) {
	v := visit(t, oneNode(t))
	const odd = "-x $y; delete a | b"
	v.run("put a/1 1; put -- '" + odd + "' '" + odd + "'")
	for _, c := range []struct {
		command, word, value string
		status               int
		want                 string
	}{
		{"tree", "a", "", http.StatusOK, `"key":"a/1"`},
		{"find", odd, odd, http.StatusOK, `"key":"` + odd},
		{"history", odd, "", http.StatusOK, `"value":"` + odd},
		{"find", "[", "", http.StatusOK, `"error":`},
		{"delete", "a/1", "", http.StatusBadRequest, "tree, find or history"},
	} {
		query, _ := json.Marshal(map[string]any{"command": c.command, "word": []byte(c.word), "value": c.value, "limit": 10})
		response := v.ask(t.Context(), "POST", "browse", string(query), nil)
		got, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != c.status || !strings.Contains(string(got), c.want) {
			t.Errorf("%s: %s %s, %v", query, response.Status, got, err)
		}
	}
}

// TestQueriesWhileMessagesAreHeld: a member answers from its own state.
func TestQueriesWhileMessagesAreHeld(t *testing.T) {
	v := visit(t, temporary(t, 3, patient))
	v.run("put city Rome; expect get city == Rome @all within 30s; hold -pace step")
	wanted := map[string]string{"tree": `"key":"city"`, "find": `"key":"city"`, "history": `"value":"Rome"`}
	for command, want := range wanted {
		query, _ := json.Marshal(map[string]any{"command": command, "word": []byte("city"), "at": "n2", "limit": 10})
		response := v.ask(t.Context(), "POST", "browse", string(query), nil)
		got, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %s, %v", command, got, err)
		}
	}
}

// TestPageKeysAreLive: the lists follow each change, and a followed key shows how its values differ, on a phone too.
func TestPageKeysAreLive(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	w := openThree(t)
	long := strings.Repeat("long-", 40)
	w.succeeds(t, "put city Rome")
	w.Click(button("nav", "Keys"))
	w.Click(button("#found ul", "city"))
	w.shows("#versions ul", `^now · revision 2 · 4 B · [\d-]{10}T[\d:]{8}\.\d{3}.*Rome`)
	w.succeeds(t, "put city Oslo; put url "+long+"1; expect get url == "+long+"1 @all within 30s")
	w.shows("#versions ul", "^now · revision 3.*Oslo")
	w.Click(button("#found", "1 new key")) // a row is open
	w.shows("#found ul", "^cityurl$")
	w.succeeds(t, "delete city")
	w.shows("#versions ul", "^now · revision 5 · deleted")
	w.Click(button("#found", "The list has changed"))
	w.shows("#found ul", "^url$")

	w.Resize(390, 664, false)
	w.succeeds(t, "isolate n3; put url "+long+"2")
	w.Click(button("#versions", "Back"))
	w.Click(button("#found ul", "url"))
	w.Click(button("#versions", "Show on each node"))
	w.shows(".data-title", "^url$")
	w.data("n2", "^A ….*-2$")
	w.data("n3", "^B ….*-1 old$")
	w.look(t, "followed-key")
	w.Click(`document.querySelector("[data-log=n3] .own")`)
	w.shows("#values", "An1 and n2 · 201 B"+long+`2Bn3 \(old\) · 201 B`+long+"1")

	w.enter("learn 1.1")
	w.Click(`document.querySelector("#question[open] button[value=no]")`) // the keys stay, and so does the cluster
	w.shows("#lesson .place", `^Lesson 1\.1`)
	w.Wait(`!document.querySelector(".own")`)
}

// TestPageOfARealCluster: it has many keys, and no click changes it unasked.
func TestPageOfARealCluster(t *testing.T) {
	testsched.Long(t)
	c, err := client.Dial(transcript.Start(t, repl.Commands, 1).Env.Playground.Addresses())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	for first := 0; first < 1100; first += 100 {
		var txn client.Txn
		for i := first; i < first+100; i++ {
			txn.Then = append(txn.Then, client.OpPut(fmt.Sprintf("users/%04d", i), []byte(`{"active":true}`)))
		}
		if _, err := c.Txn(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
	}
	s := repl.New(repl.Config{Client: c, Out: io.Discard, Err: io.Discard})
	t.Cleanup(s.Close)
	s.Run(t.Context(), `put "<b>\xff/ö" '<img src=x>'; put "<b>\xff/ö" '{"id":12345678901234567890,"active":false}'`)
	link, err := page.Open(s.Env)
	if err != nil {
		t.Fatal(err)
	}
	w := window{Page: browse.Open(t, link)}

	w.Wait(member("n1") + ` && !document.querySelector("#motion button:not([aria-disabled])")`)
	w.Click(button("nav", "Keys"))
	w.Click(button("#keys", "users/…1,100 keys"))
	w.shows("#found", `users/0000.*0099The first 100\.`)
	w.Click(button("#found", "Show more"))
	w.shows("#found", `0299The first 300\.`)
	w.Click(button("#path", "All keys"))
	w.Click(button("#found", `<b>\xff/1 key`))
	w.Click(button("#found ul", "ö"))
	w.shows("#versions", `now.*"id": 12345678901234567890,\n.*<img src=x>`)
	w.Wait(`!document.querySelector("img, #browser b")`)
	w.Eval[any](`void (document.querySelector("#value").value = '"active":false')`)
	w.Click(button("#search", "Find"))
	w.shows("#found ul", `^<b>.xff/ö$`)
	w.Click(button("nav", "Cluster"))

	for _, words := range []string{"Start a load", "Write a key"} {
		w.Click(button("body", words))
		w.Click(`document.querySelector("#question[open] button[value=no]")`)
	}
	w.Click(member("n1"))
	w.Click(button("#details", "Hand over"))
	w.Click(`document.querySelector("#question[open] button[value=no]")`)
	w.Type(keyEscape)
	w.Click(button("#tools", "Write a key"))
	w.Click(`document.querySelector("#question[open] button[value=yes]")`)
	w.story("put city Lima")
	w.Wait(`!/load|transfer|tree|find|history/.test(document.querySelector("#story").textContent)`)
}
