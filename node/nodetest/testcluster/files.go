package testcluster

import (
	"os"
	"path/filepath"

	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/node"
)

// WriteSecret writes a new secret into a directory, as `kv secret` does. It returns the file, for -secret.
func WriteSecret(dir string) string {
	return write(dir, "kv.secret", must.Get(node.NewSecret("", false)))
}

// WriteSecretWithoutCA is WriteSecret for a cluster with an external CA.
func WriteSecretWithoutCA(dir string) string {
	return write(dir, "kv.secret", must.Get(node.NewSecret("", true)))
}

// WriteTLS writes a node's credentials from an external CA into a directory. It replaces those of an earlier call.
func WriteTLS(dir string, own *pki.Credentials) node.TLSFiles {
	return node.TLSFiles{
		CA:   write(dir, "ca.crt", pki.EncodeCertificates(own.CAs...)),
		Cert: write(dir, "node.crt", pki.EncodeCertificates(own.Chain...)),
		Key:  write(dir, "node.key", pki.EncodeKey(own.Key)),
	}
}

func write(dir, name string, data []byte) string {
	file := filepath.Join(dir, name)
	must.Do(os.WriteFile(file, data, 0o600))
	return file
}
