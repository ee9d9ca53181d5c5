package dial

import (
	"bytes"
	"testing"

	"kv/proto/kverr"
)

func FuzzRefusal(f *testing.F) {
	f.Add(Refusal{NoCluster: true}.Bytes(), false, uint16(8080))
	f.Add([]byte(refusalPrefix), true, uint16(0))
	f.Fuzz(func(t *testing.T, other []byte, noCluster bool, port uint16) {
		if got := parseRefusal(other); got != nil && !bytes.HasPrefix(other, []byte(refusalPrefix)) {
			t.Errorf("%q is read as %+v", other, got)
		}
		want := Refusal{NoCluster: noCluster, ClientPort: port}
		if got := parseRefusal(append(want.Bytes(), other...)); got == nil || *got != want {
			t.Errorf("%+v is read as %+v", want, got)
		}
		if e := recognize(want.Bytes(), false); !e.Is(kverr.ErrUnauthenticated) {
			t.Errorf("a client that knows no refusals sees %v instead of TLS", e)
		}
	})
}
