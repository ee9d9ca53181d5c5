package route

import (
	"testing"
	"time"

	"kv/proto/kverr"
)

// The store keeps the request IDs of each user apart, so it would execute such a write a second time.
func TestWriteThatMayBeDoneIsNotRepeatedWithANewKey(t *testing.T) {
	began := time.Now()
	for event, happen := range map[string]func(*Router, *Key){
		"the file got a new key":  func(_ *Router, key *Key) { key.Written = began.Add(time.Second) },
		"the old key was refused": func(r *Router, key *Key) { r.pool.useKey(key.Version) },
	} {
		r, key := New(Config{}), Key{Version: 1}
		t.Cleanup(r.Close)
		r.FollowKey(func() Key { return key })
		happen(r, &key)
		q := &request{Options: Options{Kind: Write}, began: began}
		if e := r.checkSameKey(q, new(attempts)); e != nil {
			t.Errorf("%s, and a write that is not done is given up: %v", event, e)
		}
		if r.checkSameKey(q, &attempts{mayHaveSucceeded: true}) == nil {
			t.Errorf("%s, but a write with an unknown outcome is repeated", event)
		}
		q.open = &openAttempts{addresses: []string{"n1:8080"}}
		if r.checkSameKey(q, new(attempts)) == nil {
			t.Errorf("%s, but a write with an open attempt is repeated", event)
		}
	}
}

func TestNewKeyKeepsTheOutcomeOfAnAttempt(t *testing.T) {
	r := New(Config{})
	defer r.Close()
	r.FollowKey(func() Key { return Key{Version: 1} })
	for _, want := range []kverr.Outcome{kverr.NotDone, kverr.Unknown} {
		refusal := kverr.ErrUnauthenticated.WithOutcome(want)
		if got := r.reconnectForNewKey(new(conn), refusal).Outcome; got != want {
			t.Errorf("a new key has changed the outcome of an attempt from %v to %v", want, got)
		}
	}
}
