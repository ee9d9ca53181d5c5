package trace

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/internal/quorum"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
)

const (
	longestTrace = 30 * time.Second      // the members stop recording after it
	applyWait    = time.Second           // for the last member to apply the write
	applyPause   = 20 * time.Millisecond // between two looks
)

var explain = &command.Command{
	Name: "explain", Args: "KEY [VALUE]", Help: "Write a key and show each step of the write.", Writes: true,
	More: "Each column is a participant, an arrow is a message, and time runs down. It counts from the moment\n" +
		"the client sent the request.",
	Example:      "explain color blue",
	MoreExamples: []string{"explain color -delete"},
	NotOnEtcd:    noRaftLog,
	New: func(f *flag.FlagSet) command.Run {
		deletes := f.Bool("delete", false, "delete the key")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			switch {
			case *deletes && len(args) > 1:
				return nil, command.Misuse("-delete does not take a value")
			case !*deletes && len(args) == 1:
				return nil, command.Misuse("VALUE is missing")
			}
			return explainWrite(ctx, env, args)
		}
	},
	Overwrites: true,
	Remark: func(env *command.Env, args []string, named *command.Command) (text, instead string) {
		if named == nil || named.Name != "delete" {
			return "", ""
		}
		line := command.PasteLine(env.LineStart, []string{"explain", args[1]}, []string{"-delete"})
		return "To explain a deletion, write `" + line + "`.", ""
	},
}

// explainWrite sends a write while the members record their steps. args are those of send.
func explainWrite(ctx context.Context, env *command.Env, args []string) (any, error) {
	members, err := env.Client.Members(ctx)
	if err != nil {
		return nil, err
	}
	env.Client.Resolve(ctx)
	w := write{key: args[0], deletes: len(args) == 1, voters: members.Voters()}
	trace := func(record time.Duration) []command.Answer[recording] {
		return command.AskMembers(context.WithoutCancel(ctx), members.Names(), func(ctx context.Context, member string) (recording, error) {
			asked := time.Now()
			t, err := env.Client.Trace(ctx, member, record)
			return recordingOf(t, asked, time.Now()), err
		})
	}
	for _, a := range trace(longestTrace) {
		if errors.Is(a.Err, client.ErrPermissionDenied) {
			return nil, a.Err
		}
	}
	defer trace(time.Millisecond) // stops the recording
	w.began = time.Now()
	w.revision, err = send(ctx, env.Client, args)
	w.ended, w.err = time.Now(), err
	for w.traces = trace(0); err == nil && !w.applied() && ctx.Err() == nil && time.Since(w.ended) < applyWait; w.traces = trace(0) {
		time.Sleep(applyPause)
	}
	steps, ok := w.steps()
	switch {
	case !ok && err == nil:
		return nil, errors.New("the write was done, but no member recorded its steps")
	case !ok:
		return nil, err
	case err != nil:
		return nil, errors.Join(env.Print(steps), err)
	}
	return steps, nil
}

// send puts a key and a value, or deletes a key without one, and returns the revision of the change.
func send(ctx context.Context, c *client.Client, args []string) (revision uint64, err error) {
	if len(args) == 2 {
		r, err := c.Put(ctx, args[0], []byte(args[1]))
		return r.Revision, err
	}
	r, err := c.Delete(ctx, args[0])
	return r.Revision, err
}

// recording is what a member recorded of its log entries.
type recording struct {
	steps   []*kvv1.TraceStep
	ahead   time.Duration // of the member's clock
	dropped uint64        // steps that the member had no room for
}

// recordingOf returns the recording in an answer. It compares the clock of the member with that of this process, as far as
// the time between question and answer allows.
func recordingOf(t *kvv1.TraceResponse, asked, answered time.Time) recording {
	half := (answered.Round(0).Sub(asked.Round(0)) + 1) / 2 // by the wall clock, which the member has read, too
	ahead := time.Unix(0, t.GetWallNs()).Sub(asked.Add(half))
	if ahead.Abs() <= half {
		ahead = 0
	}
	return recording{t.GetSteps(), ahead, t.GetDropped()}
}

// at returns the time of a step by the clock of this process.
func (r recording) at(s *kvv1.TraceStep) time.Time { return time.Unix(0, s.WallNs).Add(-r.ahead) }

