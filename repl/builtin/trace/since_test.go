//go:build slow

package trace_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/shelltest/transcript"
)

func TestEventsSinceAClockTime(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, slices.Concat(table, command.Table{{Commands: cluster.Commands}}), 1)
		time.Sleep(2 * time.Second)
		clock := time.Now().UTC().Format("15:04:05Z")
		var out strings.Builder
		s.Run(t.Context(), "put a 1; snapshot n1; sleep 1")
		s.Out.Out = &out
		code, _ := s.Run(t.Context(), "events -since "+clock)
		got := out.String()
		if code != 0 || !strings.Contains(got, "snapshot") || strings.Contains(got, "became leader") {
			t.Errorf("exit code %d:\n%s", code, got)
		}
	})
}
