package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/planted"
)

// errNotFound has the text that Raft compares with (raft api.go, raft.go, requestVote).
var errNotFound = errors.New("not found")

// The keys that Raft writes (raft.go: keyCurrentTerm and the two after it).
const (
	keyCurrentTerm  = "CurrentTerm"
	keyLastVoteTerm = "LastVoteTerm"
	keyLastVoteCand = "LastVoteCand"
)

// VoteStore keeps Raft's term and vote. It holds LastVoteTerm back until LastVoteCand comes, so
// that a crash cannot separate them (hashicorp/raft#661). It is safe for concurrent use.
type VoteStore struct {
	disk    disk // with timer
	name    string
	failure stickyFailure
	timer   stopwatch // of the disk operation under way

	mu      wait.Mutex // guards what follows
	file    *os.File   // nil once closed, and until repair if the file is missing or damaged
	closed  bool
	vote    vote
	pending uint64 // LastVoteTerm that waits for its candidate, 0 if none
}

var _ raft.StableStore = (*VoteStore)(nil)

// newVoteStore returns the store of a file. It is empty until read, and must not be written before repair.
func newVoteStore(d disk, name string, o Options) *VoteStore {
	s := &VoteStore{disk: d, name: name}
	s.disk.timer, s.disk.syncs, s.timer.clock = &s.timer, o.Syncs, o.Clock
	s.failure.onFatal = o.OnFatal
	return s
}

// read reads the file, if it exists. Damage that could hide a vote gives ErrCorrupt.
func (s *VoteStore) read() error {
	f, err := s.disk.open(s.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("open vote file: %w", err)
	}
	data, err := io.ReadAll(io.NewSectionReader(f, 0, voteBytes))
	if err != nil {
		return errors.Join(fmt.Errorf("read vote: %w", err), f.Close())
	}
	data = append(data, make([]byte, voteBytes-len(data))...)
	a, okA := decodeVote(data[:slotBytes])
	b, okB := decodeVote(data[slotStride:])
	if s.vote, err = newestVote(a, okA, b, okB); err != nil {
		return errors.Join(corrupt(f.Name(), 0, "%v", err), f.Close())
	}
	if planted.ForgottenVote {
		s.vote = vote{}
	}
	s.file = f
	return nil
}

// repair creates the file if none could be read. Otherwise it writes the vote again: a process that was killed between
// a write and its sync leaves a vote that only the page cache has.
func (s *VoteStore) repair() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		return s.write(s.vote)
	}
	if err := s.disk.replace(s.name, encodeVote(s.vote)); err != nil {
		return err
	}
	var err error
	s.file, err = s.disk.open(s.name)
	return err
}

// write makes v durable in both slots.
func (s *VoteStore) write(v vote) error {
	err := s.disk.writeAt(s.file, encodeVote(v), 0)
	if err == nil {
		err = s.disk.sync(s.file)
	}
	if err != nil {
		return fmt.Errorf("write vote: %w", err)
	}
	return nil
}

// change applies edit to the vote and, if it returns true, makes the result durable.
func (s *VoteStore) change(edit func(*vote) (durable bool, err error)) error {
	defer s.failure.report()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	v := s.vote
	durable, err := edit(&v)
	if err != nil || !durable {
		return err
	}
	v.sequence++
	if err := s.write(v); err != nil {
		return s.failure.fail(err)
	}
	s.vote = v
	return nil
}

func (s *VoteStore) usable() error {
	if s.closed {
		return ErrClosed
	}
	return s.failure.err()
}

// Set stores LastVoteCand, with the LastVoteTerm set before it. A candidate has 1 to 474 bytes,
// since Raft takes an empty one for no vote; other keys are refused.
func (s *VoteStore) Set(key, value []byte) error {
	return s.change(func(v *vote) (bool, error) {
		if string(key) != keyLastVoteCand {
			return false, fmt.Errorf("set %q: unknown key", key)
		}
		if len(value) == 0 || len(value) > maxCandidate {
			return false, fmt.Errorf("set %q: %d bytes, expected 1 to %d", key, len(value), maxCandidate)
		}
		if s.pending != 0 {
			v.voteTerm, s.pending = s.pending, 0
		}
		v.candidate = string(value)
		return true, nil
	})
}

