package check

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
)

// register is a store with a few keys and one thing at a time, whose clients overlap.
type register struct {
	rnd      *rand.Rand
	keys     []string
	now, old map[string]Operation // what a get of each key returns, and what it did before the last change
	revision uint64
	all      []*Operation
}

// bug is something that a register does wrong, once in a while.
type bug int

const (
	none     bug = iota
	stale        // a get returns the state before the last change
	lost         // an acknowledged put is not done
	repeated     // a put is done again later
	torn         // a transaction reads one key as it was before the last change
)

func (s *register) get(key string) Operation {
	o, there := s.now[key]
	if !there {
		return Operation{Kind: Get, Absent: true, Revision: s.revision}
	}
	return o
}

func (s *register) set(key, value string) {
	s.old[key] = s.get(key)
	if s.now[key] = (Operation{Kind: Get, Value: value, Revision: s.revision}); value == "" {
		delete(s.now, key)
	}
}

// add adds an operation that takes effect at a time. Without an answer it may have begun long before.
func (s *register) add(moment int, answered bool, ops ...Operation) {
	call, end, client := moment-s.rnd.IntN(60), moment+1+s.rnd.IntN(60), s.rnd.IntN(8)
	if !answered {
		call -= s.rnd.IntN(2) * s.rnd.IntN(3000)
	}
	txn := &Txn{Parts: len(ops)}
	for _, o := range ops {
		if !answered && !o.writes() {
			continue
		}
		o.Client, o.Call, o.Return = client, time.Duration(call), time.Duration(end)
		if len(ops) > 1 {
			o.Txn = txn
		}
		if !answered {
			o.Unknown, o.Absent, o.Revision, o.Return = true, false, 0, Never
		}
		s.all = append(s.all, &o)
	}
}

// step performs a random operation, and returns whether the bug showed itself.
func (s *register) step(i int, b bug, deletes, unknown int) bool {
	moment, value := 10*i+5000, fmt.Sprint("v", i)
	key := s.keys[s.rnd.IntN(len(s.keys))]
	answered, done := s.rnd.IntN(100) >= unknown, s.rnd.IntN(2) == 0
	done = done || answered
	buggy := b != none && s.rnd.IntN(200) == 0
	was := s.get(key)
	at := was.Revision
	if was.Absent {
		at = 0
	}
	switch kind := s.rnd.IntN(100); {
	case kind < deletes:
		o := Operation{Kind: Delete, Key: key, Absent: was.Absent, Revision: s.revision}
		if done && !was.Absent {
			s.revision++
			s.set(key, "")
			o.Revision = s.revision
		}
		s.add(moment, answered, o)
	case kind < 30:
		if buggy = buggy && b == stale && s.old[key].Revision > 0 && s.old[key].Revision != was.Revision; buggy {
			was = s.old[key]
		}
		was.Key = key
		s.add(moment, true, was)
		return buggy
	case kind < 45: // a CAS, of which some are refused
		expect := at + uint64(s.rnd.IntN(2))
		o := Operation{Kind: CAS, Key: key, Value: value, Expect: expect, Refused: expect != at, Revision: at}
		if !o.Refused && done {
			s.revision++
			s.set(key, value)
			o.Revision = s.revision
		}
		if !answered {
			o.Refused = false
		}
		s.add(moment, answered, o)
	case kind < 65:
		return s.transact(moment, value, buggy && b == torn, answered, done)
	default:
		o := Operation{Kind: Put, Key: key, Value: value}
		if buggy = buggy && answered; buggy && b == lost {
			s.revision++
			o.Revision = s.revision
			s.add(moment, true, o)
			return true
		}
		if done {
			s.revision++
			s.set(key, value)
			o.Revision = s.revision
		}
		s.add(moment, answered, o)
		if buggy && b == repeated {
			s.revision++
			s.set(key, value)
			return true
		}
	}
	return false
}

