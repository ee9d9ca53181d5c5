package wait

import "sync"

// This file has a mutex that may be held across a wait for the disk, the network or a timer.
//
// A goroutine that waits for a sync.Mutex stops the virtual clock of package testing/synctest, so the wait of the holder
// would never end in a test. One that waits for a sync.Cond does not.

// Mutex is like sync.Mutex. Waiters get it in the order of their arrival.
type Mutex struct {
	mu           sync.Mutex
	turn         sync.Cond // of mu; served has risen
	next, served uint64    // guarded by mu; the ticket of the next caller, and that of the holder
}

// Lock waits until it has the mutex.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	ticket := m.next
	m.next++
	for m.served != ticket {
		if m.turn.L == nil {
			m.turn.L = &m.mu
		}
		m.turn.Wait()
	}
}

// TryLock takes the mutex if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.served != m.next {
		return false
	}
	m.next++
	return true
}

// Unlock releases the mutex.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.served == m.next {
		panic("unlock of an unlocked mutex")
	}
	m.served++
	m.turn.Broadcast()
}

// Once is like sync.Once.
type Once struct {
	mu   Mutex
	done bool // guarded by mu
}

// Do calls f unless it was called before, and returns when that call has returned.
func (o *Once) Do(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.done {
		o.done = true
		f()
	}
}
