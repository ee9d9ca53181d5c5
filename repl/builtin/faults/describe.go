package faults

import (
	"fmt"
	"strings"

	"kv/proto/fault"
)

// describe says what a fault does, as a sentence without its period.
func describe(f fault.Fault) string {
	messages := "All messages"
	if f.From != "" && f.OneWay {
		messages = fmt.Sprintf("Messages from %s to %s", f.From, f.To)
	} else if f.From != "" {
		messages = fmt.Sprintf("Messages between %s and %s", f.From, f.To)
	}
	switch f.Kind {
	case fault.Partition:
		sides := sides(f)
		if len(sides) == 1 {
			sides = append(sides, "the others")
		}
		return "The network is split into " + strings.Join(sides, " | ")
	case fault.Isolate:
		return f.Node + " is cut off from the others"
	case fault.Cut:
		return messages + " are blocked"
	case fault.Delay:
		return fmt.Sprintf("%s take %s longer", messages, f.Delay)
	case fault.Drop:
		return fmt.Sprintf("%s are lost with a chance of %g%%", messages, f.Percent)
	case fault.Throttle:
		return fmt.Sprintf("%s pass at %s", messages, f.Rate)
	case fault.Hold:
		return messages + " are held"
	case fault.SlowDisk:
		return fmt.Sprintf("Each sync of %s takes %s longer", f.Node, f.Delay)
	case fault.FailDisk:
		return "The next write to the disk of " + f.Node + " fails"
	case fault.Clock:
		return fmt.Sprintf("The clock of %s runs at speed %g", f.Node, f.Speed)
	case fault.Lie:
		if f.About == fault.AboutDisk {
			return "The disk of " + f.Node + " only pretends to sync"
		}
		return f.Node + " claims the newest log when it asks for votes"
	}
	return ""
}

// notTolerated is a part of the answer to `lie`.
const notTolerated = "Raft does not tolerate this fault: confirmed writes may be lost"

// sides returns each side of a partition as a text.
func sides(f fault.Fault) []string {
	all := []string{}
	for _, side := range f.Groups {
		all = append(all, strings.Join(side, " "))
	}
	return all
}
