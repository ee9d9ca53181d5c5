package members

import (
	"crypto/tls"

	"kv/internal/dial"
	"kv/node/auth"
	"kv/node/portcheck"
)

// Dialer reaches the client ports of other nodes.
type Dialer struct {
	TCP   *dial.TCP
	Guard *auth.Guard // nil in an open cluster
}

// dial connects as a member of this cluster.
func (d Dialer) dial(address string) (*portcheck.Conn, error) {
	var security *tls.Config
	if d.Guard != nil {
		security = d.Guard.DialTLS("")
	}
	return portcheck.Dial(d.TCP, address, security)
}
