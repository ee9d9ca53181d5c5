package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"kv/client"
	"kv/proto/kverr"
)

// The errors of Migrate.
var (
	// ErrSourceChanged: a client has written to the source during the migration, which can be repeated.
	ErrSourceChanged = errors.New("the source has changed during the migration")
	// ErrTargetInUse: the target has data that no migration from this source has written.
	ErrTargetInUse = errors.New("the target has other data")
)

// marker is a key of the target until the migration has succeeded. Its value is the ID of the source.
const marker = "kv-migrate-unfinished"

// Migrated is the result of Migrate.
type Migrated struct {
	// Keys and Leases are the numbers that the target has got.
	Keys, Leases uint64
	// SourceRevision is the revision that was copied, and Revision that of the target.
	SourceRevision, Revision uint64
	// Started: the target was written to. It is false if the target had a complete copy already.
	Started bool
}

// Migrate copies one revision of a cluster, usually etcd, into a new kv cluster, and verifies the copy. Leases keep
// their IDs and keys, and begin their time to live again. The target continues far above the revision of the source,
// with all earlier ones compacted. Migrate only reads the source. progress is called from time to time with a step
// such as "read" and its number of keys; it may be nil. client.Client.GrantMigrated says who may use the leases.
//
// Errors: ErrSourceChanged unless only leases have ended in the source meanwhile, ErrTargetInUse, and those of the two
// clients. After any error but ErrTargetInUse, another call continues the work.
func Migrate(ctx context.Context, source, target *client.Client, progress func(step string, keys uint64)) (Migrated, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m := &migration{source: source, target: target, progress: progress, leased: make(map[string]client.LeaseID)}
	defer m.keys.close() // an error concerns a temporary file that was deleted already
	err := m.run(ctx)
	return m.result, err
}

// migration is a call of Migrate.
type migration struct {
	source, target *client.Client
	progress       func(step string, keys uint64)
	result         Migrated
	earlier        attempts

	// The copy of the source.
	from   client.Header
	keys   spool // the number is the lease
	leases map[client.LeaseID]client.Lease
	leased map[string]client.LeaseID // the keys with a lease
	queued []client.KeyValue         // those of them that wait for a lock or hold it
}

func (m *migration) run(ctx context.Context) error {
	// A wrong target fails before a large source is read.
	if _, err := m.target.Get(ctx, marker); err != nil {
		return side("target", err)
	} else if m.target.IsEtcd(ctx) {
		return client.ErrUnsupported.Withf("the target is etcd, but must be a kv cluster")
	}
	if err := m.read(ctx); err != nil {
		return side("source", err)
	}
	complete, err := m.inspectTarget(ctx)
	if err != nil || complete {
		return err
	}
	renewing, err := m.write(ctx)
	defer renewing.stop()
	if err == nil {
		err = m.verify(ctx)
	}
	if err != nil {
		return side("target", err)
	}
	ended, err := m.checkSource(ctx)
	if err != nil {
		return side("source", err)
	}
	renewing.stop()
	return side("target", m.finish(ctx, ended))
}

// side says which cluster an error of a client is from.
func side(name string, err error) error {
	if e, ok := errors.AsType[*kverr.Error](err); ok {
		return e.Withf("%s: %s", name, e.Text)
	}
	return err
}

// counted reports the progress of a step while its keys are iterated.
func (m *migration) counted(step string, keys iter.Seq2[client.KeyValue, error]) iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		n := uint64(0)
		for kv, err := range keys {
			if n++; m.progress != nil && n%progressEvery == 0 {
				m.progress(step, n)
			}
			if !yield(kv, err) {
				return
			}
		}
	}
}

func leasesOf(ctx context.Context, c *client.Client) (map[client.LeaseID]client.Lease, error) {
	all, err := c.Leases(ctx)
	byID := make(map[client.LeaseID]client.Lease)
	for _, l := range all {
		byID[l.ID] = l
	}
	return byID, err
}

