package print

import (
	"bufio"
	"sync"
	"time"
)

// A batch is passed on when it has batchBytes, or after batchDelay, so that a slow list still appears at once.
const batchBytes, batchDelay = 64 << 10, 10 * time.Millisecond

// batch joins small writes, which would cost a system call each. After an error, all later calls return that error.
type batch struct {
	mu  sync.Mutex
	out *bufio.Writer // guarded by mu
}

// Write implements io.Writer.
func (b *batch) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(text) > b.out.Available() { // standard error may go to the same file, so keep a line whole
		_ = b.out.Flush()
	}
	if b.out.Buffered() == 0 {
		time.AfterFunc(batchDelay, func() { _ = b.flush() })
	}
	return b.out.Write(text)
}

func (b *batch) flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.out.Flush()
}
