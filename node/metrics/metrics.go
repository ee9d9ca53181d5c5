// Package metrics serves what operators monitor of a node over HTTP: metrics for Prometheus, and probes. It shows no
// keys or values.
package metrics

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"kv/node"
)

const (
	// probeTimeout is how long a node may take to show that it is ready. Kubernetes waits for 1 s by default.
	probeTimeout = 900 * time.Millisecond
	// maxScrapes bounds the scrapes at the same time.
	maxScrapes = 4
)

// NewServer returns a server that does not listen yet. It has
//   - /metrics, in Prometheus' format;
//   - /livez, which fails if the node has stopped, or if its disk fails or hangs;
//   - /readyz, which fails if the node cannot serve linearizable reads.
//
// A probe that fails has the status 503 and one line that says why.
//
// current returns the node, or why there is none, as while the process loads the data. The process is then live but not
// ready, and has only Go's own metrics.
func NewServer(current func() (*node.Node, error)) *http.Server {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{current}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	mux.Handle("GET /livez", probe(func(context.Context) error {
		if n, err := current(); err == nil {
			return n.Live()
		}
		return nil
	}))
	mux.Handle("GET /readyz", probe(func(ctx context.Context) error {
		n, err := current()
		if err != nil {
			return err
		}
		return n.Ready(ctx)
	}))
	return &http.Server{
		Handler:        mux,
		ReadTimeout:    5 * time.Second,
		WriteTimeout:   10 * time.Second,
		IdleTimeout:    2 * time.Minute,
		MaxHeaderBytes: 16 << 10,
	}
}

func probe(check func(context.Context) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), probeTimeout)
		defer cancel()
		if err := check(ctx); err != nil {
			http.Error(w, strings.ReplaceAll(err.Error(), "\n", "; "), http.StatusServiceUnavailable)
			return
		}
		io.WriteString(w, "ok\n")
	}
}
