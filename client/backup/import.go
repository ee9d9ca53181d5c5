package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"kv/client"
	"kv/client/internal/leaserule"
)

// Record is a key with its value in a file that is not a backup.
type Record struct {
	Key   string
	Value []byte
	// Line is its place in the file, for errors; 0 in a Copy.
	Line int
	// List is the key of the outermost list that the record is a part of, such as hosts for hosts/0/port; "" for none.
	List string
	// OnRepeat is nil unless the last value of a key counts in the record's file, as in .properties. It is then told of
	// each line that replaces an earlier one. All records of a file must have the same function.
	OnRepeat func(key string, earlier, later int)
	// Unread: the record has no value, but stands for a part of the source that was not read, such as a hidden file or
	// folder. No plan deletes Key, or a key that begins with Key and a slash.
	Unread bool
}

// fewKeys is the most keys of an import that are read one by one. For more, the range from the first to the last is
// read, which may have many other keys and needs a grant for all of them.
const fewKeys = 1024

// NewImportPlan is NewPlan for records in any order. The plan deletes nothing. It reads all records before it asks
// the cluster, and keeps their values. Errors: those of records and client.List, *OldElementsError, and one that names
// the lines of a key that is empty, or occurs twice without Record.OnRepeat.
func NewImportPlan(ctx context.Context, st Store, records iter.Seq2[Record, error], progress func(keys uint64)) (*Plan, error) {
	return newImportPlan(ctx, st, records, nil, progress)
}

// ErrNoKeys is the error of NewPrunePlan for a file without keys. Such a file is more likely lost than meant.
var ErrNoKeys = errors.New("there are no keys to import")

// NewPrunePlan is NewImportPlan for records that are all the keys of a range. The plan deletes the other keys there,
// except for those with a lease. Errors: ErrNoKeys, ErrInvalid for a key outside the range, and those of NewImportPlan.
func NewPrunePlan(
	ctx context.Context, st Store, records iter.Seq2[Record, error], keys client.Range, progress func(keys uint64),
) (*Plan, error) {
	return newImportPlan(ctx, st, records, &keys, progress)
}

// newImportPlan deletes keys in the range pruned, unless that is nil.
func newImportPlan(
	ctx context.Context, st Store, records iter.Seq2[Record, error], pruned *client.Range, progress func(keys uint64),
) (*Plan, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var sorted sorter
	defer sorted.spool.close() // an error concerns a temporary file that was deleted already
	p := newPlan(ctx, st)
	p.name, p.prunes, p.clears, p.AllOrNothing = recordsSource, pruned != nil, pruned != nil, true
	keys := &p.Backup.Keys
	var lists listCheck
	var onRepeat func(key string, earlier, later int)
	for r, err := range records {
		switch {
		case err != nil:
			return nil, err
		case ctx.Err() != nil:
			return nil, notDone(ctx.Err())
		case r.Unread:
			p.unread = append(p.unread, r.Key)
			continue
		case r.Key == "":
			return nil, fmt.Errorf("line %d: the key is empty", r.Line)
		case pruned != nil && !pruned.Contains(r.Key):
			return nil, client.ErrInvalid.Withf("line %d: the key %.100q is outside the range", r.Line, r.Key)
		}
		if keys.From == "" || r.Key < keys.From {
			keys.From = r.Key
		}
		if r.Key >= keys.To {
			keys.To = r.Key + "\x00"
		}
		p.Backup.Count++
		onRepeat = r.OnRepeat
		sorted.add(entry{key: r.Key, value: r.Value, number: uint64(r.Line)})
		if pruned == nil {
			lists.add(r, &sorted, keys)
		}
	}
	if pruned != nil && p.Backup.Count == 0 {
		return nil, ErrNoKeys
	}
	p.Keys = *cmp.Or(pruned, keys)
	entries := lists.takeLists(sorted.all())
	if onRepeat != nil {
		p.Backup.Count -= reportRepeats(entries, onRepeat)
		entries = lastOfEach(entries)
	}
	wanted := unique(entries)
	found, err := p.present(ctx, newPatient(st), wanted, &lists, pruned != nil)
	if err != nil {
		return nil, err
	}
	slices.Sort(p.unread)
	all := func(yield func(pair, error) bool) {
		for each, err := range pairUp(sourcesOf(wanted), found) {
			lists.check(each)
			if err == nil && each.state == leaserule.Lacking && p.isUnread(each.key) {
				continue
			}
			if !yield(each, err) {
				return
			}
		}
	}
	if err := p.compare(ctx, st, all, progress); err != nil {
		return nil, err
	}
	if len(lists.old.Keys) > 0 {
		_ = p.Close() // an error concerns a temporary file that was deleted already
		return nil, &lists.old
	}
	return p, nil
}

// isUnread reports whether a key belongs to a part of the source that was not read; see Record.Unread.
func (p *Plan) isUnread(key string) bool {
	for more := len(p.unread) > 0; more; key, _, more = strings.CutLast(key, "/") {
		if _, found := slices.BinarySearch(p.unread, key); found {
			return true
		}
	}
	return false
}

// reportRepeats reports and counts the sorted entries that have the key of the entry before.
func reportRepeats(sorted iter.Seq2[entry, error], report func(key string, earlier, later int)) (repeats uint64) {
	var last entry
	for e, err := range sorted {
		if err != nil {
			break // the next pass meets the error, too
		}
		if e.key == last.key {
			report(e.key, int(last.number), int(e.number))
			repeats++
		}
		last = e
	}
	return repeats
}

// lastOfEach yields the last one of the sorted entries with the same key.
func lastOfEach(sorted iter.Seq2[entry, error]) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		var last entry
		for e, err := range sorted {
			if err != nil {
				yield(entry{}, err)
				return
			}
			if last.key != "" && e.key != last.key && !yield(last, nil) {
				return
			}
			last = e
		}
		if last.key != "" {
			yield(last, nil)
		}
	}
}

// unique yields sorted entries as keys, and an error for one that occurs twice.
func unique(sorted iter.Seq2[entry, error]) iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		var last entry
		for e, err := range sorted {
			if err == nil && e.key == last.key {
				err = fmt.Errorf("line %d: duplicate key %.100q, which is also in line %d", e.number, e.key, last.number)
			}
			if !yield(client.KeyValue{Key: e.key, Value: e.value}, err) || err != nil {
				return
			}
			last = e
		}
	}
}

// present returns keys of the cluster in order: all in the range of the plan or, unless all is set, at least the wanted
// ones that exist. It sets p.Present.
func (p *Plan) present(
	ctx context.Context, st *patient, wanted iter.Seq2[client.KeyValue, error], lists *listCheck, all bool,
) (found iter.Seq2[client.KeyValue, error], err error) {
	if all || p.Backup.Count > fewKeys {
		p.Present, found, err = st.scan(ctx, p.Keys, Read{}, false)
		return found, err
	}
	var keys []string
	for kv, err := range wanted {
		if err != nil {
			return nil, err
		}
		keys = append(keys, kv.Key)
	}
	keys, err = lists.addElements(ctx, st, keys)
	if err != nil {
		return nil, err
	}
	return func(yield func(client.KeyValue, error) bool) {
		more := true
		p.Present, err = st.lookUp(ctx, keys, func(kv *client.KeyValue) { more = more && (kv == nil || yield(*kv, nil)) })
		if err != nil && more {
			yield(client.KeyValue{}, err)
		}
	}, nil
}
