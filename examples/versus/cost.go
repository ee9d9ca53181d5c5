package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kv/repl/load"
)

// workloadConnections is the number of etcd's clients that the clients of a workload share.
const workloadConnections = 8

// clients are the connections of a workload to a cluster.
type clients struct {
	workload
	cluster   *system
	endpoints []string
	conns     []*clientv3.Client
}

// connectWorkload returns clients that the caller must close, also after an error.
func connectWorkload(ctx context.Context, to *system, w workload) (*clients, error) {
	c := &clients{workload: w, cluster: to, endpoints: to.addresses}
	if w.atLeader {
		i, err := to.leader(ctx)
		if err != nil {
			return c, err
		}
		c.endpoints = c.endpoints[i : i+1]
	}
	for range min(w.clients, workloadConnections) {
		conn, err := to.dial(c.endpoints...)
		if err != nil {
			return c, err
		}
		c.conns = append(c.conns, conn)
	}
	return c, nil
}

func (c *clients) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// of returns the connection for an operation.
func (c *clients) of(op load.Op) *clientv3.Client { return c.conns[op.Client%len(c.conns)] }

// load returns the load of the workload with an operation, without its times.
func (c *clients) load(do load.Target) load.Config {
	kind := load.Put
	if c.preload {
		kind = load.Get
	}
	return load.Config{
		Targets: []load.Target{do}, Clients: c.clients, Mix: load.Only(kind), Rate: c.rate,
		Prefix: keyPrefix, Keys: c.keys, KeyBytes: keyBytes, ValueBytes: c.valueBytes,
		Seed: uint64(time.Now().UnixNano()),
	}
}

// forEachKey calls do with a put of each key.
func (c *clients) forEachKey(ctx context.Context, do load.Target) error {
	// A preload has at least a number of clients of its own, but do may have room only for those of the workload.
	free := make(chan int, c.clients)
	for i := range c.clients {
		free <- i
	}
	l := c.load(func(ctx context.Context, op load.Op) (bool, error) {
		op.Client = <-free
		defer func() { free <- op.Client }()
		return do(ctx, op)
	})
	l.Preload, l.Duration, l.Rate, l.Mix = true, time.Nanosecond, 0, load.Only(load.Get)
	_, err := load.Run(ctx, l)
	return cmp.Or(err, ctx.Err())
}

// fill puts all keys of a workload.
func fill(ctx context.Context, to *system, w workload) error {
	say("preload %d keys into %s", w.keys, to.name)
	c, err := connectWorkload(ctx, to, w)
	defer c.close()
	if err != nil {
		return err
	}
	put, _ := plain(ctx, c) // never fails
	return c.forEachKey(ctx, put)
}

// measureWorkload measures the systems with a workload, in turn.
func measureWorkload(ctx context.Context, cfg *config, s *setup, w workload, r *results) error {
	for _, sys := range s.systems {
		if !w.preload {
			break
		}
		if err := fill(ctx, sys, w); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
	}
	for pair := range cfg.pairs {
		for _, sys := range inTurn(s.systems, pair) {
			m, err := runWorkload(ctx, cfg, sys, w)
			if err != nil || ctx.Err() != nil {
				return fmt.Errorf("%s: %w", sys.name, cmp.Or(err, ctx.Err()))
			}
			say("%-50s %d/%d %-7s %s", w.name, pair+1, cfg.pairs, sys.name, m.outcome)
			m.condition, m.Pair = condition{Access: workloadsGroup, Point: w.name}, pair+1
			r.Workloads = append(r.Workloads, m)
		}
	}
	return nil
}

func runWorkload(ctx context.Context, cfg *config, s *system, w workload) (measurement, error) {
	c, err := connectWorkload(ctx, s, w)
	defer c.close()
	if err != nil {
		return measurement{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	do, err := w.open(ctx, c)
	if err != nil {
		return measurement{}, err
	}
	l := c.load(do)
	l.Warmup, l.Duration = cfg.warmup, cfg.duration
	return timed(s, l, func(l load.Config) (load.Report, error) { return load.Run(ctx, l) })
}

// costTable shows the processor time of each workload. Its ratios are inverted, so that more is better for kv, as in
// the tables of operations a second.
func (r *results) costTable() *table {
	var inverse []comparison
	for _, c := range comparisons(r.Systems) {
		inverse = append(inverse, comparison{c.b, c.a})
	}
	t := newTable("processor µs of all servers for an operation, with TLS", r.Systems, inverse)
	for _, name := range workloadNames() {
		t.add(name, "%.0f", func(system string) map[int]float64 {
			return valuesOf(r.Workloads, system, condition{Access: workloadsGroup, Point: name}, serverTime)
		})
	}
	return t
}
