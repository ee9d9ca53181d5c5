package keyfile

import (
	"slices"
	"strings"

	"kv/internal/words"
)

// expiry matches the names, in lower case, under which dumps of Redis and other stores say when a key ends.
var expiry = words.Regexp(`^(p?ttl|p?expir(e|es|y|ation))[_-]?(at|in|time|date|ms|s|secs?|seconds)?$`)

// noExpiry are the values of such a name for a key that does not end.
var noExpiry = []string{"-1", "0", "null", ""}

// isLifetime reports whether a field or a column, named in lower case, says that a key ends. A session is the lease of
// Consul.
func isLifetime(name string) bool {
	return name == "lease" || name == "session" || expiry.MatchString(name)
}

// sessionID matches how Consul names a session. Other files have other things in a field with that name.
var sessionID = words.Regexp(`^[[:xdigit:]]{8}\b`)

// checkLifetime returns an error if such a field has a value, because the imported key would be permanent.
func (s *source) checkLifetime(line int, name, value string) error {
	switch {
	case s.DropLease, slices.Contains(noExpiry, strings.TrimSpace(value)):
		return nil
	case strings.EqualFold(name, "session") && !sessionID.MatchString(value):
		s.note("Only keys and values are imported, not %q.", name)
		return nil
	}
	return askFor(errorAt(line, "the key expires (%.40q is %.40q), but an import would make it permanent; "+
		"leave the key out, or give -drop-lease", name, value), "-drop-lease")
}

// checkLifetimes is checkLifetime for a row.
func (h *header) checkLifetimes(s *source, line int, cells []string) (err error) {
	for _, i := range h.lifetimes {
		if err == nil && i < len(cells) {
			err = s.checkLifetime(line, h.titles[i], cells[i])
		}
	}
	return err
}
