package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"kv/node"
	"kv/node/metrics"
)

// This file serves the metrics and the probes of `kv node`.

// serveMetrics serves the metrics and the probes until the result is closed.
func (n *nodeFlags) serveMetrics() (io.Closer, error) {
	l, err := net.Listen("tcp", n.metricsAddr)
	if err != nil {
		return nil, fmt.Errorf("serve metrics: %w; choose another address with -metrics-addr", err)
	}
	server, log := metrics.NewServer(n.current), n.cfg.Logger
	go func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error("cannot serve metrics any more", "error", err)
		}
	}()
	log.Info("serving metrics", "address", l.Addr().String())
	return server, nil
}

// current returns the node of the process, or why the process lives without one.
func (n *nodeFlags) current() (*node.Node, error) {
	switch member, removal := n.opened.Load(), n.removal.Load(); {
	case removal != nil:
		return nil, *removal
	case member == nil:
		return nil, errors.New("the node is loading its data")
	case n.waitsAfter(member.Err()):
		return nil, member.Err()
	default:
		return member, nil
	}
}
