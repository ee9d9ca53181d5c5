package auth_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"kv/node/auth"
)

func newFile(t testing.TB) string {
	ca, err := auth.NewCA("kv", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return string(auth.NewSecret(ca.Encode()))
}

// same reports whether two secrets have the same CA and prove each other.
func same(a, b *auth.Secret) bool {
	leaf, err := x509.ParseCertificate(b.ServerCertificate(&tls.ClientHelloInfo{SupportedProtos: a.ClientTLS().NextProtos}).Certificate[0])
	return err == nil && a.ProvedBy([]*x509.Certificate{leaf}) && bytes.Equal(a.CA, b.CA)
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	file := newFile(t)
	want, err := auth.ParseSecret([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range map[string]string{
		"CRLF":             strings.ReplaceAll(file, "\n", "\r\n"),
		"BOM":              "\ufeff" + file,
		"blanks":           strings.ReplaceAll(file, "\n", " \t\n\n  "),
		"no final newline": strings.TrimSpace(file),
		"UTF-16":           "\xff\xfe" + strings.Join(strings.Split(file, ""), "\x00") + "\x00",
	} {
		if got, err := auth.ParseSecret([]byte(saved)); err != nil || !same(got, want) {
			t.Errorf("%s: not the same secret: %v", name, err)
		}
	}
	if replaced, err := auth.ParseSecret(auth.NewSecret(want.CA)); err != nil || same(replaced, want) {
		t.Errorf("a new file with the same CA has the same join secret: %v", err)
	}
}

// TLS proves only that the other side has the key of its first certificate. A node shows its own to whoever asks.
func TestOnlyTheFirstCertificateProvesTheSecret(t *testing.T) {
	var secrets []*auth.Secret
	var chain []*x509.Certificate
	for range 2 {
		s, err := auth.ParseSecret(auth.NewSecret(nil))
		if err != nil {
			t.Fatal(err)
		}
		certificate, err := x509.ParseCertificate(s.ClientTLS().Certificates[0].Certificate[0])
		if err != nil {
			t.Fatal(err)
		}
		secrets, chain = append(secrets, s), append(chain, certificate)
	}
	if !secrets[0].ProvedBy(chain) {
		t.Error("the first certificate does not prove its secret")
	}
	if secrets[1].ProvedBy(chain) || secrets[1].ProvedBy(nil) {
		t.Error("a caller without the key has proved the secret")
	}
}

func TestDamagedFiles(t *testing.T) {
	file := strings.TrimSpace(newFile(t))
	damaged := []string{file + "0", file + "\n" + file, strings.Replace(file, "MII", "", 1), strings.Replace(file, "PRIVATE KEY", "", 2)}
	for length := range len(file) {
		damaged = append(damaged, file[:length])
	}
	for _, text := range damaged {
		if _, err := auth.ParseSecret([]byte(text)); err == nil ||
			strings.Contains(err.Error(), file[len(file)-64:][:8]) {
			t.Fatalf("got error %v for\n%s", err, text)
		}
	}
}

// Kubernetes can put a Secret into a variable as easily as into a file.
func TestContentsInPlaceOfThePath(t *testing.T) {
	file := strings.TrimSpace(newFile(t))
	join := file[strings.LastIndex(file, "\n")+1:]
	for _, path := range []string{file, join} {
		if _, err := auth.ReadSecret(path); err == nil || strings.Contains(err.Error(), join[len(join)-8:]) {
			t.Errorf("got error %v", err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(newFile(f)))
	f.Add(auth.NewSecret(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := auth.ParseSecret(data)
		if err != nil {
			return
		}
		if next, err := auth.ParseSecret(auth.NewSecret(s.CA)); err != nil || !bytes.Equal(next.CA, s.CA) {
			t.Errorf("its CA cannot be kept: %v", err)
		}
		if _, err := auth.ParseCA(s.CA); s.CA != nil && err != nil {
			t.Errorf("a node cannot use its CA: %v", err)
		}
	})
}
