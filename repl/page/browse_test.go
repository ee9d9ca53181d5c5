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

	w.Wait(member("n1") + ` && !document.querySelector("#motion button")`)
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
	browse.Eval[any](w.Page, `void (document.querySelector("#value").value = '"active":false')`)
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
