package replication

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
)

// Raft sends a follower one append at a time, so a write would wait for the round trip of the append before its own. A
// pipeline sends ahead of Raft: it reads the log itself, and sends each entry as soon as the log has it. When Raft comes
// to send that entry, its call only waits for the answer. Raft does not know of the pipeline. This is safe:
//
//   - Each message is one that Raft could have sent: entries of the leader's log, the entry before them, and an index
//     that is committed. Raft tolerates such messages at any time, in any order and any number of times.
//   - The entries are those of the leader of the pipeline's term. A member raises its term before another leader can
//     change its log, and the term is checked after the entries were read.
//   - The commit index is one that this member has applied, so a majority has it on disk, and this member too; see
//     parallelwrite.go in package consensus. It is read before the term is checked, too: a later one could be about
//     entries that have replaced those of the message.
//   - Answers come in the order of the messages, since both are on one stream. A success means that the follower's disk
//     has the leader's log up to the last entry of that message, whatever became of earlier ones.
//   - Raft learns of nothing but such successes, only in the pipeline's term, and of no uncommitted entry that it has not
//     asked to send. Anything else, be it a rejection, a higher term or an error, just ends the pipeline. Raft's call then
//     sends its entries as if there had been none, and gets the rejection or the term itself.
//
// So the pipeline never decides where to continue after a failure, and Raft never waits for a pipeline that has ended.
//
// A pipeline starts after an entry that Raft has named. For a silent follower, that entry may be unconfirmed; see
// awaitReturn. This is safe, too: Raft learns only of later entries, which a follower without that entry rejects.

const (
	// maxPipelined bounds the messages without an answer. Config.MaxAppendBytes bounds their bytes, except for the last.
	maxPipelined = 2 * speed.MaxOverlap
	// messagesPerWindow is into how many messages those bytes are split at least, so that one is stored while the next
	// arrives.
	messagesPerWindow = 8
)

// Why a pipeline ends, besides failures.
var (
	errRejected = errors.New("the follower rejected an append")
	errCaughtUp = errors.New("the follower is near and has all entries")
)

// pipeline sends the log to one follower in one term, without waiting for answers.
type pipeline struct {
	r        *Replicator
	to       *follower
	link     Link
	cancel   context.CancelCauseFunc
	watchdog *watchdog

	wake     chan struct{} // buffered by one: there may be new entries, or room for them
	progress chan struct{} // buffered by one: confirmed has risen
	ended    chan struct{} // closed when confirmed is final

	mu        sync.Mutex // guards all below
	sent      []message  // without an answer, in the order of the stream
	bytes     int        // of their entries
	confirmed uint64     // the last index that the follower has confirmed, or the one before the first message
	reported  uint64     // the index after which Raft continues; at most confirmed
}

// message is an append of a pipeline.
type message struct {
	request  *kvv1.AppendEntriesRequest
	bytes    int
	answered func(error)
}

