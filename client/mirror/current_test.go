//go:build slow

package mirror

import (
	"errors"
	"testing"

	"kv/client"
)

// In a rolling restart, the watch may come to a member that is still catching up.
func TestBehindWithdrawsOnlyTheMembersOwnConfirmation(t *testing.T) {
	m := &Mirror{ctx: t.Context()}
	m.evidence.noteMessage(client.Changes{})
	m.noteAttempt(nil)
	m.evidence.noteRead(1, nil)
	m.evidence.noteMessage(client.Changes{Behind: true})
	if err := m.WhyNotCurrent(); err != nil {
		t.Errorf("a moment after another member's confirmation: %v", err)
	}
	m.evidence.noteMessage(client.Changes{})
	m.evidence.noteMessage(client.Changes{Behind: true})
	if err := m.WhyNotCurrent(); !errors.Is(err, ErrBehind) {
		t.Errorf("after the member has fallen behind: %v", err)
	}
}
