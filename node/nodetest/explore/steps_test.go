package explore

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"kv/node/speed"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// A step is a message that a node sends, a response that it gets, or a sync that its disk has completed. Heartbeats and
// other appends that tell nothing new are not steps, and neither are the messages that serve the reads of clients.

// trigger is a fault that waits for its step.
type trigger struct {
	due   func(step string) bool // called with run.mu held
	fault func()
	ended chan struct{}
}

// at has a fault begin at the next step that is due. The node of that step continues when the fault first waits, so it
// has not sent the message yet, or not learned of the response or the sync. The result is closed when the fault has ended.
func (r *run) at(due func(step string) bool, fault func()) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trigger = &trigger{due, fault, make(chan struct{})}
	return r.trigger.ended
}

// disarm forgets the fault that waits, if there is one.
func (r *run) disarm() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trigger = nil
}

// fire begins the fault that waits, if there is one and it is due.
func (r *run) fire(step string, anyway bool) {
	r.mu.Lock()
	t := r.trigger
	if t == nil || !t.due(step) && !anyway {
		r.mu.Unlock()
		return
	}
	r.trigger = nil
	r.mu.Unlock()
	r.tasks.Go(func() {
		defer close(t.ended)
		t.fault()
	})
	time.Sleep(time.Nanosecond) // virtual time passes only when all goroutines wait
}

// step is called by a node at each of its steps.
func (r *run) step(name, format string, args ...any) {
	text := name + " " + fmt.Sprintf(format, args...)
	r.story.tell("    %s", text)
	r.fire(text, false)
}

// tapDisk makes the syncs of a node steps.
func (r *run) tapDisk(name string, hook storage.DiskHook) storage.DiskHook {
	return func(op storage.DiskOp) (func(error) error, error) {
		done, err := hook(op)
		if err != nil || op.Kind != storage.Sync {
			return done, err
		}
		return func(err error) error {
			if err = done(err); err == nil {
				r.checkState(name)
				r.considerCopy(name)
				r.step(name, "has synced %s", filepath.Base(op.Path))
			}
			return err
		}, nil
	}
}

// tap returns the options that make the calls of a node steps, and show them to the checks.
func (r *run) tap(name string) []grpc.DialOption {
	unary := func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		c := r.newCall(ctx, name, method)
		isStep := c.sending(req)
		if err := c.lost(ctx, req); err != nil {
			return err
		}
		err := invoke(ctx, method, req, resp, cc, opts...)
		if err == nil && (isStep || !c.servesRead()) {
			c.received(req, resp)
		}
		return err
	}
	stream := func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer,
		opts ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		s, err := open(ctx, d, cc, method, opts...)
		if err != nil {
			return nil, err
		}
		return &tappedStream{ClientStream: s, call: r.newCall(ctx, name, method),
			requests: make(chan any, 2*speed.MaxOverlap)}, nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(unary), grpc.WithChainStreamInterceptor(stream)}
}

// call is a unary call or a stream between two nodes.
type call struct {
	run              *run
	method, from, to string // names
	cluster, toID    string // "" for a node that joins
}

func (r *run) newCall(ctx context.Context, from, method string) call {
	md, _ := metadata.FromOutgoingContext(ctx)
	c := call{run: r, method: path.Base(method), from: from, to: "the leader"}
	if to := md.Get("kv-to"); len(to) > 0 {
		c.cluster, c.toID = md.Get("kv-cluster")[0], to[0]
		c.to, _, _ = strings.Cut(c.toID, "@")
	}
	return c
}

// sending is called before a request is sent. It reports whether that is a step.
func (c call) sending(req any) bool {
	if c.method == "Put" || c.method == "Stream" || c.method == "ReadIndex" {
		c.run.noteForwarded(c.from, c.to)
	}
	if c.servesRead() {
		return false
	}
	what := c.method
	switch req := req.(type) {
	case *kvv1.AppendEntriesRequest:
		c.run.noteAppend(c.from, c.to, req)
		c.run.checkAppend(c.cluster, req)
		if what = c.describeAppend(req); what == "" {
			return false
		}
	case *kvv1.RequestVoteRequest:
		c.run.noteCandidate(c.from, req)
		what = fmt.Sprintf("RequestVote for term %d", req.GetTerm())
	}
	c.run.step(c.from, "sends %s %s", c.to, what)
	return true
}

