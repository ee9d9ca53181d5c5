package dial

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"slices"

	"kv/internal/words"
	"kv/proto/kverr"
)

// Refusal is why a secured node ends a connection before the TLS handshake. An open node would say the same in the
// error of a call, but a secured one takes no call from such a client.
//
// A Refusal follows a TLS alert, which is all that other programs and older releases notice. Nothing proves who has
// sent it, so it has no text of its own, and it only explains a connection that fails anyway.
type Refusal struct {
	// NoCluster: the node does not belong to a cluster yet.
	NoCluster bool
	// ClientPort is set by a Raft port, to the port that clients must use.
	ClientPort uint16
}

// refusalPrefix is the fatal alert unexpected_message (RFC 8446, 6), by which a client recognizes TLS, and a mark. One
// byte for NoCluster and two for ClientPort follow.
const refusalPrefix = "\x15\x03\x03\x00\x02\x02\x0akv"

// Bytes returns what the node sends, in one write.
func (r Refusal) Bytes() []byte {
	b := append([]byte(refusalPrefix), 0)
	if r.NoCluster {
		b[len(b)-1] = 1
	}
	return binary.BigEndian.AppendUint16(b, r.ClientPort)
}

// parseRefusal returns the Refusal that a server's first bytes begin with, or nil.
func parseRefusal(b []byte) *Refusal {
	rest, ok := bytes.CutPrefix(b, []byte(refusalPrefix))
	if !ok || len(rest) < 3 {
		return nil
	}
	return &Refusal{NoCluster: rest[0] == 1, ClientPort: binary.BigEndian.Uint16(rest[1:])}
}

// problem returns the error for a client of an address, or nil if the Refusal is nil or says nothing.
func (r *Refusal) problem(address string, overTLS bool) *kverr.Error {
	switch {
	case r == nil:
		return nil
	case r.ClientPort != 0:
		return kverr.ErrNotKV.Withf("this is the Raft port; clients use %d", r.ClientPort)
	case !r.NoCluster && overTLS:
		return nil
	case !r.NoCluster: // the client may have been given a password, as for etcd
		return kverr.ErrUnauthenticated.Withf("the server requires TLS and credentials, and kv has no passwords")
	case overTLS: // a node with -peers has a certificate from the start, and explains itself
		return kverr.ErrWaiting.WithAdvice("Use the address of a member. This node's log says why it has not joined.")
	default:
		e := kverr.ErrUnauthenticated.Withf("the server requires TLS and credentials, and has no cluster yet")
		return e.WithAdvice("If there is no cluster yet, run `kv init " + words.ShellWord(address) +
			" -secret FILE`, which also logs you in. To restore a full backup, add -from BACKUP to that command. " +
			"If there is a cluster, use the address of a member.")
	}
}

// clientProtocol among the protocols that a client offers (ALPN) says that it wants a client port. It is never
// negotiated.
const clientProtocol = "kv-client"

// ForClientPort returns a configuration with which a Raft port tells the client of its mistake. It is nil for nil.
func ForClientPort(cfg *tls.Config) *tls.Config {
	if cfg == nil {
		return nil
	}
	cfg = cfg.Clone()
	cfg.NextProtos = append(slices.Clip(cfg.NextProtos), clientProtocol)
	return cfg
}

// WantsClientPort reports whether a client has used ForClientPort.
func WantsClientPort(hello *tls.ClientHelloInfo) bool {
	return slices.Contains(hello.SupportedProtos, clientProtocol)
}
