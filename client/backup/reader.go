package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"
	"time"

	"kv/client"
	"kv/internal/textfile"
	kvv1 "kv/proto/kv/v1"
)

// The errors of a Reader wrap one of these, or are those of the file.
var (
	// ErrNoBackup: the file does not begin like a backup.
	ErrNoBackup = errors.New("the file is not a kv backup")
	// ErrNewer: the format is newer than this program.
	ErrNewer = errors.New("the backup was written by a newer version of kv")
	// ErrDamaged: the file is truncated, or was changed.
	ErrDamaged = errors.New("the backup is damaged")
)

// Reader reads a backup line by line. The checksum at the end confirms all keys, so do not rely on
// any before All has ended.
//
// It undoes what editors and transfers do to a text: another encoding, other line ends, blank lines,
// and spaces around a line. The checksum is that of the lines as they were written.
type Reader struct {
	in       *bufio.Scanner
	searched int  // bytes of the next line that are known to have no newline
	unended  bool // the last line that was read has no newline
	begun    bool // the first line is that of a backup
	sum      hash.Hash
	n        int // lines read
	last     string
	body     bodyLine // reused for each line
	summary  Summary
	full     *fullState // nil unless the backup is full
	ended    bool
	format   uint64
	// ahead is how far the times in the backup are ahead of the clock of this process. That is the offset of the
	// cluster's clock. It is more if the backup is from the future, so that no key gets more time than it had left.
	ahead time.Duration
}

const (
	// magic begins a backup.
	magic = `{"kv_backup":`
	// maxHead bounds the first line, because the file may be any file.
	maxHead = 1 << 20
	// maxLine bounds the other lines: a key and its value have at most 16 MiB, and an escape has six bytes.
	maxLine = 100 << 20
)

// NewReader begins to read a backup. Errors: ErrNoBackup, ErrNewer, ErrDamaged.
func NewReader(r io.Reader) (*Reader, error) {
	var head boltHead
	rd := &Reader{in: bufio.NewScanner(textfile.NewReader(io.TeeReader(r, &head))), sum: sha256.New()}
	rd.in.Buffer(make([]byte, 64<<10), maxLine)
	rd.in.Split(rd.split)
	err := rd.readHead()
	if errors.Is(err, ErrNoBackup) && head.isBolt() {
		err = errEtcdSnapshot
	}
	return rd, err
}

// Verify reads a whole backup, and describes it. Errors: those of a Reader.
func Verify(file io.Reader) (Summary, error) {
	r, err := NewReader(file)
	for err == nil && !r.ended {
		_, err = r.next()
	}
	if err != nil {
		return Summary{}, err
	}
	return r.summary, nil
}

// split is the bufio.SplitFunc of the file.
func (r *Reader) split(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data[r.searched:], '\n'); end >= 0 {
		end, r.searched = r.searched+end, 0
		return end + 1, data[:end], nil
	}
	switch r.searched = len(data); {
	case !r.begun && len(data) > maxHead:
		return 0, nil, ErrNoBackup
	case atEOF && len(data) > 0:
		r.unended, r.searched = true, 0
		return len(data), data, nil
	}
	return 0, nil, nil
}

// line returns the next line that is not blank, without the spaces around it, or io.EOF.
func (r *Reader) line() ([]byte, error) {
	for r.in.Scan() && r.in.Err() == nil {
		r.n++
		if text := bytes.Trim(r.in.Bytes(), " \t\r"); len(text) > 0 {
			return text, nil
		}
	}
	r.n++
	switch err := r.in.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, r.damaged("is too long")
	case errors.Is(err, textfile.ErrNotText) && r.begun:
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	case errors.Is(err, textfile.ErrNotText):
		return nil, fmt.Errorf("%w: %w", ErrNoBackup, err)
	default:
		return nil, cmp.Or(err, io.EOF)
	}
}

// needLine is line where the file must not end.
func (r *Reader) needLine() ([]byte, error) {
	text, err := r.line()
	if errors.Is(err, io.EOF) {
		return nil, r.damaged("is missing: the file is truncated")
	}
	return text, err
}

// confirm adds a line to the checksum.
func (r *Reader) confirm(line []byte) {
	r.sum.Write(line) // never fails
	r.sum.Write([]byte{'\n'})
}

// invalid returns the error of a line that is not what it should be. The reason may be that the file ends in it.
func (r *Reader) invalid(what string) error {
	if r.unended {
		what = "is incomplete: the file is truncated"
	}
	return r.damaged("%s", what)
}

// SetClockOffset says how far the clock of the cluster that gets the keys is ahead of the clock of this process; see
// client.Status.ClockOffset. The cluster's clock then decides how much time a key has left. NewPlan calls it. Call it
// before any key is read.
func (r *Reader) SetClockOffset(offset time.Duration) {
	r.ahead = max(time.Until(r.summary.Time), offset)
}

