package fsm

import (
	"errors"
	"testing"
	"unsafe"

	kvv1 "kv/proto/kv/v1"
)

func txnCommand(c *kvv1.TxnRequest) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_Txn{Txn: c}}
}

func putOp(key, value string) *kvv1.RequestOp {
	return &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte(key), Value: []byte(value)}}}
}

func getOp(key string) *kvv1.RequestOp {
	return &kvv1.RequestOp{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: []byte(key)}}}
}

// A transaction that fails at its end has no response: the session would keep it, and it would look
// like that of a successful one.
func TestFailedTxnHasNoResponse(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	do(t, m, encoded(t, setQuota(1)))
	c := inSession(txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{getOp("k"), putOp("k", "too much")}}), 1)
	for range 2 { // the second answer is the one that was kept
		if r := do(t, m, encoded(t, c)); !errors.Is(r.Err, ErrQuota) || r.Response != nil || r.Revision != 1 {
			t.Fatalf("result %+v, want ErrQuota and nothing else", r)
		}
	}
}

// Keys in a result that a session keeps are copies. Otherwise they might keep memory that the limit
// of results does not count.
func TestKeptResultsDoNotRetainValues(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	do(t, m, put("k", "value"))
	c := txnCommand(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{
		putOp("other", ""), {Request: &kvv1.RequestOp_List{List: &kvv1.ListRequest{KeysOnly: true, Limit: 1}}},
	}})
	got := do(t, m, encoded(t, inSession(c, 1))).Response.(*kvv1.TxnResponse).Responses[1].GetList().GetKvs()[0].GetKey()
	item, _, _ := m.Get([]byte("k"))
	if string(got) != "k" || unsafe.SliceData(got) == unsafe.StringData(item.Key) {
		t.Errorf("the key %q of the result is the store's own", got)
	}
}

// The leader proposes the expiry of a lease. Before that is applied, the lease is revoked and its ID is granted again.
func TestLateExpiryEndsNoNewerLease(t *testing.T) {
	t.Parallel()
	m, grant := New(Options{}), grantCommand(1000)
	grant.GetGrantLease().Lease = 7
	results(t, m, join(must(grant), must(revokeCommand(7)), must(grant)))
	for _, expired := range []uint64{1, 2} {
		do(t, m, must(&kvv1.Command{Op: revokeCommand(7).GetOp(), ExpiredGrant: expired}))
		if _, alive := m.Lease(7); alive != (expired == 1) {
			t.Errorf("after the expiry of grant %d, the lease of grant 2 is alive: %t", expired, alive)
		}
	}
}
