//go:build slow

package waiting

import (
	"strings"
	"testing"
	"time"

	"kv/repl/command"
	"kv/repl/print"
)

func TestOnceErasesNothing(t *testing.T) {
	t.Parallel()
	var shown strings.Builder
	s := screen{out: &print.Printer{Out: &shown},
		env: &command.Env{Person: command.Nobody{}, Host: new(command.Host)}, style: Once}
	for _, text := range []string{"waiting for n1", "waiting for n2"} {
		s.show(text, "", time.Second)
		s.show(text, "", 2*time.Second)
		s.erase()
	}
	if shown.String() != "waiting for n1 (Ctrl-C cancels)\n" {
		t.Errorf("the terminal has got %q", &shown)
	}
}
