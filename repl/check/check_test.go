package check

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// at makes an operation that lasts from call to end.
func at(call, end int, o Operation) *Operation {
	o.Key = "k"
	o.Call, o.Return = time.Duration(call), time.Duration(end)
	if o.Unknown {
		o.Return = Never
	}
	return &o
}

func put(v string, rev uint64) Operation { return Operation{Kind: Put, Value: v, Revision: rev} }
func got(v string, rev uint64) Operation { return Operation{Kind: Get, Value: v, Revision: rev} }
func maybe(v string) Operation           { return Operation{Kind: Put, Value: v, Unknown: true} }
func cas(v string, e, rev uint64) Operation {
	return Operation{Kind: CAS, Value: v, Expect: e, Revision: rev}
}

func refused(e, rev uint64) Operation {
	return Operation{Kind: CAS, Value: "refused", Expect: e, Revision: rev, Refused: true}
}

// history makes one of a key.
func history(open bool, ops ...*Operation) *History {
	h := NewHistory(0)
	if !open {
		h.Own("k")
	}
	h.of("k").ops, h.held = ops, len(ops)
	return h
}

func TestVerdicts(t *testing.T) {
	t.Parallel()
	nothing := Operation{Kind: Get, Absent: true, Revision: 99}
	for name, c := range map[string]struct {
		open bool
		ops  []*Operation
		want bool
	}{
		"nothing":                                {ops: nil, want: true},
		"in order":                               {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, got("a", 5))}, want: true},
		"old read":                               {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, put("b", 6)), at(5, 6, got("a", 5))}, want: false},
		"old read during the write":              {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 9, put("b", 6)), at(5, 6, got("a", 5))}, want: true},
		"new then old":                           {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 9, put("b", 6)), at(4, 5, got("b", 6)), at(6, 7, got("a", 5))}, want: false},
		"lost":                                   {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, nothing)}, want: false},
		"never put":                              {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, got("x", 6))}, want: false},
		"put by others":                          {open: true, ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, got("x", 6))}, want: true},
		"old read of an open key":                {open: true, ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, got("x", 4))}, want: false},
		"deleted by others":                      {open: true, ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, nothing)}, want: true},
		"absent at an old revision":              {open: true, ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Get, Absent: true, Revision: 4})}, want: false},
		"wrong value at a revision":              {open: true, ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, got("x", 5))}, want: false},
		"revisions against time":                 {ops: []*Operation{at(1, 2, put("a", 6)), at(3, 4, put("b", 5))}, want: false},
		"unknown, not seen":                      {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, maybe("b")), at(5, 6, got("a", 5))}, want: true},
		"unknown, seen late":                     {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, maybe("b")), at(5, 6, got("a", 5)), at(7, 8, got("b", 7))}, want: true},
		"unknown, seen and gone":                 {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, maybe("b")), at(5, 6, got("b", 7)), at(7, 8, got("a", 5))}, want: false},
		"unknown, done twice":                    {ops: []*Operation{at(3, 0, maybe("b")), at(5, 6, got("b", 7)), at(7, 8, put("c", 8)), at(9, 10, got("b", 9))}, want: false},
		"unknown, seen before it was sent":       {ops: []*Operation{at(1, 2, got("b", 7)), at(3, 0, maybe("b"))}, want: false},
		"done twice":                             {ops: []*Operation{at(1, 9, put("b", 8)), at(2, 3, got("b", 7))}, want: false},
		"condition held":                         {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, cas("b", 5, 6)), at(5, 6, got("b", 6))}, want: true},
		"condition did not hold, yet done":       {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, put("b", 6)), at(5, 6, cas("c", 5, 7))}, want: false},
		"refused":                                {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, refused(4, 5))}, want: true},
		"refused by an old state":                {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, put("b", 6)), at(5, 6, refused(4, 5))}, want: false},
		"refused by an unknown write":            {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, maybe("b")), at(5, 6, refused(5, 6))}, want: true},
		"refused by nobody":                      {ops: []*Operation{at(1, 2, put("a", 5)), at(5, 6, refused(5, 6))}, want: false},
		"refused, yet done":                      {ops: []*Operation{at(1, 2, put("a", 5)), at(5, 6, refused(4, 5)), at(7, 8, got("refused", 6))}, want: false},
		"deleted":                                {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 6, nothing)}, want: true},
		"deleted, yet there":                     {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 6, got("a", 5))}, want: false},
		"found by a delete alone":                {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 0, maybe("b")), at(6, 7, Operation{Kind: Delete, Revision: 9})}, want: true},
		"found twice, put once":                  {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 0, maybe("b")), at(6, 7, Operation{Kind: Delete, Revision: 9}), at(8, 9, Operation{Kind: Delete, Revision: 10})}, want: false},
		"found before it was put":                {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(6, 7, Operation{Kind: Delete, Revision: 9}), at(8, 0, maybe("b"))}, want: false},
		"deleted twice":                          {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 6, Operation{Kind: Delete, Revision: 7})}, want: false},
		"perhaps deleted":                        {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, Operation{Kind: Delete, Unknown: true}), at(5, 6, nothing)}, want: true},
		"perhaps deleted, and there again":       {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, Operation{Kind: Delete, Unknown: true}), at(5, 6, nothing), at(7, 8, got("a", 5))}, want: false},
		"cas of unknown end that was needed":     {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, Operation{Kind: CAS, Value: "b", Expect: 5, Unknown: true}), at(5, 6, got("b", 6)), at(7, 8, got("b", 6))}, want: true},
		"cas of unknown end on an unknown write": {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 0, maybe("c")), at(5, 0, Operation{Kind: CAS, Value: "b", Expect: 6, Unknown: true}), at(6, 7, got("b", 7))}, want: true},
		"cas of unknown end on an old one":       {ops: []*Operation{at(1, 2, put("a", 5)), at(3, 4, put("c", 6)), at(5, 0, Operation{Kind: CAS, Value: "b", Expect: 5, Unknown: true}), at(6, 7, got("b", 7))}, want: false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if r := history(c.open, c.ops...).Check(); r.Linearizable != c.want {
				t.Errorf("%s, want %v", r, c.want)
			}
		})
	}
}

