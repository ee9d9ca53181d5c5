package fsm

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"google.golang.org/protobuf/proto"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// putTTL returns a put that grants a lease.
func putTTL(key string) *kvv1.RequestOp {
	return &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte(key), TtlMs: 1000}}}
}

// The number of leases is limited, however they are granted. A transaction that would exceed the
// limit grants none.
func TestTooManyLeases(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	for id := uint64(1); id <= MaxLeases; id++ { // much faster than as many grants
		m.state.leases.byID.PushBack(&lease{id: id, ttl: 1000})
	}
	m.state.leases.last = MaxLeases
	do(t, m, encoded(t, revokeCommand(7)))
	for what, c := range map[string]*kvv1.Command{
		"two in a transaction": txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{putTTL("a"), putTTL("b")}}),
		"none":                 txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{putOp("c", ""), putTTL("d"), putTTL("e")}}),
	} {
		if r := do(t, m, encoded(t, c)); !errors.Is(r.Err, ErrTooManyLeases) || m.Stats().Keys != 0 || m.Stats().Leases != MaxLeases-1 {
			t.Errorf("%s: %s, with %d keys and %d leases", what, showResult(r), m.Stats().Keys, m.Stats().Leases)
		}
	}
	one := txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{putTTL("a")}})
	if r := do(t, m, encoded(t, one)); r.Err != nil || r.Response.(*kvv1.TxnResponse).Responses[0].GetPut().GetLease() != MaxLeases+1 {
		t.Errorf("the last lease: %s", showResult(r))
	}
	put := putCommand("b", "")
	put.GetPut().TtlMs = 1000
	for what, c := range map[string]*kvv1.Command{"grant": grantCommand(1000), "put": put, "transaction": one} {
		if r := do(t, m, encoded(t, c)); !errors.Is(r.Err, ErrTooManyLeases) || m.Stats().Keys != 1 || m.Revision() != 2 {
			t.Errorf("%s: %s", what, showResult(r))
		}
	}
}

// A transaction whose response would be too large fails and writes nothing. Keys that are only
// counted do not add to the response.
func TestResultTooLarge(t *testing.T) {
	t.Parallel()
	const n = 8
	m := New(Options{})
	for i := range n {
		do(t, m, put(fmt.Sprint(i), string(make([]byte, maxResponseBytes/n-keyValueOverhead-1))))
	}
	list := func(l *kvv1.ListRequest) *kvv1.RequestOp {
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_List{List: l}}
	}
	prev := &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("0"), Prev: true}}}
	overwrite := &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte("1"), Prev: true}}}
	all := list(&kvv1.ListRequest{})
	for what, c := range map[string]struct {
		ops  []*kvv1.RequestOp
		fits bool
	}{
		"all":                   {[]*kvv1.RequestOp{all}, true},
		"all and none":          {[]*kvv1.RequestOp{all, getOp("not there")}, true},
		"all and the count":     {[]*kvv1.RequestOp{all, list(&kvv1.ListRequest{CountOnly: true})}, true},
		"all and a name":        {[]*kvv1.RequestOp{all, list(&kvv1.ListRequest{KeysOnly: true, Limit: 1})}, false},
		"all and one":           {[]*kvv1.RequestOp{all, getOp("7")}, false},
		"all twice":             {[]*kvv1.RequestOp{all, all}, false},
		"all, backwards":        {[]*kvv1.RequestOp{list(&kvv1.ListRequest{Reverse: true})}, true},
		"what was deleted":      {[]*kvv1.RequestOp{prev, all}, true},
		"all and what was":      {[]*kvv1.RequestOp{all, prev}, false},
		"all and what it was":   {[]*kvv1.RequestOp{all, overwrite}, false},
		"a write and all twice": {[]*kvv1.RequestOp{putOp("x", ""), all, all}, false},
	} {
		result, err := m.View().Txn(&kvv1.TxnRequest{Success: c.ops})
		if ReadOnly(&kvv1.TxnRequest{Success: c.ops}) && (err == nil) != c.fits {
			t.Errorf("%s, of a view: %v, %v", what, result.Succeeded, err)
		}
		copied := restored(t, persisted(t, m))
		r := do(t, copied, encoded(t, txnCommand(&kvv1.TxnRequest{Success: c.ops})))
		if c.fits != (r.Err == nil) || !c.fits && !errors.Is(r.Err, ErrResultTooLarge) {
			t.Errorf("%s: %v, fits %t", what, r.Err, c.fits)
		}
		if !c.fits && (copied.Revision() != n+1 || r.Response != nil) {
			t.Errorf("%s: it failed and has changed something", what)
		}
	}
	do(t, m, put("one more", ""))
	everything := deleteRange("", "")
	everything.GetDelete().Prev = true
	if r := do(t, m, must(everything)); !errors.Is(r.Err, ErrResultTooLarge) || m.Stats().Keys != n+1 {
		t.Errorf("deleting a range with prev: %v, %d keys left", r.Err, m.Stats().Keys)
	}
}

