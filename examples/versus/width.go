package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// widthGroup measures allRows at two sizes.
const widthGroup = "width"

// cost is what one run of a row has used.
type cost struct {
	program, servers time.Duration // processor time
	peakBytes        int64         // of the program
}

// job is a row on a system, at its usual size or at the large one.
type job struct {
	row, system string
	large       bool
}

// measureWidth measures the rows. A row that fails is noted, and does not end the others.
func measureWidth(ctx context.Context, cfg *config, p *plan, dir string, r *results) error {
	for _, secured := range []bool{false, true} {
		s := &setup{secured: secured}
		rows := slices.DeleteFunc(slices.Clone(p.rows), func(w row) bool { return w.secured != secured })
		if len(rows) == 0 {
			continue
		}
		err := s.run(ctx, cfg, p.systems, dir, func() error {
			var desks []*desk
			for _, sys := range s.systems {
				desks = append(desks, &desk{system: sys, cfg: cfg, dir: filepath.Join(dir, "desk-"+sys.name)})
			}
			for _, large := range []bool{false, true} { // in this order, most rows find the keys that they need
				for _, w := range rows {
					err := measureRow(ctx, cfg, desks, w, large, r)
					if ctx.Err() != nil {
						return ctx.Err()
					}
					if err != nil {
						r.Failures = append(r.Failures, fmt.Errorf("%s: %w", w.kv, err))
					}
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sizeOf returns $N.
func sizeOf(cfg *config, w row, large bool) int {
	n := max(int(float64(cmp.Or(w.size, usualSize))*cfg.scale), 1)
	if large {
		n *= cmp.Or(w.growth, usualGrowth)
	}
	return n
}

// measureRow runs a row on the systems, in turn. A short row is repeated for -duration.
func measureRow(ctx context.Context, cfg *config, desks []*desk, w row, large bool, r *results) error {
	n := sizeOf(cfg, w, large)
	for _, d := range desks {
		if w.given == "" && d.keys != n {
			if err := d.prepare(ctx, keys, n); err != nil {
				return fmt.Errorf("put %d keys into %s: %w", n, d.name, err)
			}
			d.keys = n
		}
	}
	began := time.Now()
	for pair := 0; pair == 0 || time.Since(began) < cfg.duration; pair++ {
		for _, d := range inTurn(desks, pair) {
			line := w.kv
			if d.isEtcd() {
				line = w.etcd
			}
			if line == "" {
				continue
			}
			c, err := d.measure(ctx, w.given, line, n)
			if err != nil {
				return fmt.Errorf("on %s with N=%d: %w", d.name, n, err)
			}
			j := job{w.kv, d.name, large}
			r.Costs[j] = append(r.Costs[j], c)
		}
	}
	say("%-70s N=%d", w.kv, n)
	return nil
}

// desk runs the lines of rows on a system.
type desk struct {
	*system
	cfg      *config
	dir      string
	revision int64 // of the empty store
	keys     int   // that the store has for rows without given; 0 if another row has run since
}

// measure runs a line, after given unless that is "".
func (d *desk) measure(ctx context.Context, given, line string, n int) (cost, error) {
	if given != "" {
		if err := d.prepare(ctx, given, n); err != nil {
			return cost{}, fmt.Errorf("prepare: %w", err)
		}
	}
	return d.run(ctx, line, n)
}

// prepare empties the store, runs a line, and waits until the servers have done what it has left to do.
func (d *desk) prepare(ctx context.Context, line string, n int) error {
	d.keys = 0
	if err := cmp.Or(d.empty(ctx), d.writeKeys(n)); err != nil {
		return err
	}
	if _, err := d.run(ctx, line, n); err != nil {
		return err
	}
	const pause, idle = 100 * time.Millisecond, 10 * time.Millisecond
	return await(ctx, d.members, func(context.Context) error {
		before := d.cpu()
		time.Sleep(pause)
		if used := d.cpu() - before; used > idle {
			return fmt.Errorf("the servers have used %s in %s", used, pause)
		}
		return nil
	})
}

// empty deletes all leases, all keys, and their history.
func (d *desk) empty(ctx context.Context) error {
	conn, err := d.dial(d.addresses...)
	if err != nil {
		return err
	}
	defer conn.Close()
	revoked := await(ctx, d.members, func(context.Context) error { // a member may list a lease that has ended
		all, err := conn.Leases(ctx)
		if err != nil {
			return err
		}
		return inParallel(int64(len(all.Leases)), preloaders, func(number int64) error {
			_, err := conn.Revoke(ctx, all.Leases[number-1].ID)
			return err
		})
	})
	_, cleared := conn.Delete(ctx, "", clientv3.WithPrefix())
	_, put := conn.Put(ctx, "a", "") // for a new revision to compact at; kv compacts a large deletion by itself
	deleted, err := conn.Delete(ctx, "a")
	if err := cmp.Or(revoked, cleared, put, err); err != nil {
		return err
	}
	d.revision = deleted.Header.Revision
	_, err = conn.Compact(ctx, d.revision, clientv3.WithCompactPhysical())
	return err
}

func keyOf(format string, number int64) string { return "k/" + fmt.Sprintf(format, number) }

func randomValue(bytes int) string { return strings.Repeat(rand.Text(), bytes/26+1)[:bytes] }

// writeKeys writes keys.csv.
func (d *desk) writeKeys(n int) error {
	file := []byte("key,value\n")
	for i := range int64(n) {
		file = fmt.Appendf(file, "%s,%s\n", keyOf(d.cfg.keyFormat, i+1), randomValue(d.cfg.valueBytes))
	}
	return cmp.Or(os.MkdirAll(d.dir, 0o700), os.WriteFile(filepath.Join(d.dir, "keys.csv"), file, 0o600))
}

// run runs a line with the variables that prelude describes. None of the user's settings for kv or etcdctl apply.
func (d *desk) run(ctx context.Context, line string, n int) (cost, error) {
	leader, err := d.leader(ctx)
	if err != nil {
		return cost{}, err
	}
	self, err := os.Executable()
	if err != nil {
		return cost{}, err
	}
	program, address := d.cfg.kvBinary, d.addresses[leader]
	if !d.isEtcd() {
		program = d.program
	}
	env := []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + d.dir, "KV=" + program, "ETCDCTL=" + d.cfg.etcdctl, "VERSUS=" + self,
		"KV_ADDR=" + address, "ETCDCTL_ENDPOINTS=" + address, fmt.Sprint("N=", n), fmt.Sprint("REV=", d.revision),
		"KEY_FORMAT=" + d.cfg.keyFormat, "KEY=" + keyOf(d.cfg.keyFormat, 1), "VALUE=" + randomValue(d.cfg.valueBytes),
	}
	if d.ca != nil {
		ca, cert, key := d.ca.files(appUser)
		env = append(env, "ETCDCTL_CACERT="+ca, "ETCDCTL_CERT="+cert, "ETCDCTL_KEY="+key)
	}
	before := d.cpu()
	used, err := runLine(ctx, d.dir, env, line)
	used.servers = d.cpu() - before
	return used, err
}
