package consensus

import (
	"slices"
	"testing"
	"time"
)

func TestSuccessorOfSlowLeader(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	type times = map[string]time.Duration
	// thrice returns three races in which the leader and the followers have each taken the same time.
	thrice := func(took time.Duration, stored times) []race {
		return slices.Repeat([]race{{took: took, stored: stored}}, 3)
	}
	three, five := []string{"n2", "n3"}, []string{"n2", "n3", "n4", "n5"}
	healthy := thrice(1001*ms, times{"n2": 2 * ms, "n3": ms})
	threeQuick := thrice(1001*ms, times{"n2": ms, "n3": 2 * ms, "n4": 3 * ms})
	back := func(handovers int, since time.Duration) situation {
		return situation{voters: three, races: healthy, cameBack: true, handovers: handovers, sinceHandover: since}
	}
	for name, c := range map[string]struct {
		situation
		want string
	}{
		"the fastest follower": {situation{voters: three, races: healthy}, "n3"},
		"one slow sync":        {situation{voters: three, races: healthy[:1]}, ""},
		"two slow syncs":       {situation{voters: three, races: healthy[:2]}, ""},

		"the only voter":       {situation{races: healthy}, ""},
		"two voters":           {situation{voters: three[:1], races: healthy}, ""},
		"two of four voters":   {situation{voters: five[:3], races: healthy}, ""},
		"three of four voters": {situation{voters: five[:3], races: threeQuick}, "n2"},
		"two of five voters":   {situation{voters: five, races: healthy}, ""},
		"three of five voters": {situation{voters: five, races: threeQuick}, "n2"},
		"a quick learner":      {situation{voters: three, races: thrice(time.Minute, times{"n2": ms, "n4": ms})}, ""},

		"a voter has just died":  {situation{voters: three, races: healthy, silent: map[string]bool{"n2": true}}, ""},
		"a voter stores nothing": {situation{voters: three, races: thrice(time.Minute, times{"n2": ms})}, ""},
		"a voter has lost one race": {
			situation{voters: three, races: append(thrice(time.Minute, times{"n2": ms})[:1], healthy[:2]...)}, "",
		},
		"one busy disk":    {situation{voters: three, races: thrice(1100*ms, times{"n2": ms, "n3": 280 * ms})}, ""},
		"much faster":      {situation{voters: three, races: thrice(4000*ms, times{"n2": ms, "n3": 280 * ms})}, "n2"},
		"too slow to vote": {situation{voters: three, races: thrice(4000*ms, times{"n2": ms, "n3": 350 * ms})}, ""},

		"the followers are cut off from each other": {
			situation{voters: three, races: healthy, unreached: map[string][]string{"n2": {"n3"}, "n3": {"n2"}}}, "",
		},
		"the fastest lacks a vote": {
			situation{voters: five, races: threeQuick, unreached: map[string][]string{"n2": {"n4"}}}, "n3",
		},

		"not back to the predecessor": {situation{voters: three, races: healthy, predecessor: "n3"}, "n2"},
		"only the predecessor can win": {
			situation{voters: three, races: healthy, predecessor: "n3", unreached: map[string][]string{"n2": {"n3"}}},
			"n3",
		},
		"within the first pause": {back(1, time.Second), ""},
		"after the first pause":  {back(1, time.Minute), "n3"},
		"within the second one":  {back(2, time.Minute), ""},
		"after the longest one":  {back(99, longestPause), "n3"},
		"back by an operator":    {situation{voters: three, races: healthy, handovers: 1}, "n3"},
	} {
		c.electionTimeout = time.Second
		if got := c.successor(); got != c.want {
			t.Errorf("%s: the successor is %q, want %q", name, got, c.want)
		}
	}
}

func TestRacesInARow(t *testing.T) {
	t.Parallel()
	var races []race
	for _, step := range []struct {
		first, last uint64
		want        int
	}{
		{5, 5, 1},
		{5, 5, 1}, // the same sync again
		{6, 8, 2},
		{10, 10, 1}, // the sync of entry 9 was quick
		{11, 11, 2},
		{12, 12, 3},
		{12, 12, 3},
		{13, 13, 3},
	} {
		races = withRace(races, race{first: step.first, last: step.last})
		if len(races) != step.want || races[len(races)-1].last != step.last {
			t.Fatalf("after the entries %d to %d: %v, want %d races", step.first, step.last, races, step.want)
		}
	}
}
