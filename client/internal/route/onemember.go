package route

import (
	"strings"

	"kv/proto/kverr"
)

// ofMember words an error as the view of the one member that was asked, "" for any. A member that is cut off reports
// that the cluster has no leader, or the leader no majority, while the others may be well.
func ofMember(e *kverr.Error, member string) *kverr.Error {
	if member == "" {
		return e
	}
	switch e.Reason {
	case kverr.ErrNoLeader.Reason:
		return e.Withf("%s", strings.Replace(e.Text, kverr.ErrNoLeader.Text, member+" cannot reach a leader: it is cut off from the majority, or an election is running", 1))
	case kverr.ErrNoQuorum.Reason:
		return e.Withf("%s", strings.Replace(e.Text, kverr.ErrNoQuorum.Text, member+" cannot reach a leader that has a majority of the members", 1))
	}
	return e
}
