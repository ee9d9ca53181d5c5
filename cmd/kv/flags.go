package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"time"

	"kv/node"
	"kv/repl/command"
)

// count reads a number that is not negative.
var count = command.Between(0, math.MaxInt32)

// number reads a number that is not negative.
func number(text string) (float64, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= 0 && n <= math.MaxInt64) { // NaN is neither
		return 0, errors.New("not a number")
	}
	return n, nil
}

// port reads the number of a port.
var port = command.UpTo(math.MaxUint16)

// metricsAddress reads an address to listen on. Without a host it is on loopback.
func metricsAddress(text string) (string, error) {
	host, number, err := net.SplitHostPort(text)
	if err != nil {
		return "", errors.New("not an address such as :8180 or 0.0.0.0:8180")
	}
	if _, err := port(number); err != nil {
		return "", err
	}
	return net.JoinHostPort(cmp.Or(host, node.DefaultHost), number), nil
}

// leastHeartbeat is what a busy machine can keep. Multiples of mostHeartbeat, the other timeouts, do not overflow.
const leastHeartbeat, mostHeartbeat = 100 * time.Millisecond, 24 * time.Hour

// heartbeat reads how long a follower waits for its leader.
func heartbeat(text string) (time.Duration, error) {
	d, err := command.Duration(text)
	if err == nil && (d < leastHeartbeat || d > mostHeartbeat) {
		err = fmt.Errorf("less than %s, or more than %.0fh", leastHeartbeat, mostHeartbeat.Hours())
	}
	return d, err
}

// clusterVersion reads a version that a cluster with this node can have.
func clusterVersion(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n < 2 {
		return 0, fmt.Errorf("not a cluster version: the lowest is 2, and that of this release is %d", node.ProtocolVersion)
	}
	return uint32(n), nil
}
