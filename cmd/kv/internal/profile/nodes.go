package profile

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"kv/internal/safefile"
)

// This file tells the user's own nodes on loopback from other users' servers. While such a node listens, it locks a
// file in the user's configuration directory. The system ends the lock with the process.

// nodeFile returns the file for an address.
func nodeFile(address string) (string, error) {
	host, port, _ := net.SplitHostPort(address) // a bad address names no node's file
	if strings.EqualFold(strings.TrimSuffix(host, "."), "localhost") || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	dir, err := configDir()
	return filepath.Join(dir, "nodes", strings.ReplaceAll(host, ":", "_")+"-"+port), err
}

// IsOwnNode reports whether a listener from MarkOwnNode has an address.
func IsOwnNode(address string) bool {
	file, err := nodeFile(address)
	if err != nil {
		return false
	}
	lock := flock.New(file, flock.SetFlag(os.O_RDONLY))
	defer lock.Close()
	isFree, err := lock.TryRLock()
	return err == nil && !isFree
}

// MarkOwnNode returns a listener for whose address IsOwnNode holds until it is closed. Without a configuration
// directory that the user owns and can write, as under sudo or in a service, it returns l.
func MarkOwnNode(l net.Listener) net.Listener {
	file, err := nodeFile(l.Addr().String())
	if err != nil || !isOwnPath(file) || os.MkdirAll(filepath.Dir(file), 0o700) != nil {
		return l
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second) // IsOwnNode holds the lock for a moment
	defer cancel()
	lock := flock.New(file)
	if locked, _ := lock.TryLockContext(ctx, time.Millisecond); !locked {
		return l
	}
	return &markedListener{Listener: l, lock: lock}
}

// isOwnPath reports whether the user owns the nearest directory above a path that exists.
func isOwnPath(path string) bool {
	dir := filepath.Dir(path)
	if info, err := os.Stat(dir); err == nil {
		return safefile.IsOwn(info)
	}
	return dir != path && isOwnPath(dir)
}

type markedListener struct {
	net.Listener
	lock *flock.Flock
}

// Close ends the mark before another program can take the port.
func (m *markedListener) Close() error {
	if m.lock.Locked() {
		_ = m.lock.Close()
		_ = os.Remove(m.lock.Path()) // a file without a lock says nothing
	}
	return m.Listener.Close()
}