func (s *register) transact(moment int, value string, torn, answered, done bool) bool {
	s.rnd.Shuffle(len(s.keys), func(i, j int) { s.keys[i], s.keys[j] = s.keys[j], s.keys[i] })
	var ops []Operation
	declined, both := s.rnd.IntN(3) == 0, s.rnd.IntN(2) == 0
	for i, key := range s.keys[:3] {
		o := s.get(key)
		if i == 2 && torn {
			if torn = s.old[key].Revision > 0 && s.old[key].Revision != o.Revision; torn {
				o = s.old[key]
			}
		}
		o.Key, o.Declined = key, declined
		if i < 2 {
			o.Compared, o.Expect = true, o.Revision
			if o.Absent {
				o.Expect = 0
			}
		}
		if i == 0 && declined {
			o.Expect += 1000
		}
		if !declined && (i == 0 || i == 1 && both) {
			o = Operation{Kind: CAS, Key: key, Value: value, Expect: o.Expect, Compared: true}
		}
		ops = append(ops, o)
	}
	if !declined && done {
		s.revision++
		for i := range ops {
			if ops[i].Kind == CAS {
				ops[i].Revision = s.revision
				s.set(ops[i].Key, value)
			}
		}
	}
	if declined || answered {
		answered = true
	}
	s.add(moment, answered, ops...)
	return torn
}

func newRegister(seed uint64) *register {
	return &register{rnd: rand.New(rand.NewPCG(seed, 0)), keys: []string{"a", "b", "c", "d"}, now: map[string]Operation{}, old: map[string]Operation{}}
}

func (s *register) history() *History {
	h := NewHistory(0)
	for _, o := range s.all {
		if h.keys[o.Key] == nil {
			h.Own(o.Key)
		}
		t := h.of(o.Key)
		t.ops = append(t.ops, o)
		h.held++
	}
	return h
}

// replay records the operations as if they happened now, and prunes the history meanwhile.
func (s *register) replay(limit int) *History {
	type event struct {
		at time.Duration
		do func()
	}
	var events []event
	h := NewHistory(math.MaxInt / 2) // prunes nothing by itself
	var now time.Duration
	h.now = func() time.Duration { return now }
	for _, key := range s.keys {
		h.Own(key)
	}
	for _, o := range s.all {
		var p []*Pending
		answered := o.Return
		if o.Unknown {
			answered = o.Call + 100
		}
		events = append(events, event{o.Call, func() {
			p = h.begin([]Operation{{Client: o.Client, Kind: o.Kind, Key: o.Key, Value: o.Value, Expect: o.Expect, Txn: o.Txn, Compared: o.Compared}})
		}}, event{answered, func() {
			if p == nil {
				return // the history has stopped
			}
			p[0].end(func(r *Operation) {
				call := r.Call
				*r = *o
				r.Call = call
			})
		}})
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	for i, e := range events {
		now = e.at
		e.do()
		if i%200 == 0 && h.Size() >= limit {
			h.prune()
		}
	}
	return h
}

// run performs steps, and returns whether the bug showed itself.
func (s *register) run(seed uint64, steps int, b bug) (shown bool) {
	for i := range steps {
		shown = s.step(i, b, int(seed%3)*8, int(seed%4)*5) || shown
	}
	return shown
}

// A store without a bug is never accused, whatever its clients see.
func TestRightHistories(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for seed := range uint64(500) {
		s := newRegister(seed)
		s.run(seed, 300, none)
		if r := s.history().Check(); !r.Linearizable {
			t.Fatalf("seed %d: %s: %s%s", seed, r, r.Reason, drawn(r.Violation))
		}
	}
	for seed := range uint64(40) {
		s := newRegister(seed)
		s.run(seed, 1500, none)
		h := s.replay(300)
		if r, held := h.Check(), h.Size(); !r.Linearizable || r.Operations != len(s.all) || held > 1000 {
			t.Fatalf("seed %d, %d operations are left: %s: %s%s", seed, held, r, r.Reason, drawn(r.Violation))
		}
	}
}

// A bug is found unless all answers could be right, also if some of the history was pruned before.
func TestBugsAreFound(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for b, want := range map[bug]int{stale: 40, lost: 60, repeated: 55, torn: 75} {
		shown, found, missed := 0, 0, 0
		for seed := range uint64(200) {
			s := newRegister(seed)
			if !s.run(seed, 300, b) {
				continue
			}
			shown++
			r, pruned := s.history().Check(), s.replay(50).Check()
			if r.Linearizable {
				continue
			}
			if found++; len(r.Violation) == 0 || len(r.Violation) > 9 || r.Reason == "" {
				t.Errorf("bug %d, seed %d: %s%s", b, seed, r.Reason, drawn(r.Violation))
			}
			if pruned.Linearizable {
				missed++
			}
		}
		if found*100 < want*shown || missed > 2 {
			t.Errorf("bug %d is found %d times of %d, %d times not after pruning", b, found, shown, missed)
		}
	}
}
