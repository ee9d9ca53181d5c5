package peers

import (
	"testing"

	kvv1 "kv/proto/kv/v1"
)

// A follower turns the answer of a leader without the service Peers into ErrNoLeader.
func TestLeaderWithoutPeers(t *testing.T) {
	t.Parallel()
	header := &kvv1.Header{Member: "n1"}
	for name, c := range map[string]struct {
		members *kvv1.MembersResponse
		want    string
	}{
		"kv 0.3.0":  {&kvv1.MembersResponse{Header: header, FromLeader: true}, "n1"},
		"kv 0.4.0":  {&kvv1.MembersResponse{Header: header, FromLeader: true, Configuration: []string{"n1@a"}}, ""},
		"no leader": {&kvv1.MembersResponse{Header: header}, ""},
		"no answer": {nil, ""},
	} {
		if got := leaderWithoutPeers(c.members); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if lost := lostMajority(c.members, nil); lost != nil {
			t.Errorf("%s: %q are taken for lost", name, lost)
		}
	}
}
