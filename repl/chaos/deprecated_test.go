package chaos

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/repl/command"
)

func TestOldRates(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"200/s": "200", "120/m": "2", "200": "200", "stop": "stop", "5/h": "5/h", "30/m": "", "0.5/s": ""} {
		if got, err := perSecond(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%s is %q (%v), want %q", text, got, err, want)
		}
	}
}

func TestOldChaosFlags(t *testing.T) {
	t.Parallel()
	format := func(f *flag.FlagSet) { command.OneOf(f, new(string), "o", "plain|json", "%s") }
	for line, works := range map[string]bool{
		"-rate 500/s -faults blackout,turn,shift,deaf,kill -pace 200ms -within 1m -o out.html": true,
		"-o json": true, "-o jsno": false, "-pace 1ns": false, "-rate 1/m": false, "-faults eclipse": false,
	} {
		if _, _, err := chaosCommand.Parse(strings.Fields(line), format); (err == nil) != works {
			t.Errorf("chaos %s: %v", line, err)
		}
	}
	nodes := []string{"n1", "n2", "n3"}
	fast := plan(1, kinds, nodes, time.Minute, 100*time.Millisecond)
	if len(fast) < 5*len(plan(1, kinds, nodes, time.Minute, 0)) || slices.ContainsFunc(fast, func(s *step) bool { return s.lasts > time.Second }) {
		t.Errorf("a pace of 100ms gives %d faults, or a long one", len(fast))
	}
}
