package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"kv/client"
	"kv/client/internal/leaserule"
)

// The list hosts of a file has the keys hosts/0, hosts/1 and so on or, if it is empty, the key hosts with the value [].
// An import deletes nothing. So it is refused if the cluster has other keys of this kind than the file: the result
// would be a mixture of the old list and the new one.

// mostOldElements is how many keys an OldElementsError names.
const mostOldElements = 1000

// OldElementsError is the error of an import that would leave old elements in its lists.
type OldElementsError struct {
	// Keys would have to be deleted first. There are others, too, if More is set.
	Keys []string
	More bool
}

func (e *OldElementsError) Error() string {
	return fmt.Sprintf("the cluster has list elements that the file lacks, such as %.100q", e.Keys[0])
}

// listTag marks an entry in the sorter of an import that is no key, but the Record.List of some keys.
const listTag = 1

// listCheck finds the old elements. The lists are sorted together with the keys, so they take no memory of their own.
type listCheck struct {
	last string   // the list of the last record
	open []string // the lists that the sorted keys have reached, and that the comparison has not passed
	old  OldElementsError
}

// add adds the list of a record to the sorter, and widens keys to all elements of that list.
func (l *listCheck) add(r Record, sorted *sorter, keys *client.Range) {
	if r.List == "" || r.List == l.last {
		return
	}
	l.last = r.List
	sorted.add(entry{key: r.List, tag: listTag})
	if r.List < keys.From || r.List+"0" > keys.To { // "0" follows "/"
		keys.From, keys.To = min(keys.From, r.List+"/"), max(keys.To, r.List+"0")
	}
}

// takeLists yields the sorted entries that are keys, and opens the lists among them.
func (l *listCheck) takeLists(sorted iter.Seq2[entry, error]) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		l.open = nil
		for e, err := range sorted {
			switch {
			case e.tag != listTag:
				if !yield(e, err) {
					return
				}
			case !slices.Contains(l.open, e.key):
				l.open = append(l.open, e.key)
			}
		}
	}
}

// addElements returns the sorted keys of an import together with those that its lists have in the cluster. The caller
// has iterated takeLists, so all lists are open.
func (l *listCheck) addElements(ctx context.Context, st *patient, keys []string) ([]string, error) {
	all := slices.Clone(keys)
	for _, list := range l.open {
		below := client.Prefix(list + "/")
		_, found, err := st.scan(ctx, client.Range{From: list, To: below.To}, Read{}, false)
		if errors.Is(err, client.ErrPermissionDenied) { // the user's grant may begin only with the slash
			_, found, err = st.scan(ctx, below, Read{}, false)
		}
		if err != nil {
			return nil, err
		}
		for kv, err := range found {
			if err != nil {
				return nil, err
			}
			if len(all) > len(keys)+mostOldElements {
				break
			}
			_, isWanted := slices.BinarySearch(keys, kv.Key)
			if !isWanted && isElement(kv, list) {
				all = append(all, kv.Key)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// isElement reports whether a key is a part of a list. A key with a lease belongs to a program, not to a file.
func isElement(kv client.KeyValue, list string) bool {
	rest, isBelow := strings.CutPrefix(kv.Key, list+"/")
	index, _, _ := strings.Cut(rest, "/")
	isNumber := isBelow && index != "" && strings.Trim(index, "0123456789") == ""
	return kv.Lease == 0 && (isNumber || (kv.Key == list && string(kv.Value) == "[]"))
}

// check takes the next compared key.
func (l *listCheck) check(p pair) {
	l.open = slices.DeleteFunc(l.open, func(list string) bool { return p.key >= list+"0" })
	switch {
	case p.found == nil, p.state != leaserule.Lacking:
	case !slices.ContainsFunc(l.open, func(list string) bool { return isElement(*p.found, list) }):
	case len(l.old.Keys) < mostOldElements:
		l.old.Keys = append(l.old.Keys, p.key)
	default:
		l.old.More = true
	}
}
