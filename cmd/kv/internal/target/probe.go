package target

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"iter"
	"net"
	"os"
	"time"

	"kv/internal/dial"
	"kv/internal/wait"
)

// defaultTimeout is that of a command without -timeout.
const defaultTimeout = 5 * time.Second

// ProbeTLS offers all servers a handshake at once. It reports whether the first answer is TLS. config may be nil.
// timeout is that of a command, and bounds the wait for DNS. patience bounds that for the connection, and then that for
// the handshake.
func ProbeTLS(tcp *dial.TCP, addresses []string, config *tls.Config, timeout, patience time.Duration) bool {
	p := &prober{tcp: tcp, config: config, timeout: timeout, patience: patience}
	return firstAnswer(p.ask(addresses)).speaks() == encrypted
}

// protocol is how a server has answered a handshake.
type protocol int

const (
	noAnswer protocol = iota
	plainText
	encrypted
)

// answer is the result of a handshake.
type answer struct {
	address  string
	chain    []*x509.Certificate // unverified
	isSilent bool                // the server has accepted the connection, but has not answered in time
	err      error
}

// answers has one answer for each address, the quickest first.
type answers = iter.Seq[answer]

func (a answer) speaks() protocol {
	alert, _ := errors.AsType[*net.OpError](a.err)
	switch {
	case a.chain != nil || (alert != nil && alert.Op == "remote error"):
		return encrypted
	case errors.As(a.err, new(tls.RecordHeaderError)):
		return plainText
	}
	return noAnswer
}

// firstAnswer returns the first answer that a server has given, or the zero answer.
func firstAnswer(all answers) answer {
	for a := range all {
		if a.speaks() != noAnswer {
			return a
		}
	}
	return answer{}
}

// prober offers handshakes. ProbeTLS describes the fields.
type prober struct {
	tcp               *dial.TCP
	config            *tls.Config
	timeout, patience time.Duration

	gaveUp bool // await has waited in vain
}

func (p *prober) ask(addresses []string) answers {
	return func(yield func(answer) bool) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		all := make(chan answer, len(addresses))
		for _, address := range addresses {
			go func() { all <- p.handshake(ctx, address) }()
		}
		for range addresses {
			if !yield(<-all) {
				return
			}
		}
	}
}

// retryInterval is the time between two attempts of await.
const retryInterval = 50 * time.Millisecond

// await is ask, but tries again while no server runs at any address. It leaves out the addresses without a server.
func (p *prober) await(ctx context.Context, addresses []string) answers {
	return func(yield func(answer) bool) {
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(p.timeout, connectTimeout))
		defer cancel()
		for found := false; ; {
			for a := range p.ask(addresses) {
				if a.speaks() == noAnswer && !a.isSilent {
					continue
				}
				found = true
				if !yield(a) {
					return
				}
			}
			if found {
				return
			}
			if !wait.Sleep(ctx, retryInterval) {
				p.gaveUp = true
				return
			}
		}
	}
}

// handshake returns the answer at an address. If its name stands for several nodes, that is the first answer of any.
func (p *prober) handshake(ctx context.Context, address string) answer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dialing, stop := context.WithTimeout(ctx, cmp.Or(p.timeout, defaultTimeout))
	defer stop()
	conn, err := p.tcp.Dial(dialing, address, p.patience)
	if err != nil {
		return answer{address: address, err: err}
	}
	nodes := p.tcp.Several(address)
	all := make(chan answer, 1+len(nodes))
	go func() { all <- p.shake(ctx, conn, address) }()
	for _, node := range nodes {
		go func() {
			a := answer{address: address, isSilent: true} // like the connection to the name, if no node answers
			if conn, err := p.tcp.Dial(dialing, node, p.patience); err == nil {
				a = p.shake(ctx, conn, address)
			}
			all <- a
		}()
	}
	a := <-all
	for i := 0; i < len(nodes) && a.speaks() == noAnswer; i++ {
		a = <-all
	}
	return a
}

// shake offers a handshake on a connection to an address, and closes the connection.
func (p *prober) shake(ctx context.Context, conn net.Conn, address string) answer {
	defer conn.Close()
	a := answer{address: address}
	probe := cmp.Or(p.config, new(tls.Config)).Clone()
	host, _, _ := net.SplitHostPort(address)
	probe.ServerName = cmp.Or(probe.ServerName, host)
	probe.InsecureSkipVerify, probe.NextProtos = true, []string{"h2"} // nothing is sent over it
	probe.VerifyConnection = func(s tls.ConnectionState) error {
		a.chain = s.PeerCertificates
		return nil
	}
	_ = conn.SetDeadline(time.Now().Add(p.patience)) // the handshake has the error of a broken connection
	secure := tls.Client(conn, probe)
	defer secure.Close()
	a.err = secure.HandshakeContext(ctx)
	a.isSilent = errors.Is(a.err, os.ErrDeadlineExceeded)
	return a
}
