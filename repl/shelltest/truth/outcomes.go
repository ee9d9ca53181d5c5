package truth

import (
	"fmt"
	"sync"
	"time"

	"kv/client"
)

// This file is the third judge: what was said about the outcome of a put agrees with the store.

// writePrefix begins the key of each put. Each put has a key of its own, which is also its value, so that no later put
// can hide its effect.
const writePrefix = "k"

// ledger has what was said about the puts of a run. It is safe for concurrent use.
type ledger struct {
	mu     sync.Mutex // guards all below
	puts   int
	claims []outcomeClaim
}

// outcomeClaim says that a put has happened, or that it has changed nothing.
type outcomeClaim struct {
	key, source string
	isDone      bool
	at          time.Time
}

// newKey returns the key and value of a new put.
func (l *ledger) newKey() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.puts++
	return fmt.Sprint(writePrefix, l.puts)
}

func (l *ledger) note(key, source string, isDone bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.claims = append(l.claims, outcomeClaim{key, source, isDone, time.Now()})
}

func (l *ledger) all() []outcomeClaim {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.claims
}

// putWith makes a put with a client, and notes the outcome that the client reports.
func (w *world) putWith(c *client.Client) error {
	key := w.ledger.newKey()
	_, err := c.Put(w.ctx, key, []byte(key))
	if err == nil || client.OutcomeOf(err) == client.NotDone {
		w.ledger.note(key, "the client", err == nil)
	}
	return err
}

// noteOutcome notes what an answer of the shell says about the put of a key.
func (w *world) noteOutcome(key string, answer statement) {
	switch {
	case answer.source == put && answer.succeeded:
		w.ledger.note(key, "the shell", true)
	case deniesChange.isIn(answer.text):
		w.ledger.note(key, "the shell's `"+answer.source+"`", false)
	}
}

// demandOutcomes compares all claims with the store. It returns an error if the store cannot be read.
func (w *world) demandOutcomes() error {
	claims := w.ledger.all() // before the read, because the load goes on
	stored, err := w.readPuts()
	if err != nil {
		return err
	}
	for key, kv := range stored {
		if kv.Version != 1 {
			w.log.alarm(time.Now(), "outcome", "%s was put once, but has version %d", key, kv.Version)
		}
	}
	founded := w.truth.now().founded // earlier puts were deleted with their cluster
	for _, c := range claims {
		switch isStored := string(stored[c.key].Value) == c.key; {
		case isStored && !c.isDone:
			w.log.alarm(c.at, "outcome", "%s says that nothing was changed, but the store has %s", c.source, c.key)
		case !isStored && c.isDone && c.at.After(founded):
			w.log.alarm(c.at, "outcome", "%s confirms %s, but the store lacks it", c.source, c.key)
		}
	}
	return nil
}

// readPuts returns all puts that the store has, by their keys.
func (w *world) readPuts() (map[string]client.KeyValue, error) {
	c := w.dial(client.WithTimeout(longestWait))
	defer c.Close()
	listing, err := c.List(w.ctx, writePrefix)
	if err != nil {
		return nil, err
	}
	stored := make(map[string]client.KeyValue)
	for kv, err := range listing.All() {
		if err != nil {
			return nil, err
		}
		stored[kv.Key] = kv
	}
	return stored, nil
}
