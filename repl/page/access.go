package page

import (
	"crypto/subtle"
	"net"
	"net/http"
	"net/url"
	"strings"

	"kv/internal/dial"
)

// policy lets the page load its own files only, and lets no other page put it in a frame.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// protect refuses what another web site can make a browser send, and limits what the page may do.
//
// Another site can point a name of its own at 127.0.0.1, so Host must be a name of loopback. Its port is free, because
// a tunnel may have another one. A site at another port of loopback is a different origin, so Origin must match Host.
func protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		switch origin := r.Header.Get("Origin"); {
		case !isLoopback((&url.URL{Host: r.Host}).Hostname()):
			http.Error(w, "This page answers only at localhost and 127.0.0.1. To open it from another machine, "+
				"forward its port with ssh -L.", http.StatusForbidden)
		case origin != "" && origin != "http://"+r.Host:
			http.Error(w, "This page takes no requests from other web sites.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// listen listens at a free port of 127.0.0.1, and at the same port of ::1 if the machine has that address. A browser
// tries ::1 first for localhost, so another user who listened there could serve a page that reads the token.
func listen() ([]net.Listener, error) {
	for attempt := 1; ; attempt++ {
		v4, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		v6, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv6loopback, Port: v4.Addr().(*net.TCPAddr).Port})
		if err == nil {
			return []net.Listener{v4, v6}, nil
		}
		if !dial.IsInUse(err) {
			return []net.Listener{v4}, nil
		}
		v4.Close()
		if attempt == 10 {
			return nil, err
		}
	}
}

// isLoopback reports whether a host is this machine, whatever DNS says.
func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// authorized lets only requests with the token pass.
func (s *server) authorized(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
		if subtle.ConstantTimeCompare([]byte(token), []byte(s.token)) != 1 {
			http.Error(w, "open the link that the shell has printed", http.StatusUnauthorized)
			return
		}
		next(w, r)
	})
}