// simulated is a long right history of a key: clients whose operations overlap.
func simulated(seed uint64, n int) []*Operation { return simulate(seed, n, 4) }

// simulate makes one of the first kinds of operations: reads, puts, refusals, puts of
// perhaps unknown outcome, deletes of perhaps unknown outcome.
func simulate(seed uint64, n, kinds int) []*Operation {
	rnd := rand.New(rand.NewPCG(seed, 0))
	var (
		ops   []*Operation
		value string
		rev   uint64
		there bool
		free  [4]int // when each client is free
	)
	for i := range n {
		who := i % len(free)
		moment := 10*i + 100*(i/50) // the effects follow one another, and now and then there is a pause
		call := max(free[who]+1, moment-30+rnd.IntN(5))
		end := moment + 1 + rnd.IntN(15)
		free[who] = end
		o := got(value, rev)
		o.Absent = !there
		switch rnd.IntN(kinds) {
		case 0:
			rev++
			value, there = fmt.Sprint("v", i), true
			o = put(value, rev)
		case 1:
			if o = refused(rev+1, rev); !there {
				o.Revision = 0
			}
		case 2:
			rev++
			value, there = fmt.Sprint("v", i), true
			if o = put(value, rev); rnd.IntN(3) == 0 {
				o.Unknown, o.Revision = true, 0
			}
		case 4:
			o = Operation{Kind: Delete, Absent: !there, Revision: rev}
			if there {
				rev++
				o.Revision, there = rev, false
			}
			if rnd.IntN(100) == 0 {
				o = Operation{Kind: Delete, Unknown: true}
			}
		}
		o.Client = who
		ops = append(ops, at(call, end, o))
	}
	return ops
}

func TestLongHistoriesWithDeletes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		if r := history(false, simulate(seed, 600, 5)...).Check(); !r.Linearizable {
			t.Errorf("seed %d: %s: %s", seed, r, drawn(r.Violation))
		}
	}
}

