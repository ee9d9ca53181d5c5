//go:build slow

package repl

import (
	"context"
	"io"
	"testing"
	"time"

	"kv/client"
	"kv/repl/command"
)

// TestRemoteAddGetsTheTimeout: the playground of another process does not know the -timeout of this one.
func TestRemoteAddGetsTheTimeout(t *testing.T) {
	t.Parallel()
	c, err := client.Dial([]string{"127.0.0.1:1"}, client.WithTimeout(3*time.Second)) // no line sends it a request
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s := New(Config{Client: c, Out: io.Discard, Err: io.Discard})
	defer s.Close()
	var sent string
	s.Env.Remote = func(_ context.Context, _ command.Guest, line string, _ []string) error {
		sent = line
		return nil
	}
	for typed, want := range map[string]string{
		"add n4":          "add -wait 3s n4",
		"add n4 -wait 1m": "add n4 -wait 1m",
		"kill n1":         "kill n1",
	} {
		s.Run(t.Context(), typed)
		if sent != want {
			t.Errorf("%s: sent %q, want %q", typed, sent, want)
		}
	}
}
