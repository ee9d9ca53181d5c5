package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

var diff = &command.Command{
	Name: "diff", Args: "[PREFIX]", Help: "Check that all members have the same data.",
	More: "Compares the members by a hash of all their data after the same log entry. If they differ, it\n" +
		"lists the first 20 keys that do, or only those with PREFIX. The exit code is 6 then, and 7 if a\n" +
		"member cannot be compared.",
	Example:   "expect diff succeeds",
	NotOnEtcd: "use `etcdctl endpoint hashkv --cluster`",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		answers, err := hashes(ctx, env)
		if err != nil {
			return nil, err
		}
		groups, err := judgeHashes(answers)
		switch {
		case len(groups) > 1:
			return differences(ctx, env, groups, command.First(args)), err
		case err != nil:
			return nil, err
		}
		return agreementOf(ctx, env, groups[0], command.First(args)), nil
	},
}

// same is a group of members with the same data.
type same struct {
	Members  []string `json:"members" csv:"3"`
	Index    uint64   `json:"index"` // of the log entry after which they were compared
	Revision uint64   `json:"revision" csv:"2"`
	Hash     string   `json:"hash"`
}

// Text implements print.Texter.
func (s same) Text() string {
	return fmt.Sprintf("OK  the same data on %s at revision %d, log entry %d", strings.Join(s.Members, ", "), s.Revision, s.Index)
}

// agreement is the answer to `diff` if all members have the same data.
type agreement struct {
	same
	Agree       bool         `json:"agree" csv:"1" head:"-"`
	Keys        keyCount     `json:"keys" csv:"4" head:"-"`
	Differences []difference `json:"differences" csv:"5" head:"-"` // empty
}

// keyCount counts the keys that were compared; nil if that fails. It is a function because only JSON and CSV are
// worth the request.
type keyCount func() *uint64

// MarshalJSON implements json.Marshaler.
func (count keyCount) MarshalJSON() ([]byte, error) { return json.Marshal(count()) }

func agreementOf(ctx context.Context, env *command.Env, s same, prefix string) agreement {
	count := func() *uint64 {
		l, err := env.Client.List(ctx, prefix, client.CountOnly(), client.Stale(), client.At(s.Members[0]), client.AtRevision(s.Revision))
		if err != nil {
			return nil
		}
		l.Close()
		return &l.Count
	}
	return agreement{same: s, Agree: true, Keys: count, Differences: []difference{}}
}

// hashed is the hash of a member's data, or why there is none.
type hashed = command.Answer[same]

const (
	hashRounds = 8               // how often the members are asked at most
	leadWait   = 2 * time.Second // bounds the wait for an entry ahead
)

// hashes asks all members for the hash of their data after the same log entry, and tries again until they answer for
// one entry. On a busy cluster they pass the present entry before all have been asked. So the next round asks for an entry
// ahead, by twice as many as were applied meanwhile. If the cluster comes to rest, that entry never comes.
func hashes(ctx context.Context, env *command.Env) (all []hashed, err error) {
	var lead uint64
	for range hashRounds {
		v, err := look(ctx, env)
		if err != nil {
			return nil, err
		}
		wait, cancel := context.WithCancel(ctx)
		if lead > 0 {
			wait, cancel = context.WithTimeout(ctx, leadWait)
		}
		all = command.AskMembers(ctx, v.Names(), func(_ context.Context, member string) (same, error) {
			h, err := env.Client.StateHash(wait, member, v.committed()+lead) // a large store takes longer than AskMembers allows
			return same{nil, h.GetIndex(), h.GetHeader().GetRevision(), h.GetHash()}, err
		})
		cancel()
		var reached uint64
		for _, h := range all {
			reached = max(reached, h.Value.Index)
		}
		switch {
		case !sameIndex(all):
			lead = 2 * (reached - v.committed())
		case reached == 0 && lead > 0:
			lead = 0
		default:
			return all, nil
		}
	}
	return all, nil
}

// sameIndex reports whether all hashes there are were taken after one log entry.
func sameIndex(all []hashed) bool {
	var index uint64
	for _, h := range all {
		if h.Err == nil && index != 0 && h.Value.Index != index {
			return false
		}
		index = max(index, h.Value.Index)
	}
	return true
}

// judgeHashes puts the members with the same data together. It returns an error if there is more
// than one group, or a member in none.
func judgeHashes(all []hashed) ([]same, error) {
	var (
		groups []same
		silent []string
	)
	for _, h := range all {
		if h.Err != nil {
			silent = append(silent, h.Member+": "+reason(h.Err))
			continue
		}
		i := 0
		for i < len(groups) && groups[i].Hash != h.Value.Hash {
			i++
		}
		if i == len(groups) {
			groups = append(groups, h.Value)
		}
		groups[i].Members = append(groups[i].Members, h.Member)
	}
	undecided := func(format string, args ...any) error {
		return &print.VerdictError{Text: fmt.Sprintf(format, args...), Kind: print.Undecided}
	}
	switch {
	case len(groups) == 0:
		return nil, undecided("No member can be compared.\n%s", strings.Join(silent, "\n"))
	case !sameIndex(all):
		return nil, undecided("The members were never at the same log entry while they were asked. Try again with fewer writes.")
	case len(groups) > 1:
		return groups, &print.VerdictError{Kind: print.Violated, Text: fmt.Sprintf(
			"The members have different data after log entry %d. This must never happen: stop the cluster and keep the data directories.", groups[0].Index)}
	case len(silent) > 0:
		return groups, undecided("Only %s can be compared.\n%s", strings.Join(groups[0].Members, ", "), strings.Join(silent, "\n"))
	}
	return groups, nil
}

func reason(err error) string {
	if errors.Is(err, client.ErrTimeout) {
		return "did not reach the log entry of the others in time"
	}
	return print.Describe(err).Error
}
