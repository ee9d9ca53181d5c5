//go:build slow

package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"kv/client"
)

// TestAwaitProgress: `health` takes the leader's word.
func TestAwaitProgress(t *testing.T) {
	t.Parallel()
	type member = client.MemberStatus
	for name, c := range map[string]struct {
		afterASecond func(n3 *member)
		err          error // of the leader from then on
		stalled      bool
		wait         time.Duration
	}{
		"n3 stores an entry": {func(n3 *member) { n3.LastLogIndex++ }, nil, false, time.Second},
		"n3 is lost":         {func(n3 *member) { n3.Reachable = false }, nil, false, time.Second},
		"the leader says so": {func(n3 *member) { n3.Stalled = true }, nil, true, stalledAfter},
		"no verdict":         {func(*member) {}, nil, false, progressWait},
		"a silent leader":    {func(*member) {}, client.ErrTimeout, false, progressWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			behind := func() view {
				v := healthy()
				v.Members[0].LastLogIndex, v.Members[1].LastLogIndex, v.Members[2].LastLogIndex = 5000, 5000, 4000
				return v
			}
			v, began := behind(), time.Now()
			v.awaitProgress(t.Context(), func(context.Context) (now client.Membership, err error) {
				now = behind().Membership
				if time.Since(began) >= time.Second {
					c.afterASecond(&now.Members[2])
					err = c.err
				}
				return now, err
			})
			if v.Members[2].Stalled != c.stalled || v.Members[1].Stalled || time.Since(began) != c.wait {
				t.Errorf("%s: after %v, the members are %+v", name, time.Since(began), v.Members)
			}
		})
	}
}
