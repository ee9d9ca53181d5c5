package explore

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kv/node"
	"kv/node/diag"
	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
)

// witness knows what a cluster has done, from other sources than its events: the messages between the nodes, their
// starts, and the answers to clients. It is safe for concurrent use.
type witness struct {
	mu       sync.Mutex // guards all below, and the messages
	messages []*message // in the order in which they were sent
	starts   map[string][]time.Time
	writes   []write
	refusals []refusal
	records  []*diag.Events // what the nodes tell; see checkEvents
}

// The methods of messages.
const (
	appendEntries = "append"
	vote          = "RequestVote"
	preVote       = "RequestPreVote"
	timeoutNow    = "TimeoutNow"
)

// message is a request, as its sender has seen it.
type message struct {
	method, from, to    string
	term                uint64
	lastIndex, lastTerm uint64 // of a candidate's log
	heartbeat           bool
	configures          bool // it has an entry that changes the members
	sent                time.Time

	answered   time.Time // zero without an answer
	answerTerm uint64
	granted    bool // the vote
	rejected   bool // the append
}

// write is what a client has seen of a write, with all its retries.
type write struct {
	key          string
	began, ended time.Time
	acknowledged bool
}

// refusal is a connection to a member that a firewall has refused.
type refusal struct {
	to string
	at time.Time
}

func newWitness() *witness { return &witness{starts: make(map[string][]time.Time)} }

// watch makes the witness see the next run of a node. It stands between the node and any faults.
func (w *witness) watch(cfg *node.Config) {
	w.mu.Lock()
	defer w.mu.Unlock()
	from, clock := cfg.Name, cfg.Clock
	received := func(m *message, resp any) {
		if m != nil && !(m.heartbeat && clock.Paused()) { // a network that holds messages answers heartbeats itself
			w.received(m, resp)
		}
	}
	w.starts[from] = append(w.starts[from], time.Now())
	if !slices.Contains(w.records, cfg.Events) {
		w.records = append(w.records, cfg.Events)
	}
	unary := func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		m := w.sending(ctx, from, method, req)
		err := invoke(ctx, method, req, resp, cc, opts...)
		if err == nil {
			received(m, resp)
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
		sending := func(req any) *message { return w.sending(ctx, from, method, req) }
		return &witnessedStream{s, sending, received, make(chan *message, 2*speed.MaxOverlap)}, nil
	}
	cfg.DialOptions = append([]grpc.DialOption{grpc.WithChainUnaryInterceptor(unary), grpc.WithChainStreamInterceptor(stream)}, cfg.DialOptions...)
}

// sending records a request. It returns nil for one that is not about terms.
func (w *witness) sending(ctx context.Context, from, method string, req any) *message {
	m := &message{method: path.Base(method), from: from}
	switch req := req.(type) {
	case *kvv1.AppendEntriesRequest:
		m.method, m.term = appendEntries, req.GetTerm()
		m.heartbeat = len(req.GetEntries()) == 0 && req.GetLeaderCommitIndex() == 0
		m.configures = slices.ContainsFunc(req.GetEntries(), func(e *kvv1.Entry) bool { return raft.LogType(e.GetType()) == raft.LogConfiguration })
	case *kvv1.RequestVoteRequest:
		m.term, m.lastIndex, m.lastTerm = req.GetTerm(), req.GetLastLogIndex(), req.GetLastLogTerm()
	case *kvv1.RequestPreVoteRequest:
		m.term, m.lastIndex, m.lastTerm = req.GetTerm(), req.GetLastLogIndex(), req.GetLastLogTerm()
	case *kvv1.InstallSnapshotRequest:
		if req.GetHeader() == nil {
			return nil
		}
		m.term = req.GetHeader().GetTerm()
	case *kvv1.TimeoutNowRequest:
	default:
		return nil
	}
	md, _ := metadata.FromOutgoingContext(ctx)
	m.to, _, _ = strings.Cut(md.Get("kv-to")[0], "@")
	w.mu.Lock()
	defer w.mu.Unlock()
	m.sent = time.Now()
	w.messages = append(w.messages, m)
	return m
}

