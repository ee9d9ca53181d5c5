package backup

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"io"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// A backup is text: a header, a line for each key, a line with their number, and the checksum of
// all lines above it:
//
//	{"kv_backup":3,"cluster":"playground","cluster_id":"5f…","revision":7,"time":"2026-11-30T08:15:00Z"}
//	{"key":"color","value":"blue","create_revision":3,"mod_revision":7,"version":2}
//	{"key":"photo","value_base64":"/9j/","create_revision":5,"mod_revision":5,"version":1}
//	{"key":"token","value":"x",…,"version":1,"lease":"7","expires":"2026-11-30T09:00:00Z","ephemeral":true}
//	{"keys":3,"leased":2,"locks":1,"left_out":1}
//	{"sha256":"9c…"}
//
// A key has "ephemeral" if a put with a TTL has made its lease, and "granted" if a client has granted it. It has
// neither if that is not known. Times are by the clock of the cluster, if that tells its time.
//
// A key has "modified_at" and "modified_by" if the store has recorded them. Only `kv init -from` keeps them.
//
// The header of a backup of a range has "from", "to" or both, and that of a stale one "stale_at".
// Data that is not UTF-8 is in base64, with a name that ends in "_base64". `head -n -1 FILE |
// sha256sum` computes the checksum. IDs are strings, because many programs round numbers of 64 bits.
//
// The header of a full backup has the limits, of which 0 is the default. Users by name and leases by ID come before the
// keys. The expiry of a key is in the line of its lease.
//
//	{"kv_backup":3,"cluster":"kv",…,"full":true,"quota_bytes":2147483648,"history_changes":0,…}
//	{"user":"billing","id":"8127…","version":0,"read":["billing/"],"write":["billing/"],"fingerprints":["4be1…"]}
//	{"lease":"7","ttl_ms":60000,"owner":"8127…","expires":"2026-11-30T08:15:41.5Z"}
//	{"key":"billing/up","value":"","create_revision":6,"mod_revision":6,"version":1,"lease":"7"}
//	{"keys":1,"leased":1,"locks":0,"left_out":0,"users":1,"leases":1}
//	{"sha256":"0d…"}
//
// An admin has "admin":true, and a lease that ends with its key "ephemeral":true. The header of a secured cluster
// has "ca", the fingerprint of its CA's key.
//
// A reader ignores fields that it does not know. So a new field needs a new format only if a reader that ignores it
// would restore something wrong.

// The formats.
const (
	// formatKeys has only the keys without a lease. "leased" counts the others.
	formatKeys = 1
	// formatFull is always a full backup. Its leases have no expiry.
	formatFull = 2
	// formatExpiry is for both kinds of backups, from kv 0.11.0.
	formatExpiry = 3
)

// Format is the format of new backups.
const Format = formatExpiry

// writer writes the lines of a backup. After an error it writes nothing more.
type writer struct {
	w    io.Writer
	sum  hash.Hash
	line []byte
	err  error
}

func newWriter(w io.Writer) *writer { return &writer{w: w, sum: sha256.New()} }

// beforeKeys writes the header and, for a full backup, the state with the expiries that are known.
func (w *writer) beforeKeys(h Head, state *kvv1.BackupPart, leases map[client.LeaseID]knownLease) {
	w.head(h, state.GetHead())
	for _, u := range state.GetUsers() {
		w.user(u)
	}
	for _, l := range state.GetLeases() {
		w.lease(l, leases[client.LeaseID(l.GetLease())].expires)
	}
}

func (w *writer) head(h Head, full *kvv1.BackupHead) {
	w.begin()
	w.number("kv_backup", Format)
	w.data("cluster", h.Cluster)
	w.data("cluster_id", h.ClusterID)
	w.number("revision", h.Revision)
	w.data("time", h.Time.Format(time.RFC3339Nano))
	if h.Keys.From != "" {
		w.data("from", h.Keys.From)
	}
	if h.Keys.To != "" {
		w.data("to", h.Keys.To)
	}
	if h.StaleAt != "" {
		w.data("stale_at", h.StaleAt)
	}
	if h.Full {
		w.flag("full", true)
		w.number("quota_bytes", full.GetQuotaBytes())
		w.number("history_changes", full.GetHistoryLimits().GetChanges())
		w.number("history_bytes", full.GetHistoryLimits().GetBytes())
		w.number("history_age_ms", full.GetHistoryLimits().GetAgeMs())
	}
	if ca := full.GetCa(); ca != "" {
		w.data("ca", ca)
	}
	w.end()
}

func (w *writer) user(u *kvv1.User) {
	w.begin()
	w.data("user", u.GetName())
	w.id("id", u.GetId())
	w.number("version", u.GetVersion())
	w.flag("admin", u.GetGrants().GetAdmin())
	w.list("read", u.GetGrants().GetRead())
	w.list("write", u.GetGrants().GetWrite())
	w.list("fingerprints", eitherList(u.GetKeys(), nil))
	w.end()
}