// writesAsLeader reports whether the member writes entries of its own in a step, not those that it has received.
func (r recording) writesAsLeader(s *kvv1.TraceStep) bool {
	if s.Kind != kvv1.TraceStep_KIND_WRITTEN {
		return false
	}
	before := recording{steps: r.steps[:slices.Index(r.steps, s)]}
	return !has(before, kvv1.TraceStep_KIND_RECEIVED, s.FirstIndex)
}

// write is a write and what the members recorded of it.
type write struct {
	key          string
	deletes      bool
	began, ended time.Time
	err          error
	revision     uint64 // that it made; 0 if it failed
	voters       []string
	traces       []command.Answer[recording]
}

// clientName stands for the client among the participants.
const clientName = "client"

// entry returns the log entry of the write and the leader that wrote it, 0 if no member recorded
// it.
func (w *write) entry() (index uint64, leader string) {
	var earliest time.Time
	for _, t := range w.traces {
		for _, s := range t.Value.steps {
			at := t.Value.at(s)
			switch {
			case w.err == nil && s.Kind == kvv1.TraceStep_KIND_ANSWERED && s.FirstRevision <= w.revision && w.revision <= s.LastRevision:
				return s.FirstIndex, t.Member
			case w.err != nil && client.OutcomeOf(w.err) == client.Unknown && t.Value.writesAsLeader(s) &&
				(index == 0 || at.Before(earliest)):
				index, leader, earliest = s.FirstIndex, t.Member, at // the first entry that a leader wrote since
			}
		}
	}
	return index, leader
}

// has reports whether a member recorded a step of an entry.
func has(r recording, kind kvv1.TraceStep_Kind, index uint64) bool {
	return slices.ContainsFunc(r.steps, func(s *kvv1.TraceStep) bool {
		return s.Kind == kind && s.FirstIndex <= index && index <= s.LastIndex
	})
}

// applied reports whether all members that answer have applied the write.
func (w *write) applied() bool {
	index, _ := w.entry()
	return index != 0 && !slices.ContainsFunc(w.traces, func(t command.Answer[recording]) bool {
		return t.Err == nil && !has(t.Value, kvv1.TraceStep_KIND_APPLIED, index)
	})
}

// writeSteps are the steps of a write, in the order of their times.
type writeSteps struct {
	Key     print.Bytes `json:"key"`
	Index   uint64      `json:"index"` // of its log entry
	Leader  string      `json:"leader" csv:"2"`
	Members []string    `json:"members"`
	Steps   []step      `json:"steps" csv:"3"`
	Summary []string    `json:"notes" csv:"4"`
	Title   string      `json:"title" csv:"1"` // the request

	began    time.Time
	voters   []string
	stored   []string       // the voters that had the entry on disk, as the leader learned of it
	majority print.Duration // after which a majority had it on disk
	// commit is after how long the leader committed the entry, nil if it has not recorded that. The first deciding of
	// stored are those that it had waited for.
	commit   *print.Duration
	deciding int
}

// step is one thing that a participant did: the client, or a member.
type step struct {
	After    print.Duration `json:"after_ms"` // since the client sent the request
	At       string         `json:"at"`
	To       string         `json:"to,omitempty"` // the receiver of a message
	Text     string         `json:"text"`
	From     string         `json:"from" print:"null"` // the sender of a message
	Decisive bool           `json:"decides"`

	stage stage
}

// steps puts the steps of all members in order. It reports false if no member recorded the write.
func (w *write) steps() (writeSteps, bool) {
	index, leader := w.entry()
	if index == 0 {
		return writeSteps{}, false
	}
	all := writeSteps{Key: print.Bytes(w.key), Index: index, Leader: leader, began: w.began, voters: w.voters}
	all.Title = "put " + print.Visible(w.key)
	if w.deletes {
		all.Title = "delete " + print.Visible(w.key)
	}
	all.add(stageRequest, w.began, clientName, leader, all.Title, false)
	for _, t := range w.traces {
		all.Members = append(all.Members, t.Member)
		for _, s := range w.stepsAt(t, index, leader) {
			all.addStep(t.Member, s.Kind, t.Value.at(s), s.Peer)
		}
	}
	if w.err == nil {
		all.add(stageAnswer, w.ended, leader, clientName, "OK", true)
	} else {
		all.add(stageAnswer, w.ended, clientName, "", "no answer", true)
	}
	all.order()
	all.summarize(w)
	return all, true
}

