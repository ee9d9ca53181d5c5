// Package client is the Go API of a kv cluster.
//
// A Client finds the leader, follows it, and retries a call as long as that is safe. A write ends
// in one of three ways: it succeeds, it had no effect, or its outcome is unknown; see
// OutcomeOf. The cluster executes each write once, however often the client has to send it. So the
// outcome is unknown only if the call's time is over before a member can say what became of the
// write.
//
// Package mirror keeps a local copy of keys. Package concurrency has updates, registrations, locks and elections.
// Package backup has files of keys.
package client

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kv/client/internal/route"
	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/textfile"
	"kv/proto/kverr"
)

// Client talks to one cluster. Its methods are safe for concurrent use. A call ends when its
// context does or, if that has no deadline, after the timeout of WithTimeout. The errors of the
// cluster are those of this package, for errors.Is.
type Client struct {
	cfg         config
	router      *route.Router
	versions    sync.Map         // by address, the state version that Changed has last seen; 0 for no answer
	credentials *credentialsFile // nil for none
	watches     atomic.Int64     // that are open
}

func init() { route.OfClient = func(c any) *route.Router { return c.(*Client).router } }

// Dial returns a client of the cluster to which the members at addresses belong. Each address is
// the HOST:PORT of a client port, also written as a URL, a port or a host alone, or a list of them with commas.
// One is enough; with more, the client also starts when some members are down.
// If the addresses turn out to belong to different clusters, all calls fail with
// ErrClusterMismatch.
//
// Dial does not connect yet. It returns ErrInvalid for a malformed address, option or credentials file.
func Dial(addresses []string, opts ...Option) (*Client, error) {
	defaults := config{Timeout: route.DefaultTimeout, Logger: slog.New(slog.DiscardHandler)}
	cfg, err := defaults.with(opts)
	if err != nil {
		return nil, err
	}
	if len(addresses) == 0 {
		return nil, ErrInvalid.Withf("no address given: expected HOST:PORT of a member's client port")
	}
	for a := range strings.SplitSeq(strings.Join(addresses, ","), ",") {
		a = strings.TrimSpace(a)
		if strings.HasPrefix(a, "https://") && cfg.TLS == nil && cfg.credentialsFile == "" {
			return nil, ErrInvalid.Withf("the address %q asks for TLS, but the client has no credentials", a)
		}
		a = dial.Address(a)
		if err := route.CheckAddress(a); err != nil {
			return nil, err
		}
		cfg.Addresses = append(cfg.Addresses, a)
	}
	credentials, err := cfg.openCredentials()
	if err != nil {
		return nil, err
	}
	return newClient(cfg, route.New(cfg.Config), credentials), nil
}

// openCredentials reads the file of WithCredentials, and makes the connections use it. Without a file it returns nil.
func (c *config) openCredentials() (*credentialsFile, error) {
	if c.credentialsFile == "" {
		return nil, nil
	}
	file := &credentialsFile{path: c.credentialsFile, dialed: c.Addresses, pipe: textfile.PipeAt(c.credentialsFile)}
	if _, err := file.read(); err != nil {
		return nil, ErrInvalid.Withf("read credentials: %v", err)
	}
	file.opened = time.Now()
	c.TLS, c.Learned = pki.ClientTLS(file.get, file.verifyServer), file.learn
	return file, nil
}

func newClient(cfg config, router *route.Router, credentials *credentialsFile) *Client {
	c := &Client{cfg: cfg, router: router, credentials: credentials}
	if credentials != nil {
		router.FollowKey(credentials.readKey)
		if credentials.pipe != nil {
			router.AwaitKeyAfterRefusal(credentials.pipe.Reread)
		}
		router.Go(c.keepRenewing)
	}
	return c
}

// Clone returns another client of the same cluster, with connections of its own. It has the options of c, followed by
// opts. WithCredentials and WithTLS replace the identity of c.
//
// If an option is invalid, such as a credentials file that cannot be read, all calls of the clone and of its own clones
// fail with ErrInvalid.
func (c *Client) Clone(opts ...Option) *Client {
	cfg, err := c.cfg.with(opts)
	credentials := c.credentials
	if err == nil && cfg.namesIdentity {
		credentials, err = cfg.openCredentials()
	}
	if err != nil {
		cfg.Invalid, credentials = kverr.From(err), nil
	}
	return newClient(cfg, c.router.Clone(cfg.Config), credentials)
}

// Close ends all calls and sessions; the outcome of a write in progress is unknown. It revokes nothing: leases end by
// their time to live. A second Close does nothing. It returns nil.
//
// If the client has just asked for the members and saves their addresses (see WithCredentials), Close first waits for
// that answer, for a second at most.
func (c *Client) Close() error {
	if c.credentials != nil && pki.IsRenewable(c.Credentials().Leaf()) { // no other file is ever written
		c.router.AwaitMembers()
	}
	c.router.Close()
	return nil
}

// Reconnect makes the client forget its cluster, and use the one that is at the addresses of Dial now. Without it, a
// client refuses a cluster that has replaced its own. Calls in progress are not sent to the new cluster, and clones
// stay with the old one. Revisions and leases of the old cluster mean nothing in the new one, so close watches,
// mirrors, sessions and registrations first. Reconnect checks nothing; to survive a restore, see WithReconnect.
func (c *Client) Reconnect() { c.router.Forget() }

// Addresses returns the client addresses of all known members, in the order in which a call tries
// them. The caller owns the slice.
func (c *Client) Addresses() []string { return c.router.Names() }

// Resolve waits until DNS has answered for all known members, for the client's timeout at most. Calls with a short
// deadline then do not spend it on a lookup. No other call needs it.
func (c *Client) Resolve(ctx context.Context) { c.router.Resolve(ctx) }

// String names the client by its addresses, for logs.
func (c *Client) String() string {
	return fmt.Sprintf("kv client of %s", strings.Join(c.Addresses(), ", "))
}
