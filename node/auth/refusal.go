package auth

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"kv/internal/dial"
	"kv/proto/kverr"
)

// This file tells a caller why a secured node does not serve it.

// errNoCertificate has its advice in the text, which is all that etcd's clients show. They may have sent a password.
var errNoCertificate = kverr.ErrUnauthenticated.Withf("no certificate was presented, and kv has no passwords: " +
	"use the file from `kv user add NAME -out FILE` as the client certificate and its key")

// cannotCheck returns the error for a user whom this member does not know, and cannot look up because of e. After a
// restart without a leader it may know no user at all, so the usual advice, `health` or a stale read, would fail, too.
func cannotCheck(user string, e *kverr.Error) *kverr.Error {
	if !e.Is(kverr.ErrNoLeader) {
		return e
	}
	return e.WithAdvice(fmt.Sprintf("This member needs a leader to check user %q. Until there is one, run `kv health` "+
		"with -secret FILE, or with -credentials and the file member.pem in a member's data directory.", user))
}

// refuseWithin bounds the time that a refusal holds a connection.
const refuseWithin = 100 * time.Millisecond

// refusal returns what the port tells a client that gets no handshake.
func (l *listener) refusal() dial.Refusal { return l.guard.PortRefusal(l.membersOnly) }

// Refuse sends a refusal in place of the answer to a ClientHello, and returns err, which ends the handshake.
func Refuse(c net.Conn, r dial.Refusal, err error) error {
	_ = c.SetWriteDeadline(time.Now().Add(refuseWithin))
	_, _ = c.Write(r.Bytes()) // the connection fails either way
	return err
}

// RefusePlainText answers a client whose handshake has failed with err because it does not speak TLS. It does nothing
// for other errors.
func RefusePlainText(err error, r dial.Refusal) {
	plain, ok := errors.AsType[tls.RecordHeaderError](err)
	if !ok || plain.Conn == nil {
		return
	}
	answer := r.Bytes()
	if slices.Contains([]string{"GET /", "HEAD ", "POST ", "PUT /"}, string(plain.RecordHeader[:])) { // as from curl
		answer = []byte("HTTP/1.0 400 Bad Request\r\n\r\n" +
			"This kv node is secured: use https:// and a client certificate.\n")
	}
	_ = plain.Conn.SetDeadline(time.Now().Add(refuseWithin))
	_, _ = plain.Conn.Write(answer)
	// Closing with unread data resets the connection, and may drop the answer.
	_, _ = io.CopyN(io.Discard, plain.Conn, 4<<10)
}
