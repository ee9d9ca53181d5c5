package client

import (
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// If a move has found no better member, the watch stays for minStay. That time doubles with each move, up to maxStay.
const minStay, maxStay = 250 * time.Millisecond, 4 * time.Second

// laggingMembers decides when a watch with AvoidLag moves, and which members it tries last. It does no I/O.
type laggingMembers struct {
	addresses   []string // of the members that the watch has left, the latest one last
	shouldLeave bool
	left        time.Time     // when the watch last moved
	stay        time.Duration // until it may move again
}

// note takes a message of the watch's member. No move begins within a revision, whose parts would be sent again.
func (l *laggingMembers) note(m *kvv1.WatchResponse) {
	if !m.GetBehind() {
		*l = laggingMembers{}
		return
	}
	l.shouldLeave = !m.GetMore() && time.Since(l.left) >= l.stay
}

// leave notes that the watch leaves the member at an address.
func (l *laggingMembers) leave(address string) {
	others := slices.DeleteFunc(l.addresses, func(a string) bool { return a == address })
	l.addresses, l.shouldLeave = append(others, address), false
	l.left, l.stay = time.Now(), min(max(2*l.stay, minStay), maxStay)
}
