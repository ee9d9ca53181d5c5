package playground

import "context"

// pause stops the node as SIGSTOP stops a process: it neither sends nor receives anything, not even from
// clients, and writes nothing to its disk. Its connections stay open, and it reads what has arrived after
// it resumes.
func (s *slot) pause() error {
	s.lock()
	defer s.unlock()
	if state, why := s.is(); state != Running {
		return &StateError{s.name, state, why}
	}
	s.process.Pause()
	s.state = Paused
	return nil
}

// Resume ends the pause of a node.
func (c *Cluster) Resume(_ context.Context, name string) error {
	s, err := c.slot(name)
	if err != nil {
		return err
	}
	return c.recording(s.resume)
}

func (s *slot) resume() error {
	s.lock()
	defer s.unlock()
	if state, why := s.is(); state != Paused {
		return &StateError{s.name, state, why}
	}
	s.process.Resume()
	s.state = Running
	return nil
}
