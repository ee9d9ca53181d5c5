package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"time"

	"kv/cmd/kv/internal/target"
)

// pprofAddress reads the address for profiles. They need no credentials, so it must be on loopback.
func pprofAddress(text string) (string, error) {
	host, number, err := net.SplitHostPort(text)
	if err != nil {
		return "", errors.New("not an address such as :6060 or 127.0.0.1:6060")
	}
	if _, err := port(number); err != nil {
		return "", err
	}
	if host == "localhost" { // a resolver might return any address for it
		host = ""
	}
	address := net.JoinHostPort(cmp.Or(host, "127.0.0.1"), number)
	if !target.IsLoopback(address) {
		return "", fmt.Errorf("not on loopback, and profiles need no credentials; give :%s, and reach it through ssh", number)
	}
	return address, nil
}

// servePprof serves Go's profiles at an address until stop is called.
func servePprof(address string, log *slog.Logger) (stop func() error, err error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve profiles: %w; choose another address with -pprof-addr", err)
	}
	server := &http.Server{Handler: pprofHandler(), ReadHeaderTimeout: 5 * time.Second}
	go func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error("cannot serve profiles any more", "error", err)
		}
	}()
	log.Info("serving profiles", "url", "http://"+l.Addr().String()+"/debug/pprof/")
	return server.Close, nil
}

// pprofHandler leaves out the command line, which may hold a token. It refuses requests for other hosts: a web page
// could let its own name resolve to loopback, and read the answers.
func pprofHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", http.RedirectHandler("/debug/pprof/", http.StatusFound))
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := strings.ToLower(r.Host); !target.IsLoopback(host) && !target.IsLoopback(host+":80") {
			http.Error(w, "profiles are served to localhost only", http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	})
}
