package faults

import (
	"context"
	"flag"
	"strings"
	"unicode"

	"kv/proto/fault"
	"kv/repl/command"
)

var throttle = breaks(fault.Throttle, command.Command{
	Args: "NODE NODE RATE", Help: "Limit the bandwidth between two nodes.", Example: "throttle n1 n2 5Mbit/s",
	MoreExamples: []string{"throttle n1 n2 600KB/s -one-way -y"},
	More: "RATE is in bits, as in 5Mbit/s, 5mbit or 5Mbps, or in bytes, as in 600KB/s. Each direction has that\n" +
		"much. Heartbeats share it with log entries and snapshots, but do not wait behind them.",
	Words: func(_ context.Context, _ *command.Env, name string) []string {
		if name == "RATE" {
			return []string{"256kbit/s", "1Mbit/s", "5Mbit/s", "100Mbit/s"}
		}
		return nil
	},
	Translate: func(*flag.FlagSet) func(*command.Call) error { return joinUnit },
}, func(flags *flag.FlagSet, f *fault.Fault) reader {
	return amount(between(flags, f), &f.Rate, fault.ParseRate)
})

// joinUnit makes one argument of a rate and its unit, as in 5 Mbit/s.
func joinUnit(c *command.Call) error {
	if len(c.Args) == 4 && strings.IndexFunc(c.Args[3], unicode.IsLetter) == 0 {
		c.Args = append(c.Args[:2], c.Args[2]+" "+c.Args[3])
	}
	return nil
}
