package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/internal/moment"
	"kv/node/nodetest/testsched"
)

var neighborTime = flag.Duration("neighbor-time", 6*time.Second, "how long the neighbor of a quiet folder is busy")

// Three secured nodes take 1,000 writes a second in prod/metrics/. Meanwhile prod/config/ is deleted, members are
// killed, and one is replaced. Then each member puts prod/config/ back. `make busy-neighbor` runs this for ten minutes.
func TestQuietFolderOutlastsItsNeighbor(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	const configs, rounds = 100, 6
	isFullSize := *neighborTime >= 5*time.Minute
	var flags []string
	if !isFullSize {
		flags = []string{"-history-revisions=100", "-history-bytes=1MiB"}
	}
	admin := newAccount(t)
	all := []*member{admin.bootstrap(t, flags...), newMember(t, "n2"), newMember(t, "n3")}
	addresses := []string{all[0].address(), all[1].address(), all[2].address()}
	file := filepath.Join(t.TempDir(), "operator.pem")
	admin.kv(t, "user add operator -admin -out", file, patiently).expect(t, 0)
	operator := admin.with("KV_CREDENTIALS=" + file)
	run := func(line string, through ...string) result {
		t.Helper()
		r := operator.kv(t, line, "-addr", strings.Join(through, ","), patiently)
		r.expect(t, 0)
		return r
	}
	c, err := client.Dial(addresses, client.WithCredentials(file), client.WithTimeout(mostWait))
	must(t, err)
	defer c.Close()
	join := func(m *member) {
		token := strings.TrimSpace(run("token", addresses...).out)
		m.start(t, append(m.environment(), "KV_TOKEN="+token), "-join", all[0].address())
		m.ready(t)
	}
	join(all[1])
	join(all[2])
	waitVoters(t, c, 3)

	for i := range configs {
		put(t, c, fmt.Sprint("prod/config/", i), fmt.Sprint("good ", i))
	}
	good, began := run("list prod/config/", addresses...).out, time.Now()
	stop := writeMetrics(t, c)
	var accident client.DeleteResult
	for round := range rounds {
		time.Sleep(time.Until(began.Add(*neighborTime * time.Duration(round+1) / (rounds + 1))))
		if round == 0 {
			accident, err = c.DeleteRange(t.Context(), client.Prefix("prod/config/"))
			must(t, err)
		}
		m := all[round%len(all)]
		m.kill(t)
		if round == 4 {
			run("remove -y "+m.name, addresses...)
			m.dir = t.TempDir()
			join(m)
		} else {
			m.start(t, nil)
		}
		waitVoters(t, c, 3)
	}
	time.Sleep(time.Until(began.Add(*neighborTime)))
	waitFor(t, "the history to lose the accident", func() (bool, any) {
		s, err := c.Status(t.Context(), "")
		return s.OldestRevision > accident.Revision, err
	})
	t.Logf("%d writes in %s", stop(), time.Since(began).Round(time.Second))
	t.Log(run("status -o table", addresses...).out)

	when := moment.Format(began)
	if isFullSize {
		when = neighborTime.String()
	}
	for _, m := range all {
		run("delete prod/config/ -prefix -y", m.address())
		run("revert prod/config/ -prefix -y "+when, m.address())
		if got := run("list prod/config/", m.address()).out; got != good {
			t.Errorf("after a revert through %s, the folder is:\n%s", m.name, got)
		}
	}
	t.Log(run("diff", addresses...).out)
}

// writeMetrics puts 1,000 keys a second until stop is called, which returns the number of confirmed puts.
func writeMetrics(t *testing.T, c *client.Client) (stop func() int64) {
	const writers = 50
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	var confirmed atomic.Int64
	for range writers {
		all.Go(func() {
			for due := time.Now(); ctx.Err() == nil; due = due.Add(writers * time.Millisecond) {
				time.Sleep(time.Until(due))
				if _, err := c.Put(ctx, fmt.Sprint("prod/metrics/", rand.IntN(10_000)), make([]byte, 100)); err == nil {
					confirmed.Add(1)
				}
			}
		})
	}
	return func() int64 {
		cancel()
		all.Wait()
		return confirmed.Load()
	}
}
