package explore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
)

// The clients of this file only add keys, and each key once. So a linearizable read must return every such key that was
// acknowledged, or returned by another read, before the read began. Virtual times tie, so "before" is the order in
// which the clients take run.mu: a read copies run.acknowledged before it sends its request.

const (
	// requestTime is how long a client waits for an answer.
	requestTime = 2 * time.Second
	// readEvery is the pause between two rounds of reads while nothing is written.
	readEvery = 1300 * time.Millisecond
)

// put writes a new key through a node. If the run has readers, they then look for the key at every node.
func (r *run) put(name string) bool {
	r.mu.Lock()
	r.puts++
	key, era := fmt.Sprint("k", r.puts), r.era
	r.mu.Unlock()
	n, resp := r.node(name), new(kvv1.PutResponse)
	began := time.Now()
	if !r.write(name, key, kvv1.KV_Put_FullMethodName, &kvv1.PutRequest{Key: []byte(key)}, resp) {
		return false
	}
	cluster := resp.GetHeader().GetClusterId()
	if cluster == "" && n != nil { // the write has come before the entry that names the cluster
		cluster, _ = n.Cluster()
	}
	r.checkServes(cluster)
	r.recordWrite(resp.GetHeader(), change{key: key})
	r.mu.Lock()
	r.acknowledge(era, r.speaksForSecond(r.machines[name], began), key)
	r.mu.Unlock()
	r.readEverywhere()
	return true
}

// acknowledge records keys that a client has seen, unless their cluster was given up meanwhile. r.mu is held.
func (r *run) acknowledge(era int, isDoubtful bool, keys ...string) {
	if era != r.era {
		return
	}
	news := except(keys, r.acknowledged...)
	r.acknowledged = append(r.acknowledged, news...)
	if isDoubtful {
		r.doubtful = append(r.doubtful, news...)
	}
}

// writes reports whether a write commits in time.
func (r *run) writes(within time.Duration) bool {
	return r.await(within, func() bool { return r.put(r.leader()) })
}

// load writes through all nodes in turn, until stop is called.
func (r *run) load(every time.Duration) (stop func()) {
	return r.every(every, func(i int) {
		if names := r.names(); len(names) > 0 {
			r.put(names[i%len(names)])
		}
	})
}

// every begins a task at once and then after each pause, until stop is called. It numbers the tasks from 0.
func (r *run) every(pause time.Duration, task func(i int)) (stop func()) {
	ctx, stop := context.WithCancel(r.ctx)
	r.tasks.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			r.tasks.Go(func() { task(i) })
			time.Sleep(pause)
		}
	})
	return stop
}

// greetLeaders writes through each new leader at once, until stop is called. The old leader may not have stepped down
// yet, and that is when a read is most likely to be stale.
func (r *run) greetLeaders() (stop func()) {
	ctx, stop := context.WithCancel(r.ctx)
	last := r.leader()
	r.tasks.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			if leader := r.leader(); leader != "" && leader != last {
				last = leader
				r.tasks.Go(func() { r.put(leader) })
			}
		}
	})
	return stop
}

// startReaders has clients read at every node until the run ends: after each write, and in between.
func (r *run) startReaders() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasReaders = true
	r.tasks.Go(func() {
		for r.ctx.Err() == nil {
			time.Sleep(readEvery)
			r.readEverywhere()
		}
	})
}

// readEverywhere begins a read at every node, if the run has readers.
func (r *run) readEverywhere() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, m := range r.machines {
		if r.hasReaders && m.process != nil && !m.saved {
			r.tasks.Go(func() { r.read(name) })
		}
	}
}

// read makes a linearizable read of all keys at a node, and checks the answer, if there is one.
func (r *run) read(name string) {
	r.mu.Lock()
	expected, era := slices.Clone(r.acknowledged), r.era
	m := r.machines[name]
	asked, began := m.process, time.Now()
	r.lastRead = began
	r.mu.Unlock()
	keys, err := r.list(name, requestTime, kvv1.Consistency_CONSISTENCY_LINEARIZABLE)
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if asked != nil && asked.ctx.Err() == nil {
		m.noteCommitted(keys)
	}
	// A member of a second history is excused until checkHistories looks at it.
	isExcused := m.strayed
	missing := except(except(expected, keys...), r.doubtful...)
	if len(missing) > 0 && era == r.era && !isExcused {
		r.violated(staleRead, "the answer of %s lacks %s", name, missing)
	}
	r.acknowledge(era, isExcused, keys...)
}

// servesRead reports whether a call between nodes is probably made for a client's read.
func (c call) servesRead() bool {
	if c.method != "Confirm" {
		return c.method == "ReadIndex"
	}
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	const longestRoundTrip = 13 * time.Millisecond
	return c.from == c.run.lastLeader && time.Since(c.run.lastRead) < 2*longestRoundTrip
}

// keys returns the keys in a node's own state.
func (r *run) keys(name string) ([]string, error) {
	return r.list(name, attemptTime, kvv1.Consistency_CONSISTENCY_STALE, grpc.WaitForReady(true))
}

// list asks a node for all keys that are never deleted.
func (r *run) list(name string, timeout time.Duration, c kvv1.Consistency, opts ...grpc.CallOption) ([]string, error) {
	conn, err := r.connect(name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	var keys []string
	req := &kvv1.ListRequest{Range: &kvv1.Range{To: []byte(changingPrefix)}, Consistency: c, KeysOnly: true}
	pages, err := kvv1.NewKVClient(conn).List(ctx, req, opts...)
	for err == nil {
		var page *kvv1.ListResponse
		page, err = pages.Recv()
		for _, kv := range page.GetKvs() {
			keys = append(keys, string(kv.GetKey()))
		}
	}
	if errors.Is(err, io.EOF) {
		return keys, nil
	}
	return nil, err
}