func TestInvalidTxns(t *testing.T) {
	t.Parallel()
	del := func(key string) *kvv1.RequestOp {
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Key: []byte(key)}}}
	}
	delRange := func(from, to string) *kvv1.RequestOp {
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Range: &kvv1.Range{From: []byte(from), To: []byte(to)}}}}
	}
	both := delRange("a", "b")
	both.GetDelete().Key = []byte("c")
	ops := func(ops ...*kvv1.RequestOp) *kvv1.TxnRequest { return &kvv1.TxnRequest{Success: ops} }
	condition := func(f kvv1.Compare_Field, r kvv1.Compare_Relation) *kvv1.TxnRequest {
		return &kvv1.TxnRequest{Compare: []*kvv1.Compare{{Field: f, Relation: r}}}
	}
	for what, c := range map[string]struct {
		txn   *kvv1.TxnRequest
		valid bool
	}{
		"nothing":               {ops(), true},
		"two keys":              {ops(putOp("a", ""), putOp("b", "")), true},
		"a key twice":           {ops(putOp("a", ""), putOp("a", "")), false},
		"put and delete":        {ops(putOp("a", ""), del("a")), false},
		"delete and put":        {ops(del("a"), putOp("a", "")), false},
		"delete twice":          {ops(del("a"), del("a")), true},
		"in a range":            {ops(putOp("b", ""), delRange("a", "c")), false},
		"at a range's end":      {ops(putOp("c", ""), delRange("a", "c")), true},
		"at a range's begin":    {ops(putOp("a", ""), delRange("a", "c")), false},
		"before a range":        {ops(putOp("a", ""), delRange("a\x00", "c")), true},
		"the empty key":         {ops(putOp("", ""), delRange("", "a")), false},
		"ranges side by side":   {ops(delRange("a", "b"), delRange("b", "")), true},
		"ranges over another":   {ops(delRange("a", "c"), delRange("b", "")), true},
		"everything":            {ops(delRange("", ""), putOp("\xff\xff", "")), false},
		"an empty range":        {ops(delRange("b", "b"), putOp("b", "")), true},
		"a range backwards":     {ops(delRange("c", "a"), putOp("b", "")), true},
		"key and range":         {ops(both), false},
		"an operation of none":  {ops(&kvv1.RequestOp{}), false},
		"in both lists":         {&kvv1.TxnRequest{Success: []*kvv1.RequestOp{putOp("a", "")}, Failure: []*kvv1.RequestOp{putOp("a", "")}}, true},
		"in the idle list":      {&kvv1.TxnRequest{Failure: []*kvv1.RequestOp{del("a"), putOp("a", "")}}, false},
		"reads of what is read": {ops(getOp("a"), getOp("a"), putOp("a", ""), getOp("a")), true},
		"no field":              {condition(kvv1.Compare_FIELD_UNSPECIFIED, kvv1.Compare_RELATION_EQUAL), false},
		"no relation":           {condition(kvv1.Compare_FIELD_LEASE, kvv1.Compare_RELATION_UNSPECIFIED), false},
		"lease and ttl":         {ops(&kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Lease: 1, TtlMs: 1000}}}), false},
	} {
		m := New(Options{})
		do(t, m, encoded(t, grantCommand(1000)))
		r := do(t, m, encoded(t, txnCommand(c.txn)))
		if c.valid != (r.Err == nil) || !c.valid && !errors.Is(r.Err, ErrInvalid) {
			t.Errorf("%s: %v, want valid %t", what, r.Err, c.valid)
		}
		if err := CheckTxn(c.txn); c.valid && err != nil || !c.valid && err == nil && what != "lease and ttl" {
			t.Errorf("%s: check gives %v, want valid %t", what, err, c.valid)
		}
	}
	if _, err := New(Options{}).View().Txn(ops(putOp("a", ""))); !errors.Is(err, ErrInvalid) {
		t.Errorf("a view takes a write: %v", err)
	}
}

