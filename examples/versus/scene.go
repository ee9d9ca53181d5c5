package main

import (
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"kv/repl/load"
)

// scene is a system right before a fault.
type scene struct {
	leader    *process
	followers []*process
	others    []string    // the addresses of the followers
	own       load.Target // the system's own client, at all members
	atOthers  etcdTarget
	opened    []io.Closer
}

// newScene waits until the system confirms a put, and then leaves it alone for a while. The while varies, so that
// faults do not keep step with the system's timers. The caller must close the scene, also after an error.
func newScene(ctx context.Context, cfg *config, s *system) (*scene, error) {
	sc, via := new(scene), ownClient
	if s.isEtcd() || s.ca != nil {
		via = etcdAtAll
	}
	own, conn, err := s.connect(ctx, via)
	if err != nil {
		return sc, err
	}
	sc.own, sc.opened = own, []io.Closer{conn}
	if err := await(ctx, s.members, func(ctx context.Context) error {
		_, err := own(ctx, probe(0))
		return err
	}); err != nil {
		return sc, err
	}
	time.Sleep(cfg.settle + rand.N(200*time.Millisecond))
	i, err := s.leader(ctx)
	if err != nil {
		return sc, err
	}
	sc.leader, sc.followers = s.members[i], slices.Delete(slices.Clone(s.members), i, i+1)
	sc.others = slices.Delete(slices.Clone(s.addresses), i, i+1)
	if sc.atOthers.c, err = s.dial(sc.others...); err == nil {
		sc.opened = append(sc.opened, sc.atOthers.c)
	}
	return sc, err
}

func (sc *scene) close() {
	for _, conn := range sc.opened {
		conn.Close()
	}
}
