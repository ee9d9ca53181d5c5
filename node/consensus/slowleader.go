package consensus

import (
	"cmp"
	"slices"
	"time"

	"kv/internal/quorum"
)

// A leader applies no entry before its own disk has it (parallelwrite.go). So one slow disk delays every write if it is
// the leader's, and none if it is a follower's. This file decides when such a leader hands over, and to whom.
// handover.go measures what the decision needs, and carries it out.
//
// While the leader syncs some entries it can append no others, and the followers store the very same entries. So each
// slow sync is a race between the disks, which the leader can time by the answers that every release sends. The leader
// hands over if it has lost slowSyncs such races in a row, to voters that are a majority without it. Why that is right:
//
//   - It is safe. A follower may start an election at any time, and the handover only asks one to do so.
//   - A healthy leader stays. Load, a snapshot or a busy disk that all members share delays the followers, too, and
//     the time of a follower includes its network and its backlog. A single slow sync decides nothing.
//   - The election needs no slow member. A voter syncs twice before it answers, and meanwhile the cluster has no leader
//     instead of a slow one. A very slow vote never counts (slowvotes.go). So the successor must reach a majority of
//     voters that each vote within an election timeout.
//   - The successor is better. It and its majority were much faster in each of those races.
//   - Leadership does not circle. A member whose disk stays slow wins no race, so it is never chosen. But a disk may be
//     slow only while its member leads. So a member to which a handover brings leadership back waits before it hands
//     over again, and twice as long each time.
const (
	// slowSync is how long a sync must take to be slow, and slowSyncs is how many in a row cause a handover.
	slowSync  = time.Second
	slowSyncs = 3
	// muchFaster is how many times as fast as the leader a follower must be.
	muchFaster = 4

	// firstPause is the least time between the first and the second handover of a member. It doubles with each further
	// handover up to longestPause, and begins anew after twice longestPause without any.
	firstPause   = time.Minute
	longestPause = 32 * time.Minute
)

// race is a slow sync of the leader.
type race struct {
	first, last uint64        // the entries that it makes durable
	took        time.Duration // at least; the sync may not have ended
	// stored has the followers that have confirmed those entries, by ID, and how long after the sync began.
	stored map[string]time.Duration
}

// withRace returns the last slowSyncs races in a row, after r was seen. A gap between the entries of two races means
// that a quick sync lay between them.
func withRace(races []race, r race) []race {
	if n := len(races); n > 0 && races[n-1].first == r.first {
		races = races[:n-1] // the same sync, a moment later
	}
	if n := len(races); n > 0 && races[n-1].last+1 != r.first {
		races = nil
	}
	races = append(slices.Clone(races), r)
	return races[max(0, len(races)-slowSyncs):]
}

// situation is what a leader knows when it considers a handover.
type situation struct {
	races  []race   // in a row
	voters []string // the IDs of all other voters
	// silent has the voters that do not answer the leader. unreached has, for a voter, those that do not answer that
	// voter.
	silent    map[string]bool
	unreached map[string][]string

	electionTimeout time.Duration
	predecessor     string // the member that led before this one, "" if none is known

	// handovers is how many this member has made lately, and sinceHandover is the time since the last of them.
	handovers     int
	sinceHandover time.Duration
	// cameBack is set if this member leads again because of a handover: that of another member, or its own, which has
	// failed. It is not set after a transfer by an operator, or after another leader was lost.
	cameBack bool
}

// successor returns the ID of the voter to hand over to, or "" if the leader stays.
func (s situation) successor() string {
	if len(s.races) < slowSyncs || s.pauses() {
		return ""
	}
	quick := s.quickVoters()
	majority := quorum.Majority(len(s.voters) + 1)
	for _, candidate := range quick {
		votes := 0
		for _, voter := range quick {
			if !slices.Contains(s.unreached[candidate], voter) {
				votes++
			}
		}
		if votes >= majority {
			return candidate
		}
	}
	return ""
}

// pauses reports whether the member has handed over too recently to do it again.
func (s situation) pauses() bool {
	if !s.cameBack {
		return false
	}
	pause := firstPause
	for range s.handovers - 1 {
		pause = min(2*pause, longestPause)
	}
	return s.sinceHandover < pause
}

// quickVoters returns the voters that answer and have won every race, the fastest first. But the predecessor comes
// last, because it may have handed over for the same reason.
func (s situation) quickVoters() []string {
	var quick []string
	slowest := make(map[string]time.Duration)
	for _, id := range s.voters {
		won := !s.silent[id]
		for _, r := range s.races {
			took, stored := r.stored[id]
			won = won && stored && took <= min(r.took/muchFaster, voteInTime(s.electionTimeout))
			slowest[id] = max(slowest[id], took)
		}
		if won {
			quick = append(quick, id)
		}
	}
	slowest[s.predecessor] = never
	slices.SortStableFunc(quick, func(a, b string) int { return cmp.Compare(slowest[a], slowest[b]) })
	return quick
}

// voteInTime returns how long a round trip or a sync may take. A vote takes one round trip and two syncs, and all three
// together must end within the election timeout.
func voteInTime(electionTimeout time.Duration) time.Duration { return electionTimeout * 3 / 10 }