// Every error that a command can have survives a snapshot, as the result in a session.
func TestErrorsSurviveASnapshot(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	results(t, m, join(
		encoded(t, setCluster("id", "name")), encoded(t, setMember("n1", "i1", "a:1", "b:1")), put("k", "v"), must(grantCommand(1000)), encoded(t, setQuota(100))))
	big := putCommand("k", string(make([]byte, MaxItemBytes)))
	lost, late := putCommand("k", ""), putCommand("k", "")
	lost.GetPut().Lease, late.GetPut().IfModRevision = 9, proto.Uint64(7)
	full := putCommand("k", string(make([]byte, 100)))
	cases := []struct {
		c    *kvv1.Command
		want error
	}{
		{grantCommand(0), ErrInvalid},
		{big, ErrTooLarge},
		{late, ErrConflict},
		{full, ErrQuota},
		{compactCommand(1), ErrCompacted},
		{compactCommand(5), ErrFutureRevision},
		{revokeCommand(9), ErrLeaseNotFound},
		{&kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: &kvv1.GrantLeaseRequest{Lease: 1, TtlMs: 1}}}, ErrLeaseExists},
		{&kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{KeepLease: true}}}, ErrKeyNotFound},
		{lost, ErrLeaseNotFound},
		{by(7, revokeCommand(1)), ErrNotOwner},
		{putCommand("k", "w"), nil},
	}
	for round := range 2 {
		for i, c := range cases {
			r := do(t, m, must(identified(c.c, &kvv1.RequestID{Session: 1, Sequence: uint64(i) + 1})))
			if !errors.Is(r.Err, c.want) || (r.Err == nil) != (c.want == nil) || r.Revision != 2 && c.want != nil {
				t.Errorf("round %d, command %d: %s, want %v", round, i, showResult(r), c.want)
			}
		}
		m = restored(t, persisted(t, m))
	}
	if m.Revision() != 3 {
		t.Errorf("revision %d, want 3: a repeated request was applied", m.Revision())
	}
	for _, err := range resultErrors[1:] {
		tested := slices.ContainsFunc(cases, func(c struct {
			c    *kvv1.Command
			want error
		}) bool {
			return errors.Is(err, c.want)
		})
		elsewhere := []error{ErrResultTooLarge, ErrTooManyLeases, ErrTooMuchWork, ErrAnswerErased}
		if !tested && !slices.Contains(elsewhere, err) {
			t.Errorf("no command here fails with %v", err)
		}
	}
}

// The quota bounds the memory of small keys, large keys and leases alike.
func TestQuotaBoundsMemory(t *testing.T) {
	testsched.Slow(t)
	const quota = 8 << 20
	key := func(i int) []byte { return strconv.AppendInt(nil, int64(i), 36) }
	for name, next := range map[string]func(i int) *kvv1.Command{
		"tiny keys":  func(i int) *kvv1.Command { return putCommand(string(key(i)), "") },
		"large keys": func(i int) *kvv1.Command { return putCommand(string(key(i)), string(make([]byte, 4096))) },
		"leases":     func(int) *kvv1.Command { return grantCommand(1000) },
		"keys with a TTL": func(i int) *kvv1.Command {
			return &kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: key(i), TtlMs: 1000}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := heapBytes()
			m := New(Options{})
			do(t, m, encoded(t, setQuota(quota)))
			err := error(nil)
			for i := 0; err == nil; i++ {
				err = do(t, m, encoded(t, next(i))).Err
			}
			if !errors.Is(err, ErrQuota) || m.Stats().LiveBytes > quota {
				t.Errorf("the store ends with %d bytes and %v", m.Stats().LiveBytes, err)
			}
			if held := heapBytes() - before; held > quota*5/4 || held < quota/5 {
				t.Errorf("a store of %d MiB takes %d MiB", quota>>20, held>>20)
			}
			runtime.KeepAlive(m)
		})
	}
}

// Versions in the history count as keys do, so that its limit bounds the memory, too.
func TestHistorySizeBoundsMemory(t *testing.T) {
	testsched.Slow(t)
	m := New(Options{})
	before := heapBytes()
	for i := range 100_000 {
		if i%2 == 0 {
			do(t, m, put("k", ""))
		} else {
			do(t, m, del("k"))
		}
	}
	if size := m.Stats().HistoryBytes; heapBytes()-before > size*3/2 {
		t.Errorf("a history of %d KiB takes %d KiB", size>>10, (heapBytes()-before)>>10)
	}
	runtime.KeepAlive(m)
}