func TestLongHistories(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for seed := range uint64(30) {
		ops := simulated(seed, 3000)
		if r := history(false, ops...).Check(); !r.Linearizable {
			t.Fatalf("seed %d: %s: %s", seed, r, drawn(r.Violation))
		}
		// One read gets the answer of an earlier one, with a write between them.
		rnd := rand.New(rand.NewPCG(seed, 1))
		spoil(ops, rnd)
		r := history(false, ops...).Check()
		if r.Linearizable || len(r.Violation) > 4 {
			t.Errorf("seed %d: %s: %s", seed, r, drawn(r.Violation))
		}
	}
}

// spoil gives one late read an answer that was overwritten long before.
func spoil(ops []*Operation, rnd *rand.Rand) {
	var old *Operation
	for _, o := range ops[:len(ops)/2] {
		if o.Kind == Put && !o.Unknown {
			old = o
		}
	}
	for {
		o := ops[len(ops)*3/4+rnd.IntN(len(ops)/8)]
		if o.Kind == Get {
			o.Value, o.Revision, o.Absent = old.Value, old.Revision, false
			return
		}
	}
}

// String is the report in a line.
func (r Report) String() string {
	return fmt.Sprintf("linearizable: %v; %d operations on %d keys, %d without an answer", r.Linearizable, r.Operations, r.Keys, r.Unknown)
}

func drawn(ops []*Operation) string {
	var b strings.Builder
	for _, o := range ops {
		fmt.Fprintf(&b, "\n%d..%d %s → %s", o.Call, o.Return, o.Request(), o.Answer())
	}
	return b.String()
}

func TestSmallViolation(t *testing.T) {
	t.Parallel()
	ops := simulated(7, 500)
	end := int(ops[len(ops)-1].Return) + 1000
	ops = append(ops, at(end, end+1, put("one", 10_000)), at(end+2, end+3, put("two", 10_001)),
		at(end+4, end+5, got("two", 10_001)), at(end+6, end+7, Operation{Kind: Get, Value: "one", Revision: 10_000, Stale: true}))
	r := history(false, ops...).Check()
	if r.Linearizable || len(r.Violation) > 3 || !r.StaleOnly || r.Key != "k" {
		t.Errorf("%s, by stale reads alone: %v: %s", r, r.StaleOnly, drawn(r.Violation))
	}
	var page bytes.Buffer
	if err := r.WriteHTML(&page); err != nil || !strings.Contains(page.String(), "violation") {
		t.Errorf("picture of %d bytes: %v", page.Len(), err)
	}
	ok := history(false, simulated(8, 500)...).Check()
	if err := ok.WriteHTML(&page); err != nil || !ok.Linearizable {
		t.Errorf("%s: %v", ok, err)
	}
}

// Pruning changes neither the result nor the counts.
func TestPrune(t *testing.T) {
	t.Parallel()
	for _, wrong := range []bool{false, true} {
		ops := simulated(3, 4000)
		if wrong {
			spoil(ops, rand.New(rand.NewPCG(3, 1)))
		}
		want := history(false, ops...).Check()
		h := NewHistory(0)
		h.Own("k")
		for n := 0; n < len(ops); n += 500 {
			h.mu.Lock()
			h.keys["k"].ops = append(h.keys["k"].ops, ops[n:n+500]...)
			h.held += 500
			h.mu.Unlock()
			h.prune()
		}
		r := h.Check()
		if r.Linearizable == wrong || r.Operations != 4000 || r.Keys != 1 || r.Unknown != want.Unknown || r.Stopped != wrong {
			t.Errorf("%s, want %s: %s", r, want, drawn(r.Violation))
		}
		if held := h.Size(); !wrong && held > 1500 {
			t.Errorf("%d operations are left", held)
		}
	}
}

// A history of clients that run without an end stays small, and stops at a violation.
func TestEndlessHistory(t *testing.T) {
	t.Parallel()
	h := NewHistory(100)
	h.Own("k")
	record := func(revision uint64) {
		p := h.Begin(Operation{Kind: Get, Key: "k"})
		p.Get(client.GetResult{Revision: revision}, nil)
	}
	for i := range uint64(1000) {
		record(i + 10)
	}
	if r, held := h.Check(), h.Size(); !r.Linearizable || r.Operations != 1000 || r.Keys != 1 || held > 200 {
		t.Errorf("%s; %d operations are left", r, held)
	}
	h.Begin(Operation{Kind: Put, Key: "k"}).Put(client.PutResult{Revision: 2000}, nil)
	for range 1000 {
		record(1999) // the key is not absent any more
	}
	r := h.Check()
	if r.Linearizable || !r.Stopped || !h.Stopped() || r.Operations > 1200 {
		t.Errorf("%s, stopped: %v", r, r.Stopped)
	}
	h.Reset()
	record(1)
	if r := h.Check(); !r.Linearizable || r.Stopped || r.Operations != 1 {
		t.Errorf("after a reset: %s, stopped: %v", r, r.Stopped)
	}
}

