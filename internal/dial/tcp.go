package dial

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// Network is what kv uses of the operating system's network. Tests replace it.
type Network interface {
	// Listen listens on HOST:PORT.
	Listen(address string) (net.Listener, error)
	// LookupHost returns the IP addresses of a name, the preferred one first.
	LookupHost(ctx context.Context, name string) ([]string, error)
	// Dial connects to IP:PORT.
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// system is the operating system's Network.
type system struct{}

func (system) Listen(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil || runtime.GOOS != "windows" {
		return l, err
	}
	return steadyListener{l.(*net.TCPListener)}, nil
}

func (system) LookupHost(ctx context.Context, name string) ([]string, error) {
	return net.DefaultResolver.LookupHost(ctx, name)
}

func (system) Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

const (
	// lookupTimeout leaves time for three name servers that do not answer, with the defaults of resolv.conf.
	lookupTimeout = time.Minute
	// lookupGrace is how long a lookup may take before the addresses of the last one are used.
	lookupGrace = 100 * time.Millisecond
	// attemptDelay is how long an address of a name is tried alone, before the next is tried, too (RFC 8305, section 5).
	attemptDelay = 250 * time.Millisecond
)

// TCP opens ports and connections. It looks up the name for each connection, because the host may have moved. While DNS
// is slow or down, it uses the last answer. The zero value is ready for use, and it is safe for concurrent use.
type TCP struct {
	// Network is nil for that of the operating system.
	Network Network

	mu      sync.Mutex
	known   map[string][]string // guarded by mu; the last answer for each name
	lookups map[string]*lookup  // guarded by mu; those under way
}

// lookup is a query for a name. It outlasts its callers, so that a later one benefits from a slow answer.
type lookup struct {
	began time.Time
	done  chan struct{}
	err   error // set before done is closed
}

func (t *TCP) network() Network { return cmp.Or[Network](t.Network, system{}) }

// Listen listens on HOST:PORT.
func (t *TCP) Listen(address string) (net.Listener, error) { return t.network().Listen(address) }

// LookupHost returns the IP addresses that a name has now. Unlike Dial, it never uses an earlier answer.
func (t *TCP) LookupHost(ctx context.Context, name string) ([]string, error) {
	return t.network().LookupHost(ctx, name)
}

// Dial connects to HOST:PORT. The timeout, unless it is 0, bounds the wait for each IP address. Only ctx bounds the
// wait for DNS.
func (t *TCP) Dial(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	return t.dial(ctx, address, timeout, func() {})
}

// dial is Dial, and calls resolved between the lookup and the connection.
func (t *TCP) dial(ctx context.Context, address string, timeout time.Duration, resolved func()) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := t.resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	resolved()
	strategy := dialAny
	if isLocalhost(host) {
		strategy = dialLoopback
	}
	return strategy(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		return t.network().Dial(ctx, net.JoinHostPort(ip, port))
	})
}

// resolve returns the IP addresses of a host, at least one.
func (t *TCP) resolve(ctx context.Context, host string) ([]string, error) {
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return []string{host}, nil
	}
	l := t.lookUp(host)
	var late <-chan time.Time
	if t.lastAnswer(host) != nil {
		late = time.After(lookupGrace - time.Since(l.began))
	}
	select {
	case <-l.done:
	case <-late:
	case <-ctx.Done():
		return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: "no answer from DNS", Name: host, IsTimeout: true}
	}
	if ips := t.lastAnswer(host); ips != nil {
		return ips, nil
	}
	return nil, l.err
}

func (t *TCP) lastAnswer(name string) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.known[name]
}

// lookUp returns the lookup of a name that is under way, or starts one.
func (t *TCP) lookUp(name string) *lookup {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.lookups[name]; l != nil {
		return l
	}
	if t.lookups == nil {
		t.known, t.lookups = make(map[string][]string), make(map[string]*lookup)
	}
	l := &lookup{began: time.Now(), done: make(chan struct{})}
	t.lookups[name] = l
	go func() {
		defer close(l.done)
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		ips, err := t.network().LookupHost(ctx, name)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.lookups, name)
		if l.err = err; err == nil {
			t.known[name] = ips
		}
	}()
	return l
}

func isLocalhost(host string) bool {
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}

// dialLoopback is dialAny for localhost. A node listens on 127.0.0.1 by default, and another program may have the same
// port on ::1. So IPv6 is tried only after IPv4 has failed, and not if IPv4 is merely slow.
func dialLoopback(
	ctx context.Context, ips []string, dial func(context.Context, string) (net.Conn, error),
) (net.Conn, error) {
	isIPv6 := func(ip string) bool { return strings.Contains(ip, ":") }
	v4 := slices.DeleteFunc(slices.Clone(ips), isIPv6)
	v6 := slices.DeleteFunc(slices.Clone(ips), func(ip string) bool { return !isIPv6(ip) })
	if len(v4) == 0 || len(v6) == 0 {
		return dialAny(ctx, ips, dial)
	}
	conn, err := dialAny(ctx, v4, dial)
	if err == nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return conn, err
	}
	if conn, err := dialAny(ctx, v6, dial); err == nil {
		return conn, nil
	}
	return nil, err
}

// dialAny returns the first connection that is made to one of the addresses, or the error of the first address.
func dialAny(ctx context.Context, ips []string, dial func(context.Context, string) (net.Conn, error)) (net.Conn, error) {
	if len(ips) == 1 {
		return dial(ctx, ips[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		attempts sync.WaitGroup
		winner   = make(chan net.Conn, 1)
		errs     = make([]error, len(ips))
	)
	for i := 0; i < len(ips) && len(winner) == 0; i++ {
		ended := make(chan struct{})
		attempts.Go(func() {
			defer close(ended)
			var conn net.Conn
			if conn, errs[i] = dial(ctx, ips[i]); errs[i] != nil {
				return
			}
			select {
			case winner <- conn:
				cancel()
			default:
				_ = conn.Close()
			}
		})
		select {
		case <-ended:
		case <-time.After(attemptDelay):
		}
	}
	attempts.Wait()
	if len(winner) == 0 {
		return nil, errs[0]
	}
	return <-winner, nil
}
