package keyspace

import (
	"cmp"
	"context"
	"strings"
	"time"

	"kv/client"
)

// Separator ends the name of a folder, unless the user names another one.
const Separator = "/"

// MostCandidates is the number of words that the Tab key offers at most.
const MostCandidates = 100

// collectTime is how long Complete looks for further candidates.
const collectTime = 250 * time.Millisecond

// Complete returns the keys and folders that complete the last segment of part, sorted, from whichever member answers
// first. It returns at most so many, and fewer from a slow cluster. What all of them begin with, all keys that begin with
// part do, too: Tab inserts that.
//
// It skips from folder to folder, so its time depends on the number of candidates and not on that of their keys.
func Complete(ctx context.Context, cluster *client.Client, part string, most int) ([]string, error) {
	c := &Cursor{Client: cluster, Rest: client.Prefix(part), Stale: true, KeysOnly: true, WithinGrants: true}
	segment := strings.LastIndex(part, Separator) + 1
	var found []string
	// read adds the candidates of a page, and returns their number.
	read := func(limit int) (int, error) {
		page, err := c.Next(ctx, limit)
		before := len(found)
		for _, kv := range page {
			folder := folderAt(kv.Key, segment, Separator)
			if name := cmp.Or(folder, kv.Key); len(found) == 0 || found[len(found)-1] != name {
				found = append(found, name)
			}
			if folder != "" {
				c.skip(folder)
			}
		}
		return len(found) - before, err
	}
	began := time.Now()
	for limit := most; !c.Done() && len(found) < most && (len(found) == 0 || time.Since(began) < collectTime); {
		n, err := read(min(limit, most-len(found)))
		if err != nil {
			return nil, err
		}
		limit = max(4*n, 1) // a page is large only where most of its keys are candidates
	}
	// Of the other keys, only one matters: that which has least in common with the first.
	for !c.Done() {
		if len(found) > 1 {
			c.skip(Shared(found[0], found[len(found)-1]))
		}
		if _, err := read(1); err != nil {
			return nil, err
		}
	}
	if len(found) > most {
		found = append(found[:most-1], found[len(found)-1])
	}
	return found, nil
}

// Shared returns the bytes that two texts begin with.
func Shared(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
