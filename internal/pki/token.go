package pki

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"kv/internal/textfile"
	"kv/internal/words"
	"kv/proto/kverr"
)

// Token lets one node join, or one user log in. Its text is kvm1.CA.SECRET for a member and kvu1.CA.SECRET
// for a user.
type Token struct {
	Kind Kind
	// CA is the fingerprint of the CA's key, by which the holder recognizes the cluster.
	CA string
	// Secret has 128 random bits, by which the cluster recognizes the holder.
	Secret string
}

// NewToken returns a token with a new secret.
func NewToken(kind Kind, ca *x509.Certificate) Token {
	return Token{kind, Fingerprint(ca.PublicKey), rand.Text()}
}

// Text returns the token with its secret.
func (t Token) Text() string { return "kv" + string(t.Kind[0]) + "1." + t.CA + "." + t.Secret }

var tokenPattern = words.Regexp(`^kv([mu])1\.([0-9a-f]{32})\.([A-Z2-7]{26,})$`)

// ParseToken reads the text of a token of a kind. Errors: ErrInvalidToken, which never quotes the text.
func ParseToken(text string, kind Kind) (Token, error) {
	// The text often comes from a file. Of one in UTF-16, $(cat FILE) drops the zero bytes but leaves the mark.
	decoded, err := textfile.Decode([]byte(strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", ""), "")))
	parts := tokenPattern.FindStringSubmatch(strings.TrimSpace(string(decoded)))
	switch {
	case err != nil || parts == nil:
		return Token{}, kverr.ErrInvalidToken.Withf("the token is incomplete or mistyped")
	case parts[1] == "u" && kind == Member:
		return Token{}, kverr.ErrInvalidToken.Withf("the token is for kv login, not for a node")
	case parts[1] == "m" && kind == User:
		return Token{}, kverr.ErrInvalidToken.Withf("the token is for a node, not for kv login")
	}
	return Token{kind, parts[2], parts[3]}, nil
}

// VerifyServer returns nil if a chain of certificates is that of a member of the token's cluster. Members send
// the certificate of their CA, too.
func (t Token) VerifyServer(chain []*x509.Certificate, now time.Time) error {
	for _, ca := range chain {
		// A root that is also the leaf is accepted without a signature. That is safe: the handshake proves
		// that the server has the key of the leaf.
		if Fingerprint(ca.PublicKey) == t.CA {
			_, err := VerifyServer(chain, []*x509.Certificate{ca}, now)
			return err
		}
	}
	return errors.New("the token is for another cluster, so it was not sent")
}
