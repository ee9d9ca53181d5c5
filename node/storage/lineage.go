package storage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
)

// The files of a LineageStore.
const (
	lineageFile   = "lineage"
	committedFile = "committed"
)

// LineageStore keeps what a member knows of its committed log, in two files: a summary that is replaced now and then,
// and a short record of the last committed entry that is overwritten often. Raft needs neither, so a missing or damaged
// file reads as empty, and a failed write does not stop the member. It is not safe for concurrent use.
type LineageStore struct {
	disk      disk
	committed *os.File // nil until the first SetCommitted
}

// Summary returns the data of the last SetSummary, nil if that is missing or damaged.
func (s *LineageStore) Summary() []byte { return s.read(lineageFile) }

// Committed returns the data of the last SetCommitted, nil if that is missing or damaged.
func (s *LineageStore) Committed() []byte { return s.read(committedFile) }

// SetSummary replaces the summary, durably.
func (s *LineageStore) SetSummary(data []byte) error {
	if s.disk.lacks(voteFile, nil) {
		return errEmptied
	}
	return s.disk.replace(lineageFile, withChecksum(data))
}

// SetCommitted overwrites the record. It outlives the process at once, and a power failure after SyncCommitted.
func (s *LineageStore) SetCommitted(data []byte) (err error) {
	if s.committed == nil {
		if s.disk.lacks(voteFile, nil) {
			return errEmptied
		}
		s.committed, err = s.disk.open(committedFile)
		if errors.Is(err, fs.ErrNotExist) {
			if s.committed, err = s.disk.create(committedFile); err == nil {
				err = s.disk.syncNames()
			}
		}
		if err != nil {
			return err
		}
	}
	return s.disk.writeAt(s.committed, withChecksum(data), 0)
}

// SyncCommitted makes the record durable.
func (s *LineageStore) SyncCommitted() error {
	if s.committed == nil {
		return nil
	}
	return s.disk.sync(s.committed)
}

// errEmptied keeps a file out of a directory that was emptied: the next start would refuse that directory.
var errEmptied = errors.New("the data directory was emptied")

func (s *LineageStore) close() error {
	if s.committed == nil {
		return nil
	}
	open := s.committed
	s.committed = nil
	return open.Close()
}

// withChecksum returns | CRC32C of the rest | length | data |.
func withChecksum(data []byte) []byte {
	rest := append(binary.LittleEndian.AppendUint32(nil, uint32(len(data))), data...)
	return append(binary.LittleEndian.AppendUint32(nil, crc32.Checksum(rest, castagnoli)), rest...)
}

// checkedData returns the data that withChecksum was given, nil if it is damaged. The end of a longer, earlier record
// may follow it.
func checkedData(file []byte) []byte {
	const header = 8
	if len(file) < header {
		return nil
	}
	end := header + uint64(binary.LittleEndian.Uint32(file[4:]))
	if end > uint64(len(file)) || crc32.Checksum(file[4:end], castagnoli) != binary.LittleEndian.Uint32(file) {
		return nil
	}
	return file[header:end]
}

func (s *LineageStore) read(name string) []byte {
	file, _ := s.disk.readFile(name)
	return checkedData(file)
}
