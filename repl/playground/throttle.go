package playground

import (
	"context"
	"flag"
	"strings"
	"unicode"

	"kv/proto/fault"
	"kv/repl/command"
)

var throttle = breaks(fault.Throttle, nil, command.Command{
	Args: "NODE NODE RATE", Help: "Limit the bandwidth between two nodes.", Example: "throttle n1 n2 5Mbit/s",
	More: "RATE is in bits, as in 5Mbit/s, 5mbit or 5Mbps, or in bytes, as in 600KB/s. Each direction has that\n" +
		"much. Heartbeats share it with log entries and snapshots, but do not wait behind them.",
	Words: func(_ context.Context, _ *command.Env, name string) []string {
		if name == "RATE" {
			return []string{"256kbit/s", "1Mbit/s", "5Mbit/s", "100Mbit/s"}
		}
		return nil
	},
	Translate: func(f *flag.FlagSet) func(*command.Call) error {
		likeDelay := oldLink(1)(f)
		return func(c *command.Call) error {
			err := likeDelay(c)
			if len(c.Args) == 4 && strings.IndexFunc(c.Args[3], unicode.IsLetter) == 0 { // 5 Mbit/s
				c.Args = append(c.Args[:2], c.Args[2]+" "+c.Args[3])
			}
			return err
		}
	},
}, func(flags *flag.FlagSet, f *fault.Fault) reader {
	return amount(between(flags, f), &f.Rate, fault.ParseRate)
})