// read copies the source. It asks for the leases after it has chosen the revision, so a key whose lease it does not
// find has expired.
func (m *migration) read(ctx context.Context) error {
	h, keys, err := newPatient(Of(m.source)).scan(ctx, client.Range{}, Read{}, true)
	if err != nil {
		return err
	}
	m.from = h
	var leased []client.KeyValue
	for kv, err := range m.counted("read", keys) {
		switch {
		case err != nil:
			return err
		case isMarker(kv):
			return fmt.Errorf("the source has the key %.100s, so it is an unfinished copy itself", kv.Key)
		case kv.Lease == 0:
			m.result.Keys++
		case strings.HasSuffix(kv.Key, fmt.Sprintf("/%x", kv.Lease)): // as etcd's locks and elections name their keys
			m.queued = append(m.queued, kv)
			fallthrough
		default:
			leased = append(leased, client.KeyValue{Key: kv.Key, Lease: kv.Lease})
		}
		m.keys.add(entry{key: kv.Key, value: kv.Value, number: uint64(kv.Lease)})
	}
	if m.leases, err = leasesOf(ctx, m.source); err != nil {
		return err
	}
	for _, kv := range leased {
		if !m.expired(kv.Lease) {
			m.leased[kv.Key] = kv.Lease
		}
	}
	m.queued = slices.DeleteFunc(m.queued, func(kv client.KeyValue) bool { return m.expired(kv.Lease) })
	slices.SortStableFunc(m.queued, func(a, b client.KeyValue) int { return cmp.Compare(a.CreateRevision, b.CreateRevision) })
	m.result.Keys += uint64(len(m.leased))
	m.result.Leases, m.result.SourceRevision = uint64(len(m.leases)), h.Revision
	return nil
}

// expired reports whether a lease had ended when the source was read.
func (m *migration) expired(id client.LeaseID) bool { return id != 0 && m.leases[id].ID == 0 }

// copied yields the keys of the copy, except those to skip.
func (m *migration) copied(skip func(client.KeyValue) bool) iter.Seq2[client.KeyValue, error] {
	return without(skip, func(yield func(client.KeyValue, error) bool) {
		for e, err := range m.keys.all() {
			if !yield(client.KeyValue{Key: e.key, Value: e.value, Lease: client.LeaseID(e.number)}, err) {
				return
			}
		}
	})
}

func without(skip func(client.KeyValue) bool, keys iter.Seq2[client.KeyValue, error]) iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		for kv, err := range keys {
			if (err != nil || !skip(kv)) && !yield(kv, err) {
				return
			}
		}
	}
}

// isMarker reports whether a key is the marker or a receipt.
func isMarker(kv client.KeyValue) bool {
	return kv.Key == marker || strings.HasPrefix(kv.Key, receiptPrefix)
}

// firstDifference returns the first key that is not the same in two sorted sequences, "" for none. extra reports
// whether found has it.
func firstDifference(wanted, found iter.Seq2[client.KeyValue, error]) (key string, extra bool, err error) {
	next, stop := iter.Pull2(found)
	defer stop()
	for w, err := range wanted {
		f, foundErr, more := next()
		switch {
		case cmp.Or(err, foundErr) != nil:
			return "", false, cmp.Or(err, foundErr)
		case !more || w.Key < f.Key:
			return w.Key, false, nil
		case w.Key != f.Key || w.Lease != f.Lease || !bytes.Equal(w.Value, f.Value):
			return f.Key, true, nil
		}
	}
	f, err, _ := next()
	return f.Key, true, err
}

// checkSource returns the leases that have ended in the source, and an error if anything else has happened there.
func (m *migration) checkSource(ctx context.Context) (ended []client.LeaseID, err error) {
	now, err := m.source.Get(ctx, marker)
	if err != nil {
		return nil, err
	}
	leases, err := leasesOf(ctx, m.source)
	if err != nil {
		return nil, err
	}
	for id := range leases {
		if m.expired(id) {
			return nil, fmt.Errorf("%w: lease %d was granted", ErrSourceChanged, id)
		}
	}
	for id := range m.leases {
		if leases[id].ID == 0 {
			ended = append(ended, id)
		}
	}
	if now.Revision == m.from.Revision {
		return ended, nil
	}
	h, keys, err := newPatient(Of(m.source)).scan(ctx, client.Range{}, Read{Revision: now.Revision}, true)
	if err != nil {
		return nil, err
	}
	// Each lease with keys has taken at most one revision to end. Any further revision is a write.
	gone := make(map[client.LeaseID]bool)
	isGone := func(kv client.KeyValue) bool {
		if kv.Lease != 0 && leases[kv.Lease].ID == 0 {
			gone[kv.Lease] = true
		}
		return gone[kv.Lease]
	}
	switch key, _, err := firstDifference(m.copied(isGone), without(isGone, m.counted("compared", keys))); {
	case err != nil:
		return nil, err
	case key != "":
		return nil, fmt.Errorf("%w: the key %.100q was written", ErrSourceChanged, key)
	case h.Revision-m.from.Revision > uint64(len(gone)):
		return nil, fmt.Errorf("%w: it went from revision %d to %d", ErrSourceChanged, m.from.Revision, h.Revision)
	}
	return ended, nil
}
