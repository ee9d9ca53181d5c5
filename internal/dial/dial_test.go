package dial

import (
	"net"
	"testing"
	"time"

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

// A server that accepts connections and stays silent is given up, each time after a longer wait.
func TestPatience(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	d := &Dialer{Patience: 5 * time.Millisecond}
	for _, times := range []time.Duration{1, 2, 4, 4} {
		began := time.Now()
		c, err := d.dial(t.Context(), silent.Addr().String())
		if err == nil { // or the machine is busy
			_, err = c.Read(make([]byte, 1))
			c.Close()
		}
		if took := time.Since(began); err == nil || took < times*d.Patience || !d.Problem().Is(kverr.ErrUnreachable) {
			t.Errorf("%v after %s, with the problem %v", err, took, d.Problem())
		}
	}
}
