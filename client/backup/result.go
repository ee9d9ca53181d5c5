package backup

import (
	"errors"
	"fmt"

	"kv/client"
)

// mostNamed bounds the keys that a Plan or a Result names.
const mostNamed = 20

// ErrIncomplete is the error of Apply if it has left out keys, and has done the rest. The Result counts and names them.
var ErrIncomplete = errors.New("some keys were left out")

// Result is the result of Apply, or its progress.
type Result struct {
	// Header is that of the newest transaction or, without any, that of the plan.
	client.Header
	// Put and Delete are the numbers of keys that are now as in the source, even if another client changed them.
	Put, Delete uint64
	// Expired is the number of keys to put that have expired since the comparison.
	Expired uint64
	// Changed is the number of keys that another client has changed since the comparison, or that were Overwritten
	// before it. They were not changed. Named are the first of them.
	Changed uint64
	Named   []string
	// Missing and MissingKeys are those of the plan, and the keys whose lease has ended since without a known expiry.
	Missing     uint64
	MissingKeys []string
	// Denied and DeniedKeys are those of the plan.
	Denied     uint64
	DeniedKeys []string
	// Unknown is the number of keys in transactions with an unknown outcome. It is 0 without an
	// error.
	Unknown uint64
	// Transaction is the revision of the one transaction that has made all changes. It is 0 if there was none, if there
	// were several, or if its answer was lost.
	Transaction uint64
	// NotAdvanced is why another cluster than that of the backup does not continue far above its
	// revision, and so has revisions that clients of the old cluster may know; usually nil.
	NotAdvanced error
}

// Done returns the number of the plan's changes that need no more work.
func (r Result) Done() uint64 { return r.Put + r.Delete + r.Expired + r.Changed }

func (r *Result) noteChanged(key string) {
	r.Changed++
	r.Named = appendNamed(r.Named, key)
}

func appendNamed(named []string, key string) []string {
	if len(named) == mostNamed {
		return named
	}
	return append(named, key)
}

// incomplete returns ErrIncomplete if keys were left out.
func (r Result) incomplete() error {
	switch {
	case r.Changed > 0:
		return fmt.Errorf("%w: another client has changed %.100q", ErrIncomplete, r.Named[0])
	case r.Missing > 0:
		return fmt.Errorf("%w: the expiry of %.100q is not known", ErrIncomplete, r.MissingKeys[0])
	case r.Denied > 0:
		return fmt.Errorf("%w: the lease of %.100q is another user's", ErrIncomplete, r.DeniedKeys[0])
	}
	return nil
}