// describeAppend returns what an append tells its receiver, "" if that is nothing new.
func (c call) describeAppend(req *kvv1.AppendEntriesRequest) string {
	var entries []string
	for _, e := range req.GetEntries() {
		entries = append(entries, fmt.Sprintf("%d %s", e.GetIndex(), describeEntry(e)))
	}
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	news := req.GetLeaderCommitIndex() > c.run.commitSent[c.toID]
	c.run.commitSent[c.toID] = max(c.run.commitSent[c.toID], req.GetLeaderCommitIndex())
	switch {
	case len(entries) > 3:
		return fmt.Sprintf("%d entries up to %s in term %d", len(entries), entries[len(entries)-1], req.GetTerm())
	case len(entries) > 0:
		return fmt.Sprintf("entry %s in term %d", strings.Join(entries, ", "), req.GetTerm())
	case news:
		return fmt.Sprint("commit index ", req.GetLeaderCommitIndex())
	default:
		return ""
	}
}

func describeEntry(e *kvv1.Entry) string {
	var words []string
	switch raft.LogType(e.GetType()) {
	case raft.LogConfiguration:
		words = append([]string{"voters"}, votersIn(e)...)
	case raft.LogCommand:
		batch := new(kvv1.Batch)
		_ = proto.Unmarshal(e.GetData(), batch) // the nodes check it
		for _, command := range batch.GetCommands() {
			m := command.ProtoReflect()
			words = append(words, string(m.WhichOneof(m.Descriptor().Oneofs().ByName("op")).Name()))
		}
	}
	return "(" + strings.Join(words, " ") + ")"
}

// votersIn returns the names of the voters in an entry, none unless it is a configuration.
func votersIn(e *kvv1.Entry) (names []string) {
	if raft.LogType(e.GetType()) != raft.LogConfiguration {
		return nil
	}
	for _, s := range raft.DecodeConfiguration(e.GetData()).Servers {
		if name, _, _ := strings.Cut(string(s.ID), "@"); s.Suffrage == raft.Voter {
			names = append(names, name)
		}
	}
	return names
}

// received is called with a response, before the node gets it.
func (c call) received(req, resp any) {
	c.run.with(c.to, func(m *machine) {
		if m.forge != nil {
			m.forge(resp)
		}
	})
	what := "an answer to " + c.method
	switch resp := resp.(type) {
	case *kvv1.AppendEntriesResponse:
		if what = "a confirmation"; !resp.GetSuccess() {
			what = "a rejection"
		}
	case *kvv1.RequestVoteResponse:
		if resp.GetGranted() {
			what = "the vote"
			c.run.checkVote(c.cluster, c.toID, req.(*kvv1.RequestVoteRequest))
		}
	}
	c.run.step(c.from, "gets %s from %s", what, c.to)
}

// tappedStream shows the messages of a stream to its call.
type tappedStream struct {
	grpc.ClientStream
	call
	requests chan any // those without a response; nil for one that is not a step
}

func (s *tappedStream) SendMsg(req any) error {
	var step any
	if s.sending(req) {
		step = req
	}
	if err := s.lost(s.Context(), req); err != nil {
		return err
	}
	select {
	case s.requests <- step:
	default: // the chunks of a snapshot have one response
	}
	return s.ClientStream.SendMsg(req)
}

func (s *tappedStream) RecvMsg(resp any) error {
	if err := s.ClientStream.RecvMsg(resp); err != nil {
		return err
	}
	select {
	case req := <-s.requests:
		if req != nil {
			s.received(req, resp)
		}
	default:
	}
	return nil
}

// loss says which requests do not arrive.
type loss func(from, to string, req any) bool

// drop loses requests until heal is called. It replaces an earlier loss.
func (r *run) drop(what string, lost loss) (heal func()) {
	set := func(what string, lost loss) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.story.tell("%s are lost", what)
		r.loss = lost
	}
	set(what, lost)
	return func() { set("no messages", nil) }
}

// starve loses the entries and snapshots for some nodes, as links that drop large packets do. Heartbeats pass.
func (r *run) starve(names ...string) (heal func()) {
	return r.drop(fmt.Sprint("entries for ", names), func(_, to string, req any) bool {
		appended, _ := req.(*kvv1.AppendEntriesRequest)
		_, snapshot := req.(*kvv1.InstallSnapshotRequest)
		return slices.Contains(names, to) && (snapshot || len(appended.GetEntries()) > 0)
	})
}

// lost returns an error if a request is lost, once its call has ended. As with TCP, nothing gets past it.
func (c call) lost(ctx context.Context, req any) error {
	c.run.mu.Lock()
	lost := c.run.loss
	c.run.mu.Unlock()
	if lost == nil || !lost(c.from, c.to, req) {
		return nil
	}
	<-ctx.Done()
	return status.FromContextError(ctx.Err()).Err()
}
