// Package beat lets the periodic checks of a member wake up together. Waking a process costs far more than a check, so
// the processor time of an idle member depends on how often it wakes.
package beat

import "time"

// Until returns the time until the next multiple of a period, which is more than zero and at most the period.
func Until(period time.Duration) time.Duration {
	return period - time.Duration(uint64(time.Now().UnixNano())%uint64(period))
}
