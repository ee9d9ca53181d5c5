package trace

import (
	"cmp"
	"slices"
)

// stage is the place of a step in the chain of causes and effects of a write.
type stage int

const (
	stageRequest  stage = iota // the client sends the write
	stageLog                   // the leader has the entry in its log
	stageSent                  // the leader sends it to a follower
	stageReceived              // the follower has it
	stageOnDisk                // the follower has synced it
	stageLeader                // the leader counts the disks, commits and applies, in the order that it has recorded
	stageApplied               // a follower applies the entry
	stageAnswer                // the client stops waiting
)

// order sorts the steps by time, but a cause comes before its effect. Time alone cannot do that. The clock of Windows
// moves in ticks of up to 15.6 ms, so many steps have the same time, and the clocks of two machines differ a little.
func (all *writeSteps) order() {
	for i := range all.Steps {
		s := &all.Steps[i]
		switch s.stage {
		case stageReceived, stageOnDisk:
			all.fitBetweenMessages(s)
		case stageApplied, stageAnswer:
			if all.commit != nil && s.At != clientName { // a client may give up before the commit
				s.After = max(s.After, *all.commit)
			}
		}
	}
	slices.SortStableFunc(all.Steps, func(a, b step) int {
		return cmp.Or(cmp.Compare(a.After, b.After), cmp.Compare(a.stage, b.stage))
	})
}

// fitBetweenMessages moves a step of a follower behind the leader's first message to it. Unless the follower repeats
// the step, it also moves the step before the follower's confirmation. The leader's clock has timed both messages.
func (all *writeSteps) fitBetweenMessages(s *step) {
	if sent := all.first(func(o step) bool { return o.stage == stageSent && o.To == s.At }); sent != nil {
		s.After = max(s.After, sent.After)
	}
	isFirst := s == all.first(func(o step) bool { return o.stage == s.stage && o.At == s.At })
	stored := all.first(func(o step) bool { return o.stage == stageLeader && o.From == s.At })
	if isFirst && stored != nil {
		s.After = min(s.After, stored.After)
	}
}

// first returns the first step that matches, or nil.
func (all *writeSteps) first(matches func(step) bool) *step {
	if i := slices.IndexFunc(all.Steps, matches); i >= 0 {
		return &all.Steps[i]
	}
	return nil
}
