package target

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"time"

	"kv/proto/dial"
)

// defaultTimeout is that of a command without -timeout.
const defaultTimeout = 5 * time.Second

// ProbeTLS offers all servers a handshake at once. It reports whether the first answer is TLS, and returns its unverified
// certificates. config may be nil. timeout is that of a command, and bounds the wait for DNS. patience bounds that for the
// connection, and then that for the handshake.
func ProbeTLS(tcp *dial.TCP, addresses []string, config *tls.Config, timeout, patience time.Duration) ([]*x509.Certificate, bool) {
	chain, speaks := probe(tcp, addresses, config, timeout, patience)
	return chain, speaks == encrypted
}

// protocol is how a server has answered a handshake.
type protocol int

const (
	noAnswer protocol = iota
	plainText
	encrypted
)

// probe is ProbeTLS, but tells a server without TLS from none.
func probe(tcp *dial.TCP, addresses []string, config *tls.Config, timeout, patience time.Duration) ([]*x509.Certificate, protocol) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	answers := offerHandshakes(ctx, tcp, addresses, config, timeout, patience)
	for range addresses {
		a := <-answers
		alert, _ := errors.AsType[*net.OpError](a.err)
		if a.chain != nil || (alert != nil && alert.Op == "remote error") {
			return a.chain, encrypted
		} else if errors.As(a.err, new(tls.RecordHeaderError)) {
			return nil, plainText
		}
	}
	return nil, noAnswer
}

// answer is the result of a handshake.
type answer struct {
	address  string
	chain    []*x509.Certificate // unverified
	isSilent bool                // the server has accepted the connection, but has not answered in time
	err      error
}

// offerHandshakes returns a channel that gets one answer for each address. ProbeTLS describes the arguments.
func offerHandshakes(
	ctx context.Context, tcp *dial.TCP, addresses []string, config *tls.Config, timeout, patience time.Duration,
) <-chan answer {
	handshake := func(address string) answer {
		dialing, stop := context.WithTimeout(ctx, cmp.Or(timeout, defaultTimeout))
		defer stop()
		conn, err := tcp.Dial(dialing, address, patience)
		if err != nil {
			return answer{address: address, err: err}
		}
		defer conn.Close()
		a := answer{address: address}
		probe := cmp.Or(config, new(tls.Config)).Clone()
		host, _, _ := net.SplitHostPort(address)
		probe.ServerName = cmp.Or(probe.ServerName, host)
		probe.InsecureSkipVerify, probe.NextProtos = true, []string{"h2"} // nothing is sent over it
		probe.VerifyConnection = func(s tls.ConnectionState) error {
			a.chain = s.PeerCertificates
			return nil
		}
		_ = conn.SetDeadline(time.Now().Add(patience)) // the handshake has the error of a broken connection
		secure := tls.Client(conn, probe)
		defer secure.Close()
		a.err = secure.HandshakeContext(ctx)
		a.isSilent = errors.Is(a.err, os.ErrDeadlineExceeded)
		return a
	}
	answers := make(chan answer, len(addresses))
	for _, address := range addresses {
		go func() { answers <- handshake(address) }()
	}
	return answers
}