// Of many writes and deletes, only those that contradict each other are shown.
func TestSmallViolationWithDeletes(t *testing.T) {
	t.Parallel()
	var ops []*Operation
	for i := range 300 {
		o := put(fmt.Sprint(i), uint64(i+1))
		switch i % 3 {
		case 1:
			o = Operation{Kind: Delete, Revision: uint64(i + 1)}
		case 2:
			o = cas(fmt.Sprint(i), 0, uint64(i+1))
		}
		ops = append(ops, at(2*i, 2*i+1, o))
	}
	ops = append(ops, at(1000, 1001, Operation{Kind: Delete, Revision: 1000}), at(1002, 1003, Operation{Kind: Delete, Revision: 1001}))
	if r := history(false, ops...).Check(); r.Linearizable || len(r.Violation) > 5 {
		t.Errorf("%s: %s", r, drawn(r.Violation))
	}
}

// A read may return the value of a write that has not ended.
func TestReadOfRunningWrite(t *testing.T) {
	t.Parallel()
	h := NewHistory(0)
	h.Own("k")
	o := put("a", 0)
	o.Key = "k"
	h.Begin(o)
	o = got("a", 4)
	o.Key = "k"
	h.Begin(o).end(func(o *Operation) { o.Value = "a" })
	if r := h.Check(); !r.Linearizable || r.Operations != 2 {
		t.Error(r)
	}
}

// Operations that began before a reset are not recorded when they end.
func TestReset(t *testing.T) {
	t.Parallel()
	h := NewHistory(0)
	o := put("a", 9)
	o.Key = "k"
	var late []func()
	for range 3 {
		one, other := h.Begin(o), h.Begin(o)
		late = append(late, func() { one.end(func(*Operation) {}) }, other.drop)
	}
	h.Reset()
	h.Begin(put("b", 1)).end(func(*Operation) {})
	for _, end := range late {
		end()
	}
	if r := h.Check(); h.Size() != 1 || r.Operations != 1 {
		t.Errorf("%s; %d operations are left", r, h.Size())
	}
}

func TestReasons(t *testing.T) {
	t.Parallel()
	for want, ops := range map[string][]*Operation{
		"a get returned revision 5, but revision 6 was known before it began":       {at(1, 2, put("a", 5)), at(3, 4, put("b", 6)), at(5, 6, got("a", 5))},
		"the key was absent at revision 9, but nothing deleted it after revision 5": {at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Get, Absent: true, Revision: 9})},
		"an operation made revision 5, but revision 6 was known before it began":    {at(1, 2, put("a", 6)), at(3, 4, put("b", 5))},
		"revision 5 has two values":                                                         {at(1, 2, put("a", 5)), at(3, 4, got("x", 5))},
		"two operations made revision 5":                                                    {at(1, 2, put("a", 5)), at(3, 4, put("b", 5))},
		"no recorded write made revision 5":                                                 {at(3, 4, got("a", 5))},
		"a condition was refused because the key was absent, but it was present":            {at(1, 2, put("a", 5)), at(3, 4, refused(4, 0))},
		"revision 6 deleted the key, but an operation found the key at that revision":       {at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 6, refused(5, 6))},
		"the key was present at revision 6, but nothing put it after revision 6 deleted it": {at(1, 2, put("a", 5)), at(3, 4, Operation{Kind: Delete, Revision: 6}), at(5, 6, Operation{Kind: Delete, Revision: 7})},
	} {
		if r := history(false, ops...).Check(); r.Reason != want {
			t.Errorf("%q, want %q", r.Reason, want)
		}
	}
}