func (w *writer) lease(l *kvv1.BackupLease, expires time.Time) {
	w.begin()
	w.id("lease", l.GetLease())
	w.number("ttl_ms", l.GetTtlMs())
	w.id("owner", l.GetOwner())
	w.flag("ephemeral", l.GetEphemeral())
	w.time("expires", expires)
	w.end()
}

func (w *writer) key(kv Key) {
	w.begin()
	w.data("key", kv.Key)
	w.data("value", string(kv.Value))
	w.number("create_revision", kv.CreateRevision)
	w.number("mod_revision", kv.ModRevision)
	w.number("version", kv.Version)
	w.id("lease", uint64(kv.Lease))
	w.time("expires", kv.Expires)
	w.flag("ephemeral", kv.TTL != 0 && !kv.Expires.IsZero()) // a full backup has both in the line of the lease
	w.flag("granted", kv.Granted)
	if !kv.ModifiedAt.IsZero() {
		w.name("modified_at")
		w.line = append(kv.ModifiedAt.UTC().AppendFormat(append(w.line, '"'), time.RFC3339Nano), '"')
	}
	if kv.ModifiedBy != "" {
		w.data("modified_by", kv.ModifiedBy)
	}
	w.end()
}

func (w *writer) foot(s Summary) {
	w.begin()
	w.number("keys", s.Count)
	w.number("leased", s.Leased)
	w.number("locks", s.Locks)
	w.number("left_out", s.LeftOut)
	if s.Full {
		w.number("users", s.Users)
		w.number("leases", s.Leases)
	}
	w.end()
	w.checksum()
}

// checksum is the last line.
func (w *writer) checksum() {
	sum := hex.EncodeToString(w.sum.Sum(nil))
	w.begin()
	w.data("sha256", sum)
	w.end()
}

func (w *writer) begin() { w.line = append(w.line[:0], '{') }

func (w *writer) name(name string) {
	if len(w.line) > 1 {
		w.line = append(w.line, ',')
	}
	w.line = append(append(append(w.line, '"'), name...), `":`...)
}

func (w *writer) number(name string, n uint64) {
	w.name(name)
	w.line = strconv.AppendUint(w.line, n, 10)
}

// id writes an ID, unless it is 0.
func (w *writer) id(name string, id uint64) {
	if id != 0 {
		w.data(name, strconv.FormatUint(id, 10))
	}
}

// time writes a time in whole milliseconds, unless it is zero.
func (w *writer) time(name string, t time.Time) {
	if !t.IsZero() {
		w.data(name, t.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano))
	}
}

// flag writes true, or nothing.
func (w *writer) flag(name string, set bool) {
	if set {
		w.name(name)
		w.line = append(w.line, "true"...)
	}
}

// list writes a list that is not empty: as texts or, if one element is not UTF-8, all in base64.
func (w *writer) list(name string, elements [][]byte) {
	if len(elements) == 0 {
		return
	}
	encode := func(b []byte) string { return string(b) }
	if slices.ContainsFunc(elements, func(b []byte) bool { return !utf8.Valid(b) }) {
		name, encode = name+"_base64", base64.StdEncoding.EncodeToString
	}
	w.name(name)
	separator := byte('[')
	for _, e := range elements {
		w.line, separator = appendText(append(w.line, separator), encode(e)), ','
	}
	w.line = append(w.line, ']')
}

// data writes bytes as text or, if they are not UTF-8, in base64.
func (w *writer) data(name, data string) {
	if utf8.ValidString(data) {
		w.name(name)
		w.line = appendText(w.line, data)
		return
	}
	w.name(name + "_base64")
	w.line = append(w.line, '"')
	w.line = base64.StdEncoding.AppendEncode(w.line, []byte(data))
	w.line = append(w.line, '"')
}

func (w *writer) end() {
	w.line = append(w.line, "}\n"...)
	w.sum.Write(w.line) // never fails
	if w.err == nil {
		_, w.err = w.w.Write(w.line)
	}
}

// appendText appends a JSON string. It escapes control characters, so that a terminal can show a
// backup.
func appendText(b []byte, text string) []byte {
	const digits = "0123456789abcdef"
	b = append(b, '"')
	copied := 0 // the characters between two escapes are copied at once
	for i, r := range text {
		if !needsEscape(r) {
			continue
		}
		b, copied = append(b, text[copied:i]...), i+utf8.RuneLen(r)
		switch r {
		case '"', '\\':
			b = append(b, '\\', byte(r))
		case '\n':
			b = append(b, `\n`...)
		case '\t':
			b = append(b, `\t`...)
		default:
			b = append(b, '\\', 'u', digits[r>>12], digits[r>>8&15], digits[r>>4&15], digits[r&15])
		}
	}
	return append(append(b, text[copied:]...), '"')
}

func needsEscape(r rune) bool {
	if r < 0x7f {
		return r < ' ' || r == '"' || r == '\\'
	}
	return r <= 0x9f || r == '\u2028' || r == '\u2029'
}
