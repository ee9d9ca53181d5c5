package page

import (
	"context"
	"slices"
	"sync"

	"kv/node/playground"
	"kv/node/playground/faultnet"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/lab"
)

// arranged describes a cluster that `arrange` has started.
type arranged struct {
	Term  uint64 `json:"term"`  // the highest one in the logs that were given; later entries are the nodes' own
	Paper bool   `json:"paper"` // the nodes elect by the rules of the Raft paper
	// Votes has the last answer of each voter in the latest election, also after its delivery.
	Votes []vote `json:"votes"`
	// Impossible is nil unless `arrange` has warned that the given logs cannot exist.
	Impossible *impossible `json:"impossible"`
}

type impossible struct {
	Nodes        int    `json:"nodes"` // whose logs were given
	Why          string `json:"why"`
	PossibleWith int    `json:"possible_with"` // a larger number of nodes; 0 if none is known
}

// vote is a lab.Ballot.
type vote struct {
	Voter     string `json:"voter"`
	Candidate string `json:"candidate"`
	Term      uint64 `json:"term"`
	PreVote   bool   `json:"pre_vote"`
	Granted   bool   `json:"granted"`
	Reason    string `json:"reason"` // of a refusal
	// VoterLast and CandidateLast are zero if the logs have not decided.
	VoterLast     lastEntry `json:"voter_last"`
	CandidateLast lastEntry `json:"candidate_last"`
}

type lastEntry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

// arrangedOf returns nil for an ordinary cluster.
func arrangedOf(env *command.Env) *arranged {
	if env.Playground == nil {
		return nil
	}
	given, isArranged := env.Playground.Arranged()
	if !isArranged {
		return nil
	}
	a := &arranged{Term: slices.Max(slices.Concat(given.Logs...)), Paper: given.PaperRules, Votes: []vote{}}
	if why := given.Warning(); why != "" {
		a.Impossible = &impossible{len(given.Logs), why, lab.LogsPossibleWith(given.Logs)}
	}
	last := func(e faultnet.Entry) lastEntry { return lastEntry{e.Index, e.Term} }
	for _, b := range lab.BallotsOf(env).Ballots() {
		a.Votes = append(a.Votes, vote{
			Voter: b.Voter, Candidate: b.Candidate, Term: b.Term, PreVote: b.PreVote, Granted: b.Granted,
			Reason: b.Reason, VoterLast: last(b.VoterLast), CandidateLast: last(b.CandidateLast),
		})
	}
	return a
}

// noteGivenRevision updates s.givenRevision from the member's log. p may be nil.
func (s *seen) noteGivenRevision(p *playground.Cluster) {
	if p == nil {
		return
	}
	given, _ := p.Arranged()
	terms := slices.Concat(given.Logs...)
	entries := s.log.GetEntries()
	for i, e := range entries {
		if !slices.Contains(terms, e.GetTerm()) {
			break
		}
		s.givenRevision = e.GetIndex() // revisions begin at 1, and each later entry is a put
		// The header may be a moment newer than the entries. A log of only given entries shows no write.
		if i == len(entries)-1 {
			s.givenRevision = max(s.givenRevision, s.log.GetHeader().GetRevision())
		}
	}
}

// lastLogs has the logs of an arranged cluster from before the last command that has taken a node down. A link or a
// lesson may kill a node before any page has asked it, and its log is a part of the question.
type lastLogs struct {
	mu     sync.Mutex
	byNode map[string]*kvv1.LogEntriesResponse // guarded by mu
}

// takesNodeDown has the names of the commands after which a node may answer no more.
var takesNodeDown = []string{"kill", "stop", "pause"}

// read keeps the logs of the nodes that run, if the cluster is arranged.
func (l *lastLogs) read(ctx context.Context, p *playground.Cluster) {
	if _, isArranged := p.Arranged(); !isArranged {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	logs := make(map[string]*kvv1.LogEntriesResponse)
	for _, info := range p.Nodes() {
		n := p.Node(info.Name)
		if n == nil || info.State != playground.Running {
			logs[info.Name] = l.of(info.Name)
			continue
		}
		// After an error the log is nil, and the page leaves out what it does not know.
		logs[info.Name], _ = n.LogEntries(ctx, &kvv1.LogEntriesRequest{Limit: newest, Details: true})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byNode = logs
}

// of returns nil if it has no log of a node. The log may be that of an earlier cluster.
func (l *lastLogs) of(name string) *kvv1.LogEntriesResponse {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byNode[name]
}

// lastLog returns the log that a member has last shown to this collector or, if it is down, to any. c.mu is held.
func (c *collector) lastLog(name string, state playground.State) *kvv1.LogEntriesResponse {
	own := c.members[name].log
	if own != nil || state == playground.Running {
		return own
	}
	kept := serverOf(c.env).lastLogs.of(name)
	if kept.GetHeader().GetClusterId() != c.clusterID {
		return nil
	}
	return kept
}
