package transport

import (
	"crypto/tls"

	"kv/internal/words"
)

// This file lets a member of a secured cluster say whom it calls, in the first message of TLS.
//
// A node that has lost its data has another key, so its former cluster ends each handshake with it before any call.
// That message is all that the node gets to see. Anyone can send it, so it must never stop a cluster that has data.

// prefix begins an entry among the protocols that a client offers (ALPN). It is never negotiated.
const prefix = "kv-for/"

var entry = words.Regexp(`^` + prefix + `([\w.-]{1,64})/([\w.@-]{1,128})$`)

// AddressHello makes the handshakes of a client name its cluster, and the server ID that it expects.
func AddressHello(cfg *tls.Config, cluster, serverID string) {
	if text := prefix + cluster + "/" + serverID; entry.MatchString(text) {
		cfg.NextProtos = append(cfg.NextProtos, text)
	}
}

// HelloAddressee returns what the client has given to Address, or "" twice.
func HelloAddressee(hello *tls.ClientHelloInfo) (cluster, serverID string) {
	for _, text := range hello.SupportedProtos {
		if parts := entry.FindStringSubmatch(text); parts != nil {
			return parts[1], parts[2]
		}
	}
	return "", ""
}
