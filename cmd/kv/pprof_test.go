package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestPprofAddress(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		":6060": "127.0.0.1:6060", "localhost:6060": "127.0.0.1:6060", "127.0.0.2:6060": "127.0.0.2:6060", "[::1]:6060": "[::1]:6060",
		"0.0.0.0:6060": "", "[::]:6060": "", "192.0.2.1:6060": "", "db1.example:6060": "", "6060": "", ":x": "", "": "",
	} {
		if got, err := pprofAddress(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q is %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestPprofHandler(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]int{
		"http://127.0.0.1:6060/":                       http.StatusFound,
		"http://localhost/debug/pprof/":                http.StatusOK,
		"http://[::1]:6060/debug/pprof/heap":           http.StatusOK,
		"http://localhost:6060/debug/pprof/cmdline":    http.StatusNotFound,
		"http://other.example:6060/debug/pprof/allocs": http.StatusForbidden,
	} {
		w := httptest.NewRecorder()
		if pprofHandler().ServeHTTP(w, httptest.NewRequest("GET", url, nil)); w.Code != want {
			t.Errorf("%s: status %d, want %d", url, w.Code, want)
		}
	}
}
