package storage

import (
	"sync"
	"testing"

	"kv/node/nodetest/testsched"
)

// TestInspectTakesNoLock: Inspect sees whether a directory is open, and never keeps anybody from opening it.
func TestInspectTakesNoLock(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	path := t.TempDir()
	expectInUse := func(want bool) {
		t.Helper()
		if _, inUse, _ := Inspect(path); inUse != want { // the error is that it has no identity
			t.Fatalf("in use: %t, want %t", inUse, want)
		}
	}
	var inspector sync.WaitGroup
	defer inspector.Wait()
	done := make(chan struct{})
	defer close(done)
	inspector.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				_, _, _ = Inspect(path)
			}
		}
	})
	for range 300 {
		d, err := OpenDir(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		expectInUse(true)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		expectInUse(false)
	}
}
