package clock

import "time"

// This file lets the periodic checks of a member wake up together. Waking a process costs far more than a check, so
// the processor time of an idle member depends on how often it wakes.

// UntilBeat returns the time until the next multiple of a period, which is more than zero and at most the period.
func UntilBeat(period time.Duration) time.Duration {
	return period - time.Duration(uint64(time.Now().UnixNano())%uint64(period))
}
