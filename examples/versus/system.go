package main

import (
	"context"
	"io"
	"time"

	"kv/repl/load"
)

// access is a client and the members that it talks to. Its value is the name of its group.
type access string

const (
	ownClient    access = "stream"
	unaryCalls   access = "unary"
	etcdAtLeader access = "etcd-leader"
	etcdAtAll    access = "etcd-all"
)

// accessTitles name the accesses in tables.
var accessTitles = map[access]string{
	ownClient: "kv's client", unaryCalls: "kv's client, unary calls",
	etcdAtLeader: "etcd's client at the leader", etcdAtAll: "etcd's client at all members",
}

// system is a store to measure. It is for one goroutine at a time.
type system interface {
	name() string
	// start starts its processes with their data below dir and waits until they serve.
	start(ctx context.Context, dir string) error
	// counterpart returns the access to this system with which an access to kv is compared; false if there is none.
	counterpart(via access) (access, bool)
	// connect opens the connections that are best for a number of clients.
	connect(ctx context.Context, clients int, via access) (t []load.Target, closeAll func(), err error)
	// processes returns the processes of the servers.
	processes() []*process
	// stop ends the processes. It may be called at any time.
	stop()
}

// replicated is a system that survives the loss of its leader.
type replicated interface {
	system
	common() *cluster
	// endpoints returns the addresses of etcd's API, in the order of the processes.
	endpoints() []string
	// leader waits for a leader, and returns the index of its process.
	leader(ctx context.Context) (int, error)
	// everywhere connects the system's own client so that it survives the loss of any member.
	everywhere(ctx context.Context) (t []load.Target, closeAll func(), err error)
	// recovered returns nil when all processes are up and have caught up.
	recovered(ctx context.Context) error
}

// closeEnough is the lag, in log entries, up to which a member counts as up to date: under
// load it is never 0.
const closeEnough = 100

// cpu returns the processor time that the processes have used so far; false if it is not
// known.
func cpu(all []*process) (sum time.Duration, ok bool) {
	for _, p := range all {
		d, ok := cpuOf(p.pid())
		if !ok {
			return 0, false
		}
		sum += d
	}
	return sum, true
}

// closers returns a function that closes all.
func closers[C io.Closer](all []C) func() {
	return func() {
		for _, c := range all {
			c.Close()
		}
	}
}