// Head returns the header.
func (r *Reader) Head() Head { return r.summary.Head }

// Summary describes the backup. It is complete after All has ended.
func (r *Reader) Summary() Summary { return r.summary }

// Keys yields the keys in order, also those that have expired. It can be used once. If the backup is damaged, an error
// that wraps ErrDamaged comes last.
func (r *Reader) Keys() iter.Seq2[Key, error] {
	return func(yield func(Key, error) bool) {
		for !r.ended {
			k, err := r.next()
			if r.ended && err == nil {
				return
			}
			r.ended = r.ended || err != nil
			if !yield(k, err) {
				return
			}
		}
	}
}

// All is Keys for a caller that cannot keep an expiry: it yields only the keys without a lease.
func (r *Reader) All() iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		for k, err := range r.Keys() {
			if k.Lease == 0 && !yield(k.KeyValue, err) {
				return
			}
		}
	}
}

func (r *Reader) damaged(format string, args ...any) error {
	return fmt.Errorf("%w: line %d %s", ErrDamaged, r.n, fmt.Sprintf(format, args...))
}

type headLine struct {
	Cluster    string    `json:"cluster"`
	ClusterID  string    `json:"cluster_id"`
	Revision   uint64    `json:"revision"`
	Time       time.Time `json:"time"`
	From       string    `json:"from"`
	FromBase64 []byte    `json:"from_base64"`
	To         string    `json:"to"`
	ToBase64   []byte    `json:"to_base64"`
	StaleAt    string    `json:"stale_at"`

	Full           bool   `json:"full"`
	QuotaBytes     uint64 `json:"quota_bytes"`
	HistoryChanges uint64 `json:"history_changes"`
	HistoryBytes   uint64 `json:"history_bytes"`
	HistoryAge     uint64 `json:"history_age_ms"`
	CA             string `json:"ca"`
}

func (r *Reader) readHead() error {
	line, err := r.line()
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case !bytes.HasPrefix(line, []byte(magic)) && !bytes.HasPrefix(line, []byte(planMagic)):
		return ErrNoBackup
	case r.unended:
		return r.damaged("is truncated")
	}
	r.begun = true
	var number struct {
		Format uint64 `json:"kv_backup"`
		Plan   uint64 `json:"kv_plan"`
	}
	if err := json.Unmarshal(line, &number); err != nil || (number.Format == 0) == (number.Plan == 0) {
		return r.damaged("is not a valid header")
	}
	if number.Format > Format {
		return fmt.Errorf("%w: it has format %d, and this version reads formats up to %d", ErrNewer, number.Format, Format)
	}
	if number.Plan > planFormat {
		return ErrNewer
	}
	var h headLine
	if err := json.Unmarshal(line, &h); err != nil {
		return r.damaged("is not a valid header")
	}
	r.confirm(line)
	r.summary.Head = Head{Cluster: h.Cluster, ClusterID: h.ClusterID, Revision: h.Revision, Time: h.Time, StaleAt: h.StaleAt,
		Keys: client.Range{From: either(h.From, h.FromBase64), To: either(h.To, h.ToBase64)}}
	r.format, r.summary.SavedPlan = number.Format, number.Plan != 0
	r.SetClockOffset(0)
	if number.Format != formatFull && !h.Full {
		return nil
	}
	if h.Revision == 0 || r.summary.Keys != (client.Range{}) {
		return r.damaged("is not a valid header")
	}
	history := &kvv1.HistoryLimits{Changes: h.HistoryChanges, Bytes: h.HistoryBytes, AgeMs: h.HistoryAge}
	head := &kvv1.BackupHead{
		Revision: h.Revision, QuotaBytes: h.QuotaBytes, HistoryLimits: history, ClusterId: h.ClusterID, TimeMs: h.Time.UnixMilli(), Ca: h.CA,
	}
	r.summary.Full, r.full = true, &fullState{head: head}
	return nil
}

func either(text string, data []byte) string {
	if data != nil {
		return string(data)
	}
	return text
}

// bodyLine is a line with a user, a lease or a key, or the line with their numbers.
type bodyLine struct {
	Key            *string `json:"key"`
	KeyBase64      []byte  `json:"key_base64"`
	Value          *string `json:"value"`
	ValueBase64    []byte  `json:"value_base64"`
	CreateRevision uint64  `json:"create_revision"`
	ModRevision    uint64  `json:"mod_revision"`
	Version        uint64  `json:"version"`

	ModifiedAt time.Time `json:"modified_at"`
	ModifiedBy string    `json:"modified_by"`

	// Lease, Expires and Ephemeral are also those of a line with a lease.
	Lease     uint64     `json:"lease,string"`
	Expires   *time.Time `json:"expires"`
	Ephemeral bool       `json:"ephemeral"`
	Granted   bool       `json:"granted"`

	Keys    *uint64 `json:"keys"`
	Leased  uint64  `json:"leased"`
	Locks   uint64  `json:"locks"`
	LeftOut uint64  `json:"left_out"`

	fullLine
}

