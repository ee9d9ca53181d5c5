package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"runtime"

	"kv/internal/safefile"
)

// spoolBuffer is how many bytes a spool writes to its file, or reads from it, at a time.
const spoolBuffer = 64 << 10

// entry is a key in a spool. The user of the spool gives tag, number and extra their meaning.
type entry struct {
	key          string
	value, extra []byte
	tag          byte
	number       uint64
}

// spool is a list of entries that may be larger than memory. It keeps them in a temporary file. On Unix the file has no
// name, so that it is deleted when the process ends. The zero value is an empty spool.
//
// If there is no temporary directory or no space left in it, the entries stay in memory, as docs/use/import.md says.
// An error would prevent a restore in a container with a read-only file system, or on a machine whose disk is full. The
// result is the same either way, and the keys usually fit, because each member holds all of them in memory, too.
type spool struct {
	file     *os.File       // nil until the entries fill the buffer
	temp     *safefile.Temp // of file
	stored   int64          // bytes in the file
	tail     []byte         // what follows them
	inMemory bool           // the file takes no more
}

// size returns the position of the next entry.
func (s *spool) size() int64 { return s.stored + int64(len(s.tail)) }

// add appends an entry: tag and number, and then extra, key and value, each with its length.
func (s *spool) add(e entry) {
	b := binary.AppendUvarint(append(s.tail, e.tag), e.number)
	b = append(binary.AppendUvarint(b, uint64(len(e.extra))), e.extra...)
	b = append(binary.AppendUvarint(b, uint64(len(e.key))), e.key...)
	s.tail = append(binary.AppendUvarint(b, uint64(len(e.value))), e.value...)
	if len(s.tail) >= spoolBuffer && !s.inMemory {
		s.inMemory = s.flush() != nil
	}
}

// flush moves the tail to the file. After an error the spool is as it was.
func (s *spool) flush() error {
	if s.file == nil {
		file, temp, err := safefile.TempFile("", "kv-keys-")
		if err != nil {
			return err
		}
		if runtime.GOOS != "windows" { // which cannot remove the open file
			_ = temp.Remove() // close tries again
		}
		s.file, s.temp = file, temp
	}
	if _, err := s.file.Write(s.tail); err != nil {
		return err
	}
	s.stored, s.tail = s.size(), s.tail[:0]
	return nil
}

func (s *spool) close() error {
	if s.file == nil {
		return nil
	}
	return errors.Join(s.file.Close(), s.temp.Remove())
}

// all yields the entries from the first one on.
func (s *spool) all() iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for in := s.section(0, s.size()); ; {
			e, err := readEntry(in)
			if errors.Is(err, io.EOF) || !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// section returns the bytes between two positions, for readEntry.
func (s *spool) section(from, to int64) *bufio.Reader {
	inFile := io.NewSectionReader(s.file, from, max(0, min(to, s.stored)-from))
	inTail := bytes.NewReader(s.tail[max(0, from-s.stored):max(0, to-s.stored)])
	return bufio.NewReaderSize(io.MultiReader(inFile, inTail), spoolBuffer)
}

// readEntry returns io.EOF after the last entry.
func readEntry(in *bufio.Reader) (e entry, err error) {
	if e.tag, err = in.ReadByte(); errors.Is(err, io.EOF) {
		return e, err
	}
	var key []byte
	if err == nil {
		e.number, err = binary.ReadUvarint(in)
	}
	if err == nil {
		e.extra, err = readBytes(in)
	}
	if err == nil {
		key, err = readBytes(in)
	}
	if err == nil {
		e.key = string(key)
		e.value, err = readBytes(in)
	}
	if err != nil {
		return e, fmt.Errorf("cannot read a temporary file (TMPDIR sets its directory): %v", err) // not io.EOF
	}
	return e, nil
}

func readBytes(in *bufio.Reader) ([]byte, error) {
	n, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, err
	}
	data := make([]byte, n)
	_, err = io.ReadFull(in, data)
	return data, err
}
