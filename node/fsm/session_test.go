package fsm

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"
	"weak"

	"pgregory.net/rapid"

	kvv1 "kv/proto/kv/v1"
)

// simulation has several clients and a network that delivers their requests late and in any order.
type simulation struct {
	m       *Machine
	clients []*client
	network []attempt
	lastID  uint64
	writes  []*write
}

type client struct {
	session, opened, next uint64
	open                  []*write // writes of the session that have not ended
}

// write puts a key that no other write puts.
type write struct {
	client            *client
	session, sequence uint64
	key               string
	opened            uint64
	underway          int  // attempts in the network
	over              bool // for the client
	revision          uint64
	refused           bool // at each attempt
}

type attempt struct {
	*write
	data []byte
}

// renew opens a new session. The applied index that the client knows may be old.
func (w *simulation) renew(t *rapid.T, c *client) {
	for _, o := range c.open {
		o.over = true
	}
	w.lastID++
	known := w.m.index - min(w.m.index, rapid.Uint64Range(0, 3).Draw(t, "late"))
	*c = client{session: w.lastID, opened: known, next: 1}
}

func (w *simulation) begin(t *rapid.T) {
	c := rapid.SampledFrom(w.clients).Draw(t, "client")
	o := &write{client: c, session: c.session, sequence: c.next, opened: c.opened, key: fmt.Sprintf("%d/%d", c.session, c.next), refused: true}
	c.next++
	c.open = append(c.open, o)
	w.writes = append(w.writes, o)
	w.send(t, o)
}

// send sends an attempt, the first or another.
func (w *simulation) send(t *rapid.T, o *write) {
	c := identified(putCommand(o.key, "x"), &kvv1.RequestID{Session: o.session, Sequence: o.sequence, Acknowledged: o.client.open[0].sequence, Opened: o.opened})
	o.underway++
	w.network = append(w.network, attempt{o, must(c)})
}

func (w *simulation) sendAgain(t *rapid.T) {
	c := rapid.SampledFrom(w.clients).Draw(t, "client")
	if len(c.open) > 0 {
		w.send(t, rapid.SampledFrom(c.open).Draw(t, "write"))
	}
}

// deliver applies an entry of some attempts and answers some of the clients.
func (w *simulation) deliver(t *rapid.T) {
	var some []attempt
	var data []byte
	for range min(len(w.network), rapid.IntRange(1, 3).Draw(t, "attempts")) {
		i := rapid.IntRange(0, len(w.network)-1).Draw(t, "attempt")
		some = append(some, w.network[i])
		data = append(data, w.network[i].data...)
		w.network = slices.Delete(w.network, i, i+1)
	}
	results := w.m.Apply(entry(w.m.index+1, data)).([]Result)
	for i, a := range some {
		a.underway--
		r := results[i]
		if r.Err == nil {
			if a.revision != 0 && a.revision != r.Revision {
				t.Fatalf("%s was done at revision %d, and again at %d", a.key, a.revision, r.Revision)
			}
			a.revision, a.refused = r.Revision, false
		} else if !errors.Is(r.Err, ErrSequence) && !errors.Is(r.Err, ErrSessionUnknown) {
			t.Fatalf("%s: %v", a.key, r.Err)
		}
		if !a.over && rapid.IntRange(0, 2).Draw(t, "answer is lost") > 0 {
			w.answer(t, a.write, r)
		}
	}
}

// answer gives a client the result of an attempt.
func (w *simulation) answer(t *rapid.T, o *write, r Result) {
	c := o.client
	o.over = true
	c.open = slices.DeleteFunc(c.open, func(other *write) bool { return other == o })
	if errors.Is(r.Err, ErrSessionUnknown) {
		w.renew(t, c)
	}
}

// check checks that each write was applied at most once, at the revision in its responses, and not
// at all if every attempt failed.
func (w *simulation) check(t *rapid.T) {
	for _, o := range w.writes {
		it, _, _ := w.m.Get([]byte(o.key))
		switch {
		case it == nil && !o.refused:
			t.Fatalf("%s was acknowledged and is not there", o.key)
		case it != nil && o.refused:
			t.Fatalf("%s was refused and is there", o.key)
		case it != nil && (it.Version != 1 || it.ModRevision != o.revision):
			t.Fatalf("%s was done %d times, the last at revision %d, and answered with %d", o.key, it.Version, it.ModRevision, o.revision)
		}
	}
}

// No write is applied twice, however the network delays and repeats requests, even while the store
// keeps forgetting sessions.
func TestWritesAreAppliedOnce(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := &simulation{m: newSmall()}
		for range modelSessions + 2 {
			c := &client{}
			w.renew(t, c)
			w.clients = append(w.clients, c)
		}
		t.Repeat(map[string]func(*rapid.T){
			"begin":         w.begin,
			"send again":    w.sendAgain,
			"deliver":       w.deliver,
			"deliver, too":  w.deliver,
			"restart":       func(t *rapid.T) { w.m = restarted(t, w.m) },
			"a client ends": func(t *rapid.T) { w.renew(t, rapid.SampledFrom(w.clients).Draw(t, "client")) },
			"":              w.check,
		})
	})
}

