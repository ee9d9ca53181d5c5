//go:build !js

package repl

import (
	"slices"
	"sync"
	"time"

	"kv/internal/wait"
	"kv/repl/background"
)

// showPause is the least time between two batches of changes, so that a person can still type during a flood.
const showPause = 50 * time.Millisecond

// watchFeed prints the changes of the watches in the background above the prompt. While a command is running, the
// changes wait in their bounded queue.
type watchFeed struct {
	watches *background.Watches
	above   func(string)
	refresh func() // updates the prompt, which names the watches
	closing chan struct{}
	feeding sync.WaitGroup

	mu     sync.Mutex // guards all below, and is held while changes are printed
	paused bool
	names  []string // of the watches when changes were last printed
}

// showWatches begins to print the changes of watches. The caller must call close.
func showWatches(watches *background.Watches, above func(string), refresh func()) *watchFeed {
	f := &watchFeed{watches: watches, above: above, refresh: refresh, closing: make(chan struct{})}
	ready := make(chan struct{}, 1)
	watches.Notify(func() { wait.Nudge(ready) })
	f.feeding.Go(func() {
		for {
			select {
			case <-ready:
				f.show()
				time.Sleep(showPause)
			case <-f.closing:
				return
			}
		}
	})
	return f
}

// show prints the changes that are waiting, unless a command is running.
func (f *watchFeed) show() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.paused {
		return
	}
	if text := f.watches.Take(); text != "" {
		f.above(text)
	}
	if names := f.watches.Names(); !slices.Equal(names, f.names) {
		f.names = names
		f.refresh()
	}
}

// pause holds the changes back until resume is called.
func (f *watchFeed) pause() (resume func()) {
	setPaused := func(paused bool) {
		f.watches.SetIdle(!paused)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.paused = paused
	}
	setPaused(true)
	return func() {
		setPaused(false)
		f.show()
	}
}

// end ends all watches.
func (f *watchFeed) end() {
	f.watches.End("")
	f.show()
}

func (f *watchFeed) close() {
	close(f.closing)
	f.feeding.Wait()
	f.watches.Notify(nil)
	f.watches.End("")
}
