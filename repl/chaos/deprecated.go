package chaos

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"kv/repl/command"
)

// This file has the flags and forms of protocol 1.

// withOldForms lets the commands take their old forms.
func withOldForms(commands ...*command.Command) []*command.Command {
	checkCommand.Translate = oldCheck
	chaosCommand.Translate = func(f *flag.FlagSet) func(*command.Call) error {
		command.Reword(f, "rate", perSecond)
		command.Reword(f, "faults", renameKinds)
		return oldCheck(f)
	}
	loadCommand.Translate = func(*flag.FlagSet) func(*command.Call) error { return oldLoad }
	return commands
}

// oldLoad translates a RATE with a unit.
func oldLoad(c *command.Call) error {
	if len(c.Args) != 1 {
		return nil
	}
	rate, err := perSecond(c.Args[0])
	if err != nil {
		return command.Misuse("invalid RATE %q: %v", c.Args[0], err)
	}
	c.Args[0] = rate
	return nil
}

// oldCheck translates -o FILE to -html FILE. -within, the limit of a check's time, is ignored: a check always
// comes to a result.
func oldCheck(f *flag.FlagSet) func(*command.Call) error {
	command.OutputFile(f, "html")
	command.Value(f, new(time.Duration), "within", command.Hidden, command.Duration)
	return nil
}

// perSecond turns 200/s and 120/m into operations a second. It returns other texts as they are.
func perSecond(text string) (string, error) {
	count, unit, _ := strings.Cut(text, "/")
	n, err := strconv.ParseFloat(count, 64)
	seconds := map[string]float64{"s": 1, "m": 60}[unit]
	switch {
	case err != nil || seconds == 0:
		return text, nil
	case math.Mod(n, seconds) != 0:
		return "", fmt.Errorf("not a whole number of operations a second, such as %.0f", math.Ceil(n/seconds))
	}
	return strconv.FormatFloat(n/seconds, 'f', -1, 64), nil
}

var oldKinds = map[string]string{"blackout": "kill-all", "turn": "asymmetric", "shift": "moving-partition", "deaf": "lose-responses"}

func renameKinds(list string) (string, error) {
	names := strings.Split(list, ",")
	for i, name := range names {
		names[i] = cmp.Or(oldKinds[name], name)
	}
	return strings.Join(names, ","), nil
}
