package transport

import (
	"crypto/tls"
	"testing"
)

func FuzzAddressee(f *testing.F) {
	f.Add("3f2a9c0d11223344", "kv-0@00ff")
	f.Add("a/b", "n1@0\n")
	f.Fuzz(func(t *testing.T, cluster, id string) {
		cfg := new(tls.Config)
		AddressHello(cfg, cluster, id)
		gotCluster, gotID := HelloAddressee(&tls.ClientHelloInfo{SupportedProtos: append(cfg.NextProtos, "h2")})
		if len(cfg.NextProtos) == 0 {
			cluster, id = "", ""
		} else if len(cfg.NextProtos[0]) > 255 {
			t.Error("TLS cannot carry the entry")
		}
		if gotCluster != cluster || gotID != id {
			t.Errorf("got %q and %q, want %q and %q", gotCluster, gotID, cluster, id)
		}
	})
}
