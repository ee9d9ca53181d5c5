package safefile

import (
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

// ReadFile is os.ReadFile for a file that WriteFile may replace at the same time. Windows refuses to open a file while
// it is being renamed, so ReadFile waits for that as Retry does.
func ReadFile(name string) (data []byte, err error) {
	err = Retry(func() error {
		data, err = os.ReadFile(name)
		return err
	})
	return data, err
}