func (w *witness) received(m *message, resp any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.answered = time.Now()
	if resp, ok := resp.(interface{ GetTerm() uint64 }); ok {
		m.answerTerm = resp.GetTerm()
	}
	if resp, ok := resp.(*kvv1.AppendEntriesResponse); ok {
		m.rejected = !resp.GetSuccess()
	}
	if resp, ok := resp.(interface{ GetGranted() bool }); ok {
		m.granted = resp.GetGranted()
	}
}

// wrote records a write that has just ended.
func (w *witness) wrote(key string, began time.Time, acknowledged bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes = append(w.writes, write{key, began, time.Now(), acknowledged})
}

// refused records that a connection to a member was just refused, by a firewall or at an address that it has left.
func (w *witness) refused(member string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals = append(w.refusals, refusal{member, time.Now()})
}

// witnessedStream shows the messages of a stream to a witness.
type witnessedStream struct {
	grpc.ClientStream
	sending  func(req any) *message
	received func(m *message, resp any)
	pending  chan *message // those without a response
}

func (s *witnessedStream) SendMsg(req any) error {
	if m := s.sending(req); m != nil {
		s.pending <- m
	}
	return s.ClientStream.SendMsg(req)
}

func (s *witnessedStream) RecvMsg(resp any) error {
	if err := s.ClientStream.RecvMsg(resp); err != nil {
		return err
	}
	select {
	case m := <-s.pending:
		s.received(m, resp)
	default:
	}
	return nil
}

// past is what a witness has seen up to a time.
type past struct {
	messages []message
	starts   map[string][]time.Time
	writes   []write
	refusals []refusal
}

// wasRefused reports whether a firewall has refused a connection to a member between two times.
func (p past) wasRefused(member string, since, until time.Time) bool {
	return slices.ContainsFunc(p.refusals, func(r refusal) bool {
		return r.to == member && !r.at.Before(since) && !r.at.After(until)
	})
}

func (w *witness) past() past {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := past{starts: make(map[string][]time.Time), writes: slices.Clone(w.writes)}
	p.refusals = slices.Clone(w.refusals)
	for _, m := range w.messages {
		p.messages = append(p.messages, *m)
	}
	for name, starts := range w.starts {
		p.starts[name] = slices.Clone(starts)
	}
	return p
}

// query selects messages. An empty field selects all.
type query struct {
	method, from, to    string
	term                uint64
	heartbeat, accepted bool
	since, until        time.Time // when it was sent
}

func (p past) find(q query) (found []message) {
	for _, m := range p.messages {
		switch {
		case q.method != "" && m.method != q.method, q.from != "" && m.from != q.from, q.to != "" && m.to != q.to, q.heartbeat && !m.heartbeat:
		case q.accepted && m.rejected:
		case q.term != 0 && m.term != q.term, m.sent.Before(q.since), !q.until.IsZero() && m.sent.After(q.until):
		default:
			found = append(found, m)
		}
	}
	return found
}

func (p past) sent(q query) bool { return len(p.find(q)) > 0 }

// answered reports whether one of the messages was answered before q.until.
func (p past) answered(q query) bool {
	return slices.ContainsFunc(p.find(q), func(m message) bool { return !m.answered.IsZero() && m.answered.Before(q.until) })
}

// led reports whether a member has acted as the leader of a term.
func (p past) led(member string, term uint64) bool {
	return p.sent(query{method: appendEntries, from: member, term: term})
}

// mayHaveLed is led, but also true if the member had the votes, or needed none, and no time or no one to send to.
func (p past) mayHaveLed(member string, term uint64) bool {
	requests := p.find(query{method: vote, from: member, term: term})
	won := len(requests) == 0 || slices.ContainsFunc(requests, func(m message) bool { return m.granted })
	return p.led(member, term) || won && !p.sent(query{method: appendEntries, term: term})
}
