package route

import (
	"context"
	"sync"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// monitors has the monitors of a Router's members.
type monitors struct {
	mu        sync.Mutex
	byAddress map[string]*monitor // guarded by mu
}

// monitor asks a member for its status, on behalf of streams that are too many to have a pulse each.
type monitor struct {
	streams int             // guarded by monitors.mu
	alive   context.Context // ends when the member is given up, or no stream is left
	end     context.CancelFunc
}

// Monitor closes the stream when its member has not answered, or has known no leader, for the time silence. All
// streams of a member share one request every quarter of that.
func (s *Stream[M]) Monitor(r *Router, silence time.Duration) {
	all := &r.monitors
	all.mu.Lock()
	defer all.mu.Unlock()
	m := all.byAddress[s.Address]
	if m == nil || m.alive.Err() != nil {
		m = new(monitor)
		m.alive, m.end = context.WithCancel(r.ctx)
		all.byAddress[s.Address] = m
		r.Go(func(context.Context) { m.run(r, s.Address, silence) })
	}
	m.streams++
	stop := context.AfterFunc(m.alive, s.cancel)
	context.AfterFunc(s.stream.Context(), func() {
		stop()
		all.mu.Lock()
		defer all.mu.Unlock()
		m.streams--
		if m.streams == 0 {
			m.end()
		}
	})
}

func (m *monitor) run(r *Router, address string, silence time.Duration) {
	defer m.end()
	tick := time.Tick(silence / 4)
	for answered := time.Now(); ; {
		select {
		case <-tick:
		case <-m.alive.Done():
			return
		}
		ctx, cancel := context.WithTimeout(m.alive, silence*3/4)
		status := new(kvv1.StatusResponse)
		err := r.Ask(ctx, address, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest), status)
		cancel()
		switch {
		case err == nil && status.GetHeader().GetLeader() != nil:
			answered = time.Now()
		case time.Since(answered) >= silence:
			return
		}
	}
}
