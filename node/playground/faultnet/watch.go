package faultnet

// Watch receives each message when it is sent, and again when it is delivered, lost or given up;
// see Message.State.
type Watch struct {
	// C is closed by Close.
	C <-chan Message
	c chan Message
	n *Network
}

// Watch starts a watch. The network never waits for a watch: when its buffer of so many messages is
// full, it misses the next ones.
func (n *Network) Watch(buffer int) *Watch {
	c := make(chan Message, buffer)
	w := &Watch{C: c, c: c, n: n}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		close(c)
		return w
	}
	n.watches[w] = true
	n.updateActive()
	return w
}

// Close ends the watch. Further calls do nothing.
func (w *Watch) Close() {
	w.n.mu.Lock()
	defer w.n.mu.Unlock()
	if w.n.watches[w] {
		delete(w.n.watches, w)
		close(w.c)
		w.n.updateActive()
	}
}

// notify sends a message to the watches. n.mu is held.
func (n *Network) notify(m Message) {
	for w := range n.watches {
		select {
		case w.c <- m:
		default:
		}
	}
}
