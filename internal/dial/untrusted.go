package dial

import (
	"crypto/x509"
	"errors"

	"kv/proto/kverr"
)

// untrusted returns the problem of a server whose certificate has failed the standard check, which is that for etcd.
func untrusted(err error) *kverr.Error {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	advice := "Give the file of the server's CA with -cacert, or set ETCDCTL_CACERT. For a kv cluster, run `kv login`."
	switch {
	case errors.As(err, new(x509.HostnameError)):
		advice = "Use an address that the certificate of the server names. For a kv cluster, run `kv login`."
	case isInvalid && invalid.Reason == x509.Expired:
		advice = "Check the clock of this machine, or renew the certificate of the server."
	}
	return kverr.ErrUntrusted.WithCause(kverr.Advise(err, advice))
}
