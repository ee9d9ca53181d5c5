package dial

import (
	"testing"

	"kv/proto/kverr"
)

func TestRecognize(t *testing.T) {
	const settings, alert = "\x00\x00\x06\x04\x00", "\x15\x03\x03\x00\x02"
	for _, c := range []struct {
		first string
		tls   bool
		want  *kverr.Error
	}{
		{settings, false, nil},
		{"\x00", false, nil},
		{"\x16\x03\x03", true, nil},
		{"", false, kverr.ErrUnreachable},
		{"", true, kverr.ErrUnreachable},
		{settings, true, kverr.ErrUntrusted},
		{alert, false, kverr.ErrUnauthenticated},
		{"HTTP/1.1 400 Bad Request", false, kverr.ErrNotKV},
		{"SSH-2.0-OpenSSH", false, kverr.ErrNotKV},
	} {
		if got := recognize([]byte(c.first), c.tls); (got == nil) != (c.want == nil) || got != nil && !got.Is(c.want) {
			t.Errorf("%q, TLS %t: %v, want %v", c.first, c.tls, got, c.want)
		}
	}
}
