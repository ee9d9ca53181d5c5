package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/repl/condition"
	"kv/repl/print"
)

// clockOff is the difference between clocks from which it is a warning.
const clockOff = 5 * time.Second

// judgeClocks returns a finding for each clock that differs from the median of the members' clocks, also for that of this
// client. Round trips never count as a difference.
func (v view) judgeClocks() (found []finding) {
	var known []client.Status
	for _, own := range v.Own {
		if own.Err == nil && own.Value.ClockError > 0 {
			known = append(known, own.Value)
		}
	}
	if len(known) == 0 {
		return nil
	}
	slices.SortStableFunc(known, func(a, b client.Status) int { return cmp.Compare(a.ClockOffset, b.ClockOffset) })
	median := known[len(known)/2]
	if other := known[(len(known)-1)/2]; other.ClockOffset.Abs() < median.ClockOffset.Abs() {
		median = other // of two in the middle, this client's clock decides
	}
	judge := func(name string, s client.Status) {
		ahead, direction := s.ClockOffset-median.ClockOffset, "ahead of"
		if ahead < 0 {
			direction = "behind"
		}
		if ahead.Abs()-s.ClockError-median.ClockError > clockOff {
			detail := fmt.Sprintf("its clock is %v %s that of %s", print.Duration(ahead.Abs().Round(time.Second)), direction, median.Self.Name)
			found = append(found, finding{warning, name, detail, v.advise(condition.CauseWrongClock)})
		}
	}
	for _, s := range known {
		judge(s.Self.Name, s)
	}
	judge("client", client.Status{})
	return found
}
