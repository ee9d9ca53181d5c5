package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"kv/repl/load"
)

const (
	slowLeaderGroup = "slow-leader"
	// slowClients put while the leader is slow, and each pauses for slowPause after a put.
	slowClients = 8
	slowPause   = 100 * time.Millisecond
	// fastPut is the longest that a put may take to count as fast.
	fastPut = 500 * time.Millisecond
)

// slowCase is by how much each sync of the leader is delayed, and who puts.
type slowCase struct {
	delay time.Duration
	// atOthers is etcd's client at the two healthy members. Otherwise it is the system's own client at all members,
	// and that of etcd keeps sending every third put to the slow member.
	atOthers bool
}

var slowCases = []slowCase{
	{1500 * time.Millisecond, false}, {1500 * time.Millisecond, true},
	{4 * time.Second, false}, {4 * time.Second, true},
}

func hasStrace() bool {
	_, err := exec.LookPath("strace")
	return err == nil
}

// measureSlowSyncs measures the groups in which strace delays syncs. Each run has new clusters on loopback, because kv
// remembers its earlier handovers.
func measureSlowSyncs(ctx context.Context, cfg *config, p *plan, dir string, r *results) error {
	var cases []func(ctx context.Context, cfg *config, s *system, pair int, r *results) error
	if slices.Contains(p.groups, slowLeaderGroup) {
		for _, c := range slowCases {
			cases = append(cases, c.measure)
		}
	}
	if slices.Contains(p.groups, slowElectionGroup) {
		for _, e := range cfg.slowElections {
			cases = append(cases, e.measure)
		}
	}
	if len(cases) > 0 && !hasStrace() {
		r.Notes = append(r.Notes, "slow syncs are not measured, because strace is not on the PATH")
		return nil
	}
	for _, measure := range cases {
		for pair := range cfg.pairs {
			for _, name := range inTurn(p.systems, pair) {
				s := new(setup)
				once := func() error { return measure(ctx, cfg, s.systems[0], pair, r) }
				if err := s.run(ctx, cfg, []string{name}, dir, once); err != nil {
					return fmt.Errorf("slow syncs of %s: %w", name, err)
				}
			}
		}
	}
	return nil
}

// measure measures the case once.
func (c slowCase) measure(ctx context.Context, cfg *config, sys *system, _ int, r *results) error {
	what := fmt.Sprintf("leader's syncs %s, own client at all members: ", c.delay)
	if c.atOthers {
		what = fmt.Sprintf("leader's syncs %s, etcd's client at the others: ", c.delay)
	}
	seen, err := c.run(ctx, cfg, sys)
	if err != nil {
		return err
	}
	r.addRecovery(what+"failed puts", sys.name, float64(seen.failed))
	r.addRecovery(what+"longest wait, s", sys.name, seen.longestWait.Seconds())
	r.addRecovery(what+"end of the last slow put, s", sys.name, seen.slowUntil.Seconds())
	return nil
}

// suffering is what the clients of a slow leader have seen.
type suffering struct {
	failed int
	// longestWait is the longest time from a client's put to its next confirmed one, including puts that fail.
	longestWait time.Duration
	// slowUntil is when the last put ended that failed or was not fast.
	slowUntil time.Duration
}

// run delays the syncs of the leader's process, and lets clients put.
func (c slowCase) run(ctx context.Context, cfg *config, s *system) (suffering, error) {
	sc, err := newScene(ctx, cfg, s)
	defer sc.close()
	if err != nil {
		return suffering{}, err
	}
	target := sc.own
	if c.atOthers {
		target = sc.atOthers.do
	}
	stop, err := delaySyncs(ctx, sc.leader, c.delay)
	if err != nil {
		return suffering{}, err
	}
	defer stop()
	return putFor(ctx, target, cfg.slowFor), ctx.Err()
}

// putFor lets slowClients put for a time.
func putFor(ctx context.Context, t load.Target, length time.Duration) (seen suffering) {
	var (
		mu      sync.Mutex
		clients sync.WaitGroup
	)
	began := time.Now()
	for id := range slowClients {
		clients.Go(func() {
			for waiting := began; time.Since(began) < length && ctx.Err() == nil; {
				sent := time.Now()
				_, err := t(ctx, probe(id))
				mu.Lock()
				if err != nil {
					seen.failed++
				}
				if err != nil || time.Since(sent) > fastPut {
					seen.slowUntil = time.Since(began)
				}
				seen.longestWait = max(seen.longestWait, time.Since(waiting))
				mu.Unlock()
				time.Sleep(slowPause)
				if err == nil {
					waiting = time.Now()
				}
			}
		})
	}
	clients.Wait()
	return seen
}

// delaySyncs has strace delay each sync of a process until stop is called. It returns when strace has attached.
func delaySyncs(ctx context.Context, p *process, delay time.Duration) (stop func(), err error) {
	const syncs = "fsync,fdatasync"
	inject := fmt.Sprintf("inject=%s:delay_exit=%d", syncs, delay.Microseconds())
	strace := &process{name: "strace", log: p.log + ".strace", command: func() *exec.Cmd {
		return exec.Command("strace", "-f", "-p", strconv.Itoa(p.pid()), "-o", os.DevNull, "-e", syncs, "-e", inject)
	}}
	if err := strace.start(); err != nil {
		return nil, err
	}
	stop = func() {
		_ = strace.signal(syscall.SIGTERM) // it detaches; this fails only if it has ended
		<-strace.exited
	}
	err = await(ctx, []*process{strace}, func(context.Context) error {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid()))
		if err == nil && strings.Contains(string(status), "TracerPid:\t0\n") {
			return fmt.Errorf("strace has not attached to %s", p.name)
		}
		return err
	})
	if err != nil {
		stop()
		return nil, err
	}
	return stop, nil
}