// stepsAt returns what a member recorded of the entry that a leader wrote at an index, in the order of time.
//
// A step has an index but no term, and another leader may write another entry there. So a step counts only while this
// leader is the last one that the member has received the index from, unless the write is known to be committed.
func (w *write) stepsAt(t command.Answer[recording], index uint64, leader string) (ours []*kvv1.TraceStep) {
	steps := slices.Clone(t.Value.steps)
	slices.SortStableFunc(steps, func(a, b *kvv1.TraceStep) int { return cmp.Compare(a.WallNs, b.WallNs) })
	from := t.Member
	for _, s := range steps {
		if index < s.FirstIndex || s.LastIndex < index {
			continue
		}
		if s.Kind == kvv1.TraceStep_KIND_RECEIVED {
			from = s.Peer
		}
		if from == leader || (w.err == nil && s.Kind == kvv1.TraceStep_KIND_APPLIED) {
			ours = append(ours, s)
		}
	}
	return ours
}

func (all *writeSteps) add(stage stage, at time.Time, from, to, text string, decisive bool) {
	after := print.Duration(max(at.Sub(all.began), 0))
	s := step{After: after, At: from, To: to, Text: text, Decisive: decisive, stage: stage}
	if to != "" {
		s.From = from
	}
	all.Steps = append(all.Steps, s)
}

// addStep adds what a member recorded. Of followers, some steps are left out.
func (all *writeSteps) addStep(member string, kind kvv1.TraceStep_Kind, at time.Time, peer string) {
	switch {
	case kind == kvv1.TraceStep_KIND_RECEIVED:
		all.add(stageReceived, at, member, "", "received", false)
	case kind == kvv1.TraceStep_KIND_APPLIED && member == all.Leader:
		all.add(stageLeader, at, member, "", "applied", false)
	case kind == kvv1.TraceStep_KIND_APPLIED:
		all.add(stageApplied, at, member, "", "applied", false)
	case kind == kvv1.TraceStep_KIND_DURABLE && member != all.Leader:
		all.add(stageOnDisk, at, member, "", "on disk", false)
	case member != all.Leader:
	case kind == kvv1.TraceStep_KIND_WRITTEN:
		all.add(stageLog, at, member, "", "in the log", false)
	case kind == kvv1.TraceStep_KIND_SENT:
		text := fmt.Sprintf("entry %d", all.Index)
		if slices.ContainsFunc(all.Steps, func(s step) bool { return s.At == member && s.To == peer }) {
			text += " again"
		}
		all.add(stageSent, at, member, peer, text, false)
	case kind == kvv1.TraceStep_KIND_CONFIRMED:
		all.add(stageLeader, at, peer, member, "stored", false)
		all.addStored(at, peer)
	case kind == kvv1.TraceStep_KIND_DURABLE:
		all.addOwnDisk(at)
	case kind == kvv1.TraceStep_KIND_COMMITTED:
		all.addOwnDisk(at) // a leader commits only what its disk has, but may record that a moment late
		all.commit = new(print.Duration(max(at.Sub(all.began), 0)))
		all.deciding = max(all.needed(), slices.Index(all.stored, member)+1)
		all.add(stageLeader, at, member, "", "committed", true)
	}
}

// addOwnDisk adds that the leader has the entry on disk, once.
func (all *writeSteps) addOwnDisk(at time.Time) {
	if !slices.Contains(all.stored, all.Leader) {
		all.add(stageLeader, at, all.Leader, "", "on disk", false)
		all.addStored(at, all.Leader)
	}
}

// addStored counts a member that has the entry on disk.
func (all *writeSteps) addStored(at time.Time, member string) {
	if !slices.Contains(all.voters, member) || slices.Contains(all.stored, member) {
		return
	}
	if all.stored = append(all.stored, member); len(all.stored) == all.needed() {
		all.majority = print.Duration(at.Sub(all.began))
		all.add(stageLeader, at, all.Leader, "", "majority", true)
	}
}

