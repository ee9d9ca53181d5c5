package keyspace

import (
	"context"
	"slices"
	"strings"

	"kv/client"
)

// Readable returns the prefixes that a user may read and that overlap a range. They are sorted, and none begins with
// another. It is for a user who was denied a read, and returns nil if there are none or the cluster does not say.
func Readable(ctx context.Context, c *client.Client, keys client.Range) (prefixes []string) {
	users, err := c.Users(ctx)
	if err != nil || len(users) != 1 { // only an admin sees others
		return nil
	}
	for _, prefix := range slices.Sorted(slices.Values(users[0].Read)) {
		covered := len(prefixes) > 0 && strings.HasPrefix(prefix, prefixes[len(prefixes)-1])
		if !covered && !isEmpty(intersect(keys, client.Prefix(prefix))) {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// readable returns the parts of a range that the cursor may read, in order. A request must stay within one grant.
func (c *Cursor) readable(keys client.Range) (parts []client.Range) {
	if c.granted == nil {
		return []client.Range{keys}
	}
	for _, prefix := range c.granted {
		if part := intersect(keys, client.Prefix(prefix)); !isEmpty(part) {
			parts = append(parts, part)
		}
	}
	return parts
}

func intersect(a, b client.Range) client.Range {
	if a.To == "" || b.To != "" && b.To < a.To {
		a.To = b.To
	}
	return client.Range{From: max(a.From, b.From), To: a.To}
}

func isEmpty(r client.Range) bool { return r.To != "" && r.From >= r.To }