// openPipeline sends a follower what follows an entry, unless a pipeline does that already.
func (r *Replicator) openPipeline(f *follower, link Link, index, term uint64) {
	if _, old := f.current(); r.cfg.Log == nil || (old != nil && old.continues(index) && !wait.IsClosed(old.ended)) {
		return
	}
	p := &pipeline{
		r: r, to: f, link: link, confirmed: index, reported: index,
		wake: make(chan struct{}, 1), progress: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	ctx, cancel := context.WithCancelCause(r.network.Context())
	p.cancel, p.watchdog = cancel, r.newWatchdog(f, func() { cancel(ErrNoAnswer) })
	f.pipelineBegan(p)
	if !r.spawn(func() { p.run(ctx, index, term) }) {
		cancel(nil)
		close(p.ended)
	}
}

// far reports whether appends to a follower should overlap. While the clock is paused a user delivers them one by one.
func (r *Replicator) far(f *follower) bool { return f.distance.Interval() > 0 && !r.cfg.Clock.Paused() }

// Pace returns how closely log entries may follow each other on their way to a follower. It is zero if one message waits
// for the answer to the last.
func (r *Replicator) Pace(id raft.ServerID) time.Duration {
	if f := r.followers.get(id); f != nil && r.far(f) {
		return f.distance.Interval()
	}
	return 0
}

// Appended tells the pipelines that Config.Log has new entries.
func (r *Replicator) Appended() {
	r.followers.each(func(f *follower) {
		if _, p := f.current(); p != nil {
			wait.Nudge(p.wake)
		}
	})
}

// continues reports whether Raft is where the pipeline has left it.
func (p *pipeline) continues(index uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return index == p.reported
}

// confirm waits until the follower has confirmed the first of args.Entries, and answers in its place. It reports false if
// the pipeline cannot do that.
//
// If that entry is committed, nothing waits for this follower. Then the call lasts until it has all committed entries,
// because Raft reads entries from the disk for each call.
func (p *pipeline) confirm(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) bool {
	if !p.continues(args.PrevLogEntry) {
		return false
	}
	wait.Nudge(p.wake)
	confirmed := p.await(max(args.PrevLogEntry+1, args.LeaderCommitIndex))
	if confirmed <= args.PrevLogEntry {
		return false
	}
	last := min(confirmed, max(args.Entries[len(args.Entries)-1].Index, args.LeaderCommitIndex))
	args.Entries = []*raft.Log{{Index: last}} // Raft reads only the index of the last entry
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reported = last
	*resp = raft.AppendEntriesResponse{Term: p.to.term, LastLog: last, Success: true}
	return true
}

// await returns the last confirmed index once it has reached an index, or the pipeline has ended.
func (p *pipeline) await(index uint64) uint64 {
	for {
		ended := wait.IsClosed(p.ended)
		p.mu.Lock()
		confirmed := p.confirmed
		p.mu.Unlock()
		if ended || confirmed >= index {
			return confirmed
		}
		select {
		case <-p.progress:
		case <-p.ended:
		}
	}
}

// run sends what follows an entry, until the pipeline breaks or is no longer needed.
func (p *pipeline) run(ctx context.Context, index, term uint64) {
	defer close(p.ended)
	defer p.watchdog.stop()
	defer p.cancel(nil)
	p.watchdog.expect(p.r.Timeouts.Append, 0)
	stream, err := p.link.Pipeline(ctx)
	if err != nil {
		return
	}
	p.watchdog.stop()
	var sending sync.WaitGroup
	sending.Go(func() { p.cancel(p.send(ctx, stream, index, term)) })
	err = p.receive(stream)
	p.cancel(err)
	sending.Wait()
	for _, m := range p.sent {
		m.answered(err)
	}
	p.sent = nil
	resetIfLate(p.link, context.Cause(ctx))
}

// send sends the entries after one. It ends the pipeline when a follower that is near has been sent all.
func (p *pipeline) send(ctx context.Context, stream Stream, index, term uint64) error {
	for p.awaitRoom(ctx, maxPipelined) {
		committed := p.r.committed.Load()
		entries, err := p.read(index + 1)
		switch {
		case err != nil:
			return err
		case !p.r.replicatesTo(p.to): // after the log and the commit index were read
			return raft.ErrLeadershipLost
		case len(entries) == 0 && !p.r.far(p.to):
			p.awaitRoom(ctx, 1)
			return errCaughtUp
		case len(entries) == 0:
			p.sleep(ctx)
			continue
		case p.r.withholds(p.to.term), p.r.member.MayLoseVote(p.to.id):
			return errWithheld
		}
		if err := p.r.member.DiskError(); err != nil {
			return err
		}
		request := &kvv1.AppendEntriesRequest{
			Caller: callerToProto(p.r.header()), Term: p.to.term, PrevLogIndex: index, PrevLogTerm: term,
			Entries: entriesToProto(entries), LeaderCommitIndex: committed,
		}
		p.r.describeLog(p.to, request)
		p.push(message{request, entryBytes(entries...), p.r.observeSent(p.to.id, entries)})
		if err := stream.Send(request); err != nil {
			return err
		}
		index, term = lastEntry(request)
	}
	return nil
}

// awaitRoom waits until another message may be sent, and fewer than limit have no answer. It reports false if the
// pipeline ends first.
func (p *pipeline) awaitRoom(ctx context.Context, limit int) bool {
	for ctx.Err() == nil {
		p.mu.Lock()
		count, bytes := len(p.sent), p.bytes
		p.mu.Unlock()
		if count == 0 || count < limit && bytes < p.r.cfg.MaxAppendBytes && !p.r.cfg.Clock.Paused() {
			return true
		}
		p.sleep(ctx)
	}
	return false
}

func (p *pipeline) sleep(ctx context.Context) {
	select {
	case <-p.wake:
	case <-ctx.Done():
	}
}

// read returns the entries for one message, from an index on; none if the log ends before it.
func (p *pipeline) read(index uint64) (entries []*raft.Log, err error) {
	end, err := p.r.cfg.Log.LastIndex()
	for size := 0; err == nil && index <= end && size <= p.r.cfg.MaxAppendBytes/messagesPerWindow; index++ {
		e := new(raft.Log)
		err = p.r.cfg.Log.GetLog(index, e)
		entries, size = append(entries, e), size+entryBytes(e)
	}
	return entries, err
}

// push records a message that is about to be sent.
func (p *pipeline) push(m message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent, p.bytes = append(p.sent, m), p.bytes+m.bytes
	if len(p.sent) == 1 {
		p.watchdog.expect(p.r.Timeouts.Append, TimeToSend(p.bytes))
	}
}

// receive takes the answers until the stream ends or one is no success, and returns why.
func (p *pipeline) receive(stream Stream) error {
	for {
		out, err := stream.Recv()
		if err != nil {
			return err
		}
		m, ok := p.oldest()
		if !ok {
			return errors.New("the follower answered an append that was not sent")
		}
		if err := p.r.accept(p.to, m.request, out); err != nil {
			return err
		}
		if !out.GetSuccess() || out.GetTerm() != p.to.term {
			return errRejected
		}
		m.answered(nil)
		p.pop()
	}
}

func (p *pipeline) oldest() (message, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.sent) == 0 {
		return message{}, false
	}
	return p.sent[0], true
}

// pop records that the follower has confirmed the oldest message.
func (p *pipeline) pop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, _ := lastEntry(p.sent[0].request)
	p.confirmed, p.bytes = last, p.bytes-p.sent[0].bytes
	if p.sent = slices.Delete(p.sent, 0, 1); len(p.sent) == 0 {
		p.watchdog.stop()
	} else {
		p.watchdog.expect(p.r.Timeouts.Append, TimeToSend(p.bytes))
	}
	wait.Nudge(p.progress)
	wait.Nudge(p.wake)
}
