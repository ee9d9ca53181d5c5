package keyspace

import (
	"context"
	"iter"
	"sort"
	"strings"

	"kv/client"
)

const (
	// largeFolder is the number of keys from which a folder is counted and skipped faster than it is read.
	largeFolder = 512
	// The sizes of a page of Tree: the first one, one after a large folder, and the largest.
	firstPage, smallPage, largePage = 128, 16, 4 * PageKeys
)

// Entry is a key or a folder.
type Entry struct {
	// Name is the whole key, or the prefix of the keys of a folder, which ends with the separator.
	Name string
	// Keys is the number of keys in a folder, at any depth; 0 for a key.
	Keys uint64
	// Depth is 1 directly below the prefix.
	Depth int
}

// folderAt returns the folder of a key whose last segment begins at an offset, "" if the key ends in this segment.
// A separator at the offset belongs to the segment, so that no folder is without a name: the first one of
// /registry/pods is /registry/.
func folderAt(key string, offset int, separator string) string {
	segment := strings.TrimPrefix(key[offset:], separator)
	_, below, found := strings.Cut(segment, separator)
	if !found {
		return ""
	}
	return key[:len(key)-len(below)]
}

// Tree yields the keys and folders below a prefix, down to a depth, in the order of the keys. A folder comes before
// what it holds. It sets Rest and KeysOnly.
//
// A folder that ends within a page is counted there. Any other is counted by the cluster, and at the last level its keys
// are skipped. So a page takes one request, and at most one more for each level.
func (c *Cursor) Tree(ctx context.Context, prefix, separator string, depth int) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		c.Rest, c.KeysOnly = client.Prefix(prefix), true
		w := walk{Cursor: c, separator: separator, depth: depth, open: []string{prefix}, limit: firstPage}
		for {
			entry, err := w.next(ctx)
			if entry.Depth == 0 && err == nil || !yield(entry, err) || err != nil {
				return
			}
		}
	}
}

// walk is the state of Tree.
type walk struct {
	*Cursor
	separator string
	depth     int
	open      []string          // the prefix, and the folders that were entered
	page      []client.KeyValue // what is left of it
	limit     int               // of the next page
}

// next returns the next entry, or a zero one at the end.
func (w *walk) next(ctx context.Context) (entry Entry, err error) {
	for len(w.page) == 0 {
		if w.Done() {
			return Entry{}, nil
		}
		if w.page, err = w.Next(ctx, w.limit); err != nil {
			return Entry{}, err
		}
		if len(w.page) == w.limit {
			w.limit = min(8*w.limit, largePage)
		}
	}
	key := w.page[0].Key
	for !strings.HasPrefix(key, w.open[len(w.open)-1]) {
		w.open = w.open[:len(w.open)-1]
	}
	depth := len(w.open)
	folder := folderAt(key, len(w.open[depth-1]), w.separator)
	if folder == "" {
		w.page = w.page[1:]
		return Entry{Name: key, Depth: depth}, nil
	}
	inPage := sort.Search(len(w.page), func(i int) bool { return !strings.HasPrefix(w.page[i].Key, folder) })
	entry = Entry{Name: folder, Keys: uint64(inPage), Depth: depth}
	if inPage == len(w.page) && !w.Done() {
		if entry.Keys, err = w.Count(ctx, client.Prefix(folder)); err != nil {
			return Entry{}, err
		}
	}
	if depth < w.depth {
		w.open = append(w.open, folder)
		return entry, nil
	}
	w.page = w.page[inPage:]
	w.skip(folder)
	if entry.Keys >= largeFolder { // its neighbor is likely to be large, too
		w.limit = smallPage
	}
	return entry, nil
}
