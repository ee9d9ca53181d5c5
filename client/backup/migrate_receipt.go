package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"kv/client"
)

// This file tells what earlier attempts of a migration have written from the data of other clients.

// receiptPrefix begins the keys of receipts. Each transaction of a migration puts a new one, so a key is the migration's
// if a receipt has its revision. The value of a receipt names the leases that are granted after it.
const receiptPrefix = marker + "/"

// receiptLeases bounds the leases in one receipt.
const receiptLeases = 1024

func newReceipt() string { return receiptPrefix + rand.Text() }

// leaseWord is a lease in a receipt. With its time, it differs from most leases that get the same ID later.
func leaseWord(l client.Lease) string { return fmt.Sprintf("%d:%d", l.ID, l.TTL.Milliseconds()) }

// announceLeases puts the receipts for the leases of the source.
func (m *migration) announceLeases(ctx context.Context) error {
	for some := range slices.Chunk(slices.Collect(maps.Values(m.leases)), receiptLeases) {
		var words []byte
		for _, l := range some {
			words = fmt.Appendln(words, leaseWord(l))
		}
		if _, err := m.target.Put(ctx, newReceipt(), words); err != nil {
			return err
		}
	}
	return nil
}

// attempts is what earlier attempts have left in the target.
type attempts struct {
	revisions map[uint64]bool
	leases    []client.LeaseID
}

// only yields keys, and an error for one that another client has written.
func (a attempts) only(keys iter.Seq2[client.KeyValue, error]) iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		for kv, err := range keys {
			if err == nil && !a.revisions[kv.ModRevision] {
				err = fmt.Errorf("%w: another client has written the key %.100q", ErrTargetInUse, kv.Key)
			}
			if !yield(kv, err) || err != nil {
				return
			}
		}
	}
}

// checkOwn sets m.earlier, and returns an error unless the keys and all leases of the target have receipts.
func (m *migration) checkOwn(ctx context.Context, keys iter.Seq2[client.KeyValue, error]) error {
	_, receipts, err := newPatient(Of(m.target)).scan(ctx, client.Prefix(receiptPrefix), Read{}, true)
	if err != nil {
		return err
	}
	m.earlier.revisions = make(map[uint64]bool)
	announced := make(map[string]bool)
	for kv, err := range receipts {
		if err != nil {
			return err
		}
		m.earlier.revisions[kv.ModRevision] = true
		for word := range strings.FieldsSeq(string(kv.Value)) {
			announced[word] = true
		}
	}
	for _, err := range m.earlier.only(keys) {
		if err != nil {
			return err
		}
	}
	leases, err := m.target.Leases(ctx)
	for _, l := range leases {
		if !announced[leaseWord(l)] {
			return fmt.Errorf("%w: another client has granted lease %d", ErrTargetInUse, l.ID)
		}
		m.earlier.leases = append(m.earlier.leases, l.ID)
	}
	return err
}