// next reads a key. After the last one it checks the end of the backup and sets r.ended.
func (r *Reader) next() (Key, error) {
	if r.summary.SavedPlan {
		return Key{}, errSavedPlan
	}
	for {
		text, err := r.needLine()
		if err != nil {
			return Key{}, err
		}
		l := &r.body
		*l = bodyLine{}
		if err := json.Unmarshal(text, l); err != nil {
			return Key{}, r.invalid("is not valid")
		}
		r.confirm(text)
		switch {
		case l.Keys != nil:
			r.ended = true
			return Key{}, r.readFoot(l)
		case r.full != nil && l.User != nil:
			err = r.readUser(l)
		case r.full != nil && l.TTL != nil:
			err = r.readLease(l)
		default:
			return r.keyOf(l)
		}
		if err != nil {
			return Key{}, err
		}
	}
}

// keyAndValue returns the key of a line, and its value, which is nil if the line has none.
func (l *bodyLine) keyAndValue() (key string, value []byte) {
	key, value = string(l.KeyBase64), l.ValueBase64
	if l.Key != nil {
		key = *l.Key
	}
	if l.Value != nil {
		value = []byte(*l.Value)
	}
	return key, value
}

func (r *Reader) keyOf(l *bodyLine) (Key, error) {
	kv := Key{KeyValue: client.KeyValue{
		Lease:          client.LeaseID(l.Lease),
		CreateRevision: l.CreateRevision, ModRevision: l.ModRevision, Version: l.Version,
		ModifiedAt: l.ModifiedAt, ModifiedBy: l.ModifiedBy, Granted: l.Granted,
	}}
	kv.Key, kv.Value = l.keyAndValue()
	switch {
	case kv.Key == "" || kv.Value == nil:
		return Key{}, r.damaged("has no key or no value")
	case kv.Key <= r.last:
		return Key{}, r.damaged("has a key that is out of order")
	case !r.summary.Keys.Contains(kv.Key):
		return Key{}, r.damaged("has a key outside the range of the backup")
	case r.full != nil:
		if err := r.readFullKey(&kv); err != nil {
			return Key{}, err
		}
	case (l.Lease == 0) != (l.Expires == nil):
		return Key{}, r.damaged("has a lease without an expiry, or an expiry without a lease")
	case l.Expires != nil:
		r.setExpiry(&kv, r.expiry(*l.Expires), l.Ephemeral)
	}
	r.last = kv.Key
	r.summary.Count++
	return kv, nil
}

// expiry returns a time of expiry in the backup by the clock of this process. The result is never the zero Time.
func (r *Reader) expiry(t time.Time) time.Time {
	return time.UnixMilli(max(t.Add(-r.ahead).UnixMilli(), 1))
}

// setExpiry sets the expiry of a key, and its TTL if a put has made its lease.
func (r *Reader) setExpiry(k *Key, expires time.Time, ephemeral bool) {
	if k.Expires = expires; ephemeral {
		written := cmp.Or(k.ModifiedAt, r.summary.Time)
		k.TTL = max(expires.Add(r.ahead).Sub(written).Truncate(time.Millisecond), time.Millisecond)
	}
}

// readFoot checks the number of keys and the checksum, and that the file ends after it.
func (r *Reader) readFoot(l *bodyLine) error {
	if *l.Keys != r.summary.Count {
		return r.damaged("says that there are %d keys, but there are %d", *l.Keys, r.summary.Count)
	}
	switch s := &r.summary; {
	case r.full != nil:
		if err := r.checkFullFoot(l); err != nil {
			return err
		}
	case r.format == formatKeys:
		s.Leased, s.LeftOut = l.Leased, l.Leased
	default:
		s.Leased, s.Locks, s.LeftOut = l.Leased, l.Locks, l.LeftOut
	}
	var want bytes.Buffer
	(&writer{w: &want, sum: r.sum}).checksum()
	text, err := r.needLine()
	if err != nil {
		return err
	}
	switch whole := bytes.TrimSuffix(want.Bytes(), []byte("\n")); {
	case len(text) < len(whole):
		return r.invalid("has the wrong checksum")
	case !bytes.Equal(text, whole):
		return r.damaged("has the wrong checksum")
	}
	switch _, err := r.line(); {
	case err == nil:
		return r.damaged("is more data after the checksum")
	case !errors.Is(err, io.EOF):
		return err
	}
	return nil
}