// A request that reuses the sequence number of another one is refused, and not answered with the
// result of the other.
func TestReusedSequence(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	apply := func(c *kvv1.Command, acknowledged uint64) Result {
		t.Helper()
		return do(t, m, must(identified(c, &kvv1.RequestID{Session: 1, Sequence: 2, Acknowledged: acknowledged})))
	}
	first := apply(putCommand("a", "1"), 0)
	for range 2 {
		if again := apply(putCommand("a", "1"), 1); again.Err != nil || again.Revision != first.Revision {
			t.Errorf("a repeated request has the result %s", showResult(again))
		}
		for _, other := range []*kvv1.Command{
			putCommand("b", "1"), putCommand("a", "2"), txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{putOp("a", "1")}}),
		} {
			if r := apply(other, 1); !errors.Is(r.Err, ErrSequence) || r.Revision != first.Revision {
				t.Errorf("%v has the result %s", other, showResult(r))
			}
		}
		m = restored(t, persisted(t, m))
	}
}

// Acknowledged results are freed at once, since the session may stay idle for long.
func TestAcknowledgedResultsAreFreed(t *testing.T) {
	t.Parallel()
	const results = 9 // the capacity of the slice is larger
	for _, left := range []uint64{0, 1, 4} {
		m := New(Options{})
		write := func(sequence, acknowledged uint64) {
			p := &kvv1.PutRequest{Key: []byte("k"), Value: []byte("a value of some length"), Prev: true}
			p.RequestId = &kvv1.RequestID{Session: 1, Sequence: sequence, Acknowledged: acknowledged}
			do(t, m, must(&kvv1.Command{Op: &kvv1.Command_Put{Put: p}}))
		}
		for i := range uint64(results) {
			write(1+i, 0)
		}
		first := weak.Make(m.state.sessions.byID[sessionKey{id: 1}].Value.(*session).results[1].Response.(*kvv1.PutResponse))
		m.View().Release()
		write(results+1, results+1-left)
		deadline := time.Now().Add(10 * time.Second)
		for first.Value() != nil {
			if runtime.GC(); time.Now().After(deadline) {
				t.Fatalf("an acknowledged result is in memory, with %d results left", left)
			}
		}
		runtime.KeepAlive(m)
	}
}

func TestRequestsOfTwoKindsWithOneHash(t *testing.T) {
	id := func() *kvv1.RequestID { return &kvv1.RequestID{Session: 7, Sequence: 1} }
	expected := uint64(99)
	put := &kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{
		Key: []byte("a"), Value: []byte{0x1e, 0xab, 0x2b, 0x72}, IfModRevision: &expected, RequestId: id(),
	}}}
	grant := &kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: &kvv1.GrantLeaseRequest{TtlMs: 1000, RequestId: id()}}}
	s := newState()
	if a, b := s.sessions.hash(put, requestID(put)), s.sessions.hash(grant, requestID(grant)); a != b {
		t.Fatalf("the hashes %x and %x do not collide", a, b)
	}
	for i, step := range []struct {
		command *kvv1.Command
		want    error
	}{{put, ErrConflict}, {grant, ErrSequence}, {put, ErrConflict}} {
		if got := s.apply(step.command, uint64(i+1)); got.Err != step.want {
			t.Errorf("request %d: got %+v, want %v", i+1, got, step.want)
		}
	}
}

// numberedPut is a write of a session whose client has received the results of all its earlier writes.
func numberedPut(session, sequence uint64) []byte {
	id := &kvv1.RequestID{Session: session, Sequence: sequence, Acknowledged: sequence}
	return must(identified(putCommand("k", fmt.Sprint(session, sequence)), id))
}

func TestDelayedAttemptIsNotAppliedAgain(t *testing.T) {
	t.Parallel()
	for situation, c := range map[string]struct {
		meanwhile []byte
		want      error
	}{
		"its result is kept":         {put("k", "other"), nil},
		"its result is acknowledged": {numberedPut(1, 2), ErrSequence},
		"its session is forgotten":   {numberedPut(2, 1), ErrSessionUnknown},
	} {
		m := New(Options{})
		m.state.sessions.limits.sessions = 1
		do(t, m, numberedPut(1, 1))
		revision := do(t, m, c.meanwhile).Revision
		for member, m := range map[string]*Machine{"running": m, "restarted": restored(t, persisted(t, m))} {
			if r := do(t, m, numberedPut(1, 1)); r.Err != c.want || m.Revision() != revision {
				t.Errorf("a write is repeated when %s: a %s member returns %s", situation, member, showResult(r))
			}
		}
	}
}

// A snapshot is written while later entries are applied. If it had the result of a later write, a member that starts
// from it would take that write for a repetition.
func TestSnapshotHasNoResultOfALaterWrite(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	do(t, m, numberedPut(1, 1))
	snapshot := m.TakeSnapshot()
	defer snapshot.Release()
	do(t, m, numberedPut(1, 2))
	var file sink
	if err := snapshot.Persist(&file); err != nil {
		t.Fatal(err)
	}
	restarted := restored(t, file.Bytes())
	do(t, restarted, numberedPut(1, 2))
	if restarted.Hash() != m.Hash() {
		t.Error("a member that starts from the snapshot loses the write after it")
	}
}