// needed is how many voters are a majority.
func (all *writeSteps) needed() int { return quorum.Majority(len(all.voters)) }

// say adds a sentence to the summary.
func (all *writeSteps) say(format string, args ...any) {
	all.Summary = append(all.Summary, fmt.Sprintf(format, args...))
}

// sayCommit says when the leader committed the entry, and what it had waited for.
func (all *writeSteps) sayCommit() {
	switch n := all.needed(); {
	case len(all.voters) == 1:
		all.say("Entry %d was committed as soon as %s, the only voter, had it on disk.", all.Index, all.Leader)
	case len(all.stored) < n || all.majority > *all.commit: // steps are missing, or the voters have changed
		all.say("Entry %d was committed after %s.", all.Index, *all.commit)
	default:
		all.say("Entry %d was committed after %s, when %s had it on disk: a majority of the %d voters.",
			all.Index, *all.commit, words.List(all.stored[:all.deciding]), len(all.voters))
		if all.deciding > n {
			all.say("%s were a majority after %s, but the leader also waits for its own disk.",
				words.List(all.stored[:n]), all.majority)
		}
	}
}

// sayNoCommit says what is known of an entry whose leader has not recorded its commit.
func (all *writeSteps) sayNoCommit(w *write) {
	applied, onDisk, unknown := false, 0, 0
	for _, t := range w.traces {
		ours := recording{steps: w.stepsAt(t, all.Index, all.Leader)}
		applied = applied || has(ours, kvv1.TraceStep_KIND_APPLIED, all.Index)
		written := has(t.Value, kvv1.TraceStep_KIND_WRITTEN, all.Index)
		switch {
		case !slices.Contains(all.voters, t.Member):
		case slices.Contains(all.stored, t.Member), has(ours, kvv1.TraceStep_KIND_DURABLE, all.Index):
			onDisk++
		case t.Err != nil, t.Value.dropped > 0, written, has(t.Value, kvv1.TraceStep_KIND_RECEIVED, all.Index):
			unknown++
		}
	}
	const notKnown = "Entry %d is not known to be committed: "
	switch n := all.needed(); {
	case applied || w.err == nil:
		all.say("Entry %d was committed, but it is not known when.", all.Index)
	case onDisk+unknown < n:
		all.say("Entry %d is not committed: it is on disk at %d of %d voters, and a majority is %d.",
			all.Index, onDisk, len(all.voters), n)
	case len(all.stored) >= n && !slices.Contains(all.stored, all.Leader):
		all.say(notKnown+"%s have it on disk, but the leader also waits for its own disk.",
			all.Index, words.List(all.stored))
	default:
		all.say(notKnown+"%s knows it to be on disk at %d of %d voters, and a majority is %d.",
			all.Index, all.Leader, len(all.stored), len(all.voters), n)
	}
}

// hasRivals reports whether leaders have written other entries than the one at an index during the recording.
func (w *write) hasRivals(index uint64) bool {
	return slices.ContainsFunc(w.traces, func(t command.Answer[recording]) bool {
		return slices.ContainsFunc(t.Value.steps, func(s *kvv1.TraceStep) bool {
			return (s.FirstIndex != index || s.LastIndex != index) && t.Value.writesAsLeader(s)
		})
	})
}

// summarize says in words what became of the write.
func (all *writeSteps) summarize(w *write) {
	if all.commit != nil {
		all.sayCommit()
	} else {
		all.sayNoCommit(w)
	}
	if w.err != nil && w.hasRivals(all.Index) {
		all.say("Entry %d is the first of several new entries; it is not known which have the write.", all.Index)
	}
	if w.err == nil {
		all.say("The client had its answer after %s.", print.Duration(w.ended.Sub(w.began)))
	}
	for _, t := range w.traces {
		switch {
		case t.Err != nil:
			all.say("%s did not answer; its steps are missing.", t.Member)
		case t.Value.ahead != 0:
			all.say(clockIsOff, t.Member, print.Duration(t.Value.ahead.Abs()))
		case t.Value.dropped > 0:
			all.say("%s was too busy to record all its steps.", t.Member)
		}
	}
}
