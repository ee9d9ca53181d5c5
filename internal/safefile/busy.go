package safefile

import (
	"fmt"
	"io"
	"os"
	"time"
)

// busyTime is how long Retry waits for another program. It is less than the time after which a node's disk counts as
// stalled.
const busyTime = 3 * time.Second

// Retry calls a function that opens, renames or removes a file. On Windows those fail while another program, such as a
// virus scanner, has the file open, so Retry then repeats the call for up to 3 s. On other systems it calls once.
//
// Never pass a write or a sync: after one has failed, a later success proves nothing.
func Retry(call func() error) error { return retry(call, isBusy) }

func retry(call func() error, isBusy func(error) bool) error {
	err := call()
	var waited time.Duration
	for pause := time.Millisecond; isBusy(err) && waited < busyTime; pause = min(2*pause, 100*time.Millisecond) {
		time.Sleep(pause)
		waited += pause
		err = call()
	}
	return err
}

// maxFileBytes is the largest value of any cluster, and far more than a bundle of all public CAs has.
const maxFileBytes = 16 << 20

// LimitError refuses an input that is beyond a limit, and names that limit. kv exits with code 2 for it.
type LimitError struct{ error }

// OverLimit returns a LimitError.
func OverLimit(format string, args ...any) error { return LimitError{fmt.Errorf(format, args...)} }

// ReadAll reads a file, a pipe or a device to its end. It refuses one with more than 16 MiB, which may have no end.
func ReadAll(r io.Reader, name string) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxFileBytes+1))
	if len(data) > maxFileBytes {
		return nil, OverLimit("%s is larger than the limit of %d MiB", name, maxFileBytes>>20)
	}
	return data, err
}

// ReadFile is ReadAll for a file that WriteFile may replace at the same time. Windows refuses to open a file while
// it is being renamed, so ReadFile waits for that as Retry does.
func ReadFile(name string) (data []byte, err error) {
	var f *os.File
	err = Retry(func() error {
		f, err = os.Open(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, name)
}
