//go:build slow

package trace

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
	"unicode"

	"kv/client"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

// FuzzDrawings draws records, logs and traces in which nothing fits together: members may run other
// versions, have wrong clocks, and have lost the half of what happened.
func FuzzDrawings(f *testing.F) {
	for seed := range uint64(300) {
		f.Add(seed, int(seed%150))
	}
	f.Fuzz(func(t *testing.T, seed uint64, width int) {
		c := chaos{rand.New(rand.NewPCG(seed, 0))}
		r := record{members: []string{"n1", "n2", "n3"}, voters: c.IntN(4), dropped: c.number(), now: c.time()}
		if c.IntN(2) == 0 {
			r.silent = []string{"n2"}
		}
		for range c.IntN(60) {
			r.events = append(r.events, c.event())
		}
		r.events = merge(r.events)
		width = min(max(width, -1), 300)
		failed := &command.FailedWrite{Line: "put a 1", Err: kverr.ErrTimeout, Began: c.time(), Ended: c.time()}
		for _, d := range []print.Drawer{whyElection(r), whyWrite(r, failed), timelineOf(r, time.Duration(c.Int64())), timelineOf(r, time.Minute), c.logs(), c.write()} {
			for _, char := range colors.ReplaceAllString(d.Draw(width), "") {
				if unicode.IsControl(char) && char != '\n' {
					t.Fatalf("a drawing has the control character %q", char)
				}
			}
		}
	})
}

// chaos makes things up.
type chaos struct{ *rand.Rand }

func one[T any](c chaos, of ...T) T { return of[c.IntN(len(of))] }

func (c chaos) name() string { return one(c, "n1", "n2", "n3", "n4", "", "a-longer-name") }

func (c chaos) number() uint64 {
	return one(c, 0, 1, 2, 3, uint64(c.IntN(100)), c.Uint64(), math.MaxUint64)
}

func (c chaos) time() time.Time {
	return one(c, time.Time{}, at(c.Float64()*100), at(c.Float64()*100), at(c.Float64()*100), at(1e9), time.Unix(0, c.Int64()))
}

func (c chaos) event() client.Event {
	return client.Event{
		Member: c.name(), Sequence: c.number(), Time: c.time(), Term: c.number(), Peer: c.name(), Other: c.name(),
		Kind: one(c, kvv1.Event_KIND_STARTED, kvv1.Event_KIND_STOPPED, kvv1.Event_KIND_ROLE, kvv1.Event_KIND_ROLE, kvv1.Event_KIND_LEADER, kvv1.Event_KIND_VOTE_REQUESTED, kvv1.Event_KIND_VOTE_RECEIVED,
			kvv1.Event_KIND_VOTE_DENIED, kvv1.Event_KIND_VOTE_UNANSWERED, kvv1.Event_KIND_VOTE_GRANTED, kvv1.Event_KIND_VOTE_REFUSED, kvv1.Event_KIND_QUORUM_LOST, kvv1.Event_KIND_QUORUM_REGAINED,
			kvv1.Event_KIND_PEER_LOST, kvv1.Event_KIND_SNAPSHOT_SENT, kvv1.Event_KIND_MEMBER_REMOVED, kvv1.Event_KIND_TRANSFER_REQUESTED, kvv1.Event_KIND_WRITE_FAILED, kvv1.Event_KIND_OVERWRITTEN,
			kvv1.Event_KIND_ACTION, kvv1.Event_KIND_FAULT_BEGAN, kvv1.Event_KIND_FAULT_ENDED, 99, 0),
		Cause: one(c, 0, kvv1.Event_CAUSE_KILLED, kvv1.Event_CAUSE_ELECTION_TIMEOUT, kvv1.Event_CAUSE_TRANSFER, kvv1.Event_CAUSE_ELECTED, kvv1.Event_CAUSE_HIGHER_TERM, kvv1.Event_CAUSE_QUORUM_TIMEOUT,
			kvv1.Event_CAUSE_VOTERS_ANSWERING, kvv1.Event_CAUSE_LOG_BEHIND, kvv1.Event_CAUSE_ALREADY_VOTED, 99),
		Role:  one(c, client.RoleLeader, client.RoleLeader, client.RoleCandidate, client.RoleFollower, ""),
		Index: c.number(), Count: c.number(), Duration: time.Duration(c.Int64() - c.Int64()), PreVote: c.IntN(2) == 0,
		Err:    one(c, nil, kverr.ErrNoLeader),
		Action: one(c, kvv1.Event_ACTION_KILL, kvv1.Event_ACTION_STOP, kvv1.Event_ACTION_WIPE, kvv1.Event_Action(99)),
		Fault:  one(c, nil, &fault.Fault{Kind: fault.Pause, Node: c.name()}, &fault.Fault{Kind: fault.Partition, Groups: [][]string{{c.name()}, {"n2"}}}),
	}
}

func (c chaos) logs() logs {
	all := make(logs, 1+c.IntN(3))
	for i := range all {
		l := &kvv1.LogEntriesResponse{Header: &kvv1.Header{Term: c.number()}, Role: one(c, kvv1.Role_ROLE_LEADER, kvv1.Role_ROLE_FOLLOWER, 0),
			CommitIndex: c.number(), AppliedIndex: c.number(), SnapshotIndex: c.number(), FirstIndex: c.number(), LastIndex: c.number()}
		index := c.number()
		for range c.IntN(30) {
			l.Entries = append(l.Entries, &kvv1.LogEntry{Index: index, Term: c.number()})
			index += uint64(c.IntN(3))
		}
		all[i] = logOf(c.name(), l)
		all[i].Answered = i == 0 || c.IntN(4) > 0
	}
	return all
}

func (c chaos) write() print.Drawer {
	w := write{key: "\x1b[2J" + c.name(), began: c.time(), ended: c.time(), revision: 7, voters: []string{"n1", "n2", "n3"}[:c.IntN(4)]}
	if c.IntN(2) == 0 {
		w.err = kverr.ErrTimeout
	}
	for _, member := range []string{"n1", "n2", c.name()} {
		a := command.Answer[recording]{Member: member, Err: one(c, nil, nil, error(kverr.ErrUnreachable))}
		a.Value.ahead = time.Duration(c.Int64())
		for range c.IntN(20) {
			a.Value.steps = append(a.Value.steps, &kvv1.TraceStep{WallNs: c.time().UnixNano(), FirstIndex: uint64(c.IntN(3)), LastIndex: uint64(c.IntN(5)), Peer: c.name(), FirstRevision: 7, LastRevision: 7,
				Kind: one(c, kvv1.TraceStep_KIND_ANSWERED, kvv1.TraceStep_KIND_WRITTEN, kvv1.TraceStep_KIND_DURABLE, kvv1.TraceStep_KIND_SENT, kvv1.TraceStep_KIND_CONFIRMED, kvv1.TraceStep_KIND_COMMITTED, kvv1.TraceStep_KIND_RECEIVED, kvv1.TraceStep_KIND_APPLIED)})
		}
		w.traces = append(w.traces, a)
	}
	w.applied()
	steps, _ := w.steps()
	return steps
}