// SetUint64 stores CurrentTerm, or holds LastVoteTerm for Set.
func (s *VoteStore) SetUint64(key []byte, value uint64) error {
	return s.change(func(v *vote) (bool, error) {
		switch string(key) {
		case keyCurrentTerm:
			v.term = value
			return true, nil
		case keyLastVoteTerm:
			s.pending = value
			return false, nil
		}
		return false, fmt.Errorf("set %q: unknown key", key)
	})
}

// Get returns LastVoteCand, or the error "not found" that Raft expects. The caller owns the slice.
func (s *VoteStore) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return nil, err
	}
	if string(key) != keyLastVoteCand || s.vote.candidate == "" {
		return nil, errNotFound
	}
	return []byte(s.vote.candidate), nil
}

// GetUint64 returns CurrentTerm or LastVoteTerm as last made durable, or the error "not found" that
// Raft expects.
func (s *VoteStore) GetUint64(key []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return 0, err
	}
	value := uint64(0)
	switch string(key) {
	case keyCurrentTerm:
		value = s.vote.term
	case keyLastVoteTerm:
		value = s.vote.voteTerm
	}
	if value == 0 {
		return 0, errNotFound
	}
	return value, nil
}

// Close closes the store. It is idempotent and safe for concurrent use.
func (s *VoteStore) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.file == nil {
		return nil
	}
	err := s.file.Close()
	s.file = nil
	return err
}

// A vote file is two equal slots, each alone in its page and within one sector:
//
//	0    4     8          16      24         32     34          34+n   508   512
//	| magic | 0 | sequence | term | vote term | n | candidate | zeros | CRC32C |
const (
	slotMagic    = 0x6b76_7631
	slotBytes    = 512
	slotStride   = 4096
	voteBytes    = slotStride + slotBytes
	candidateAt  = 34
	maxCandidate = slotBytes - 4 - candidateAt
)

type vote struct {
	sequence, term, voteTerm uint64
	candidate                string
}

// newestVote chooses between the slots. One write and one sync cover both, and a sector is written
// whole or not at all: a crash leaves in each the old vote or the new. So an acknowledged vote is
// in both, either one is as good, and an invalid slot is damage that the other repairs.
func newestVote(a vote, okA bool, b vote, okB bool) (vote, error) {
	switch {
	case !okA && !okB:
		return vote{}, errors.New("both copies of the vote have a wrong checksum")
	case !okB:
		return a, nil
	case !okA:
		return b, nil
	case a == b, a.sequence == b.sequence+1:
		return a, nil
	case b.sequence == a.sequence+1:
		return b, nil
	}
	return vote{}, fmt.Errorf("the copies of the vote have the sequence numbers %d and %d", a.sequence, b.sequence)
}

// encodeVote returns both slots.
func encodeVote(v vote) []byte {
	b := make([]byte, voteBytes)
	binary.LittleEndian.PutUint32(b, slotMagic)
	binary.LittleEndian.PutUint64(b[8:], v.sequence)
	binary.LittleEndian.PutUint64(b[16:], v.term)
	binary.LittleEndian.PutUint64(b[24:], v.voteTerm)
	binary.LittleEndian.PutUint16(b[32:], uint16(len(v.candidate)))
	copy(b[candidateAt:slotBytes-4], v.candidate)
	binary.LittleEndian.PutUint32(b[slotBytes-4:], crc32.Checksum(b[:slotBytes-4], castagnoli))
	copy(b[slotStride:], b[:slotBytes])
	return b
}

// decodeVote reads a slot, and returns false if it is damaged.
func decodeVote(b []byte) (vote, bool) {
	n := int(binary.LittleEndian.Uint16(b[32:]))
	if binary.LittleEndian.Uint32(b) != slotMagic || n > maxCandidate ||
		binary.LittleEndian.Uint32(b[slotBytes-4:]) != crc32.Checksum(b[:slotBytes-4], castagnoli) {
		return vote{}, false
	}
	return vote{
		sequence:  binary.LittleEndian.Uint64(b[8:]),
		term:      binary.LittleEndian.Uint64(b[16:]),
		voteTerm:  binary.LittleEndian.Uint64(b[24:]),
		candidate: string(b[candidateAt:][:n]),
	}, true
}
