//go:build slow

package page_test

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"kv/repl"
	"kv/repl/shelltest/transcript"
)

func TestCompletionOfKeys(t *testing.T) {
	v := visit(t, transcript.Start(t, repl.Commands, 1))
	v.run("put color red; put app/port 80; put -- -prefix x")
	for line, want := range map[string]string{
		"get c":       `[{"word":"color","tail":"olor "}]`,
		"get a":       `[{"word":"app/","tail":"pp/"}]`,
		`get "a`:      `[{"word":"app/","tail":"pp/"}]`,
		"delete ":     `[{"word":"app/","tail":"app/"},{"word":"color","tail":"color "}]`,
		"delete -- -": `[{"word":"-prefix","tail":"prefix "}]`,
	} {
		body, _ := json.Marshal(map[string]string{"line": line})
		response := v.ask(t.Context(), "POST", "complete", string(body), nil)
		got, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || strings.TrimSpace(string(got)) != want {
			t.Errorf("%q is completed with %s, want %s; %v", line, got, want, err)
		}
	}
}
