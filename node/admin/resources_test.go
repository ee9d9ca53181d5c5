package admin

import (
	"crypto/x509"
	"testing"
	"time"

	"kv/internal/pki"
	"kv/node/nodetest/testsched"
)

func TestFirstCertificateToExpire(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cert := func(subject, issuer string, days int) *x509.Certificate {
			return &x509.Certificate{RawSubject: []byte(subject), RawIssuer: []byte(issuer), NotAfter: time.Unix(0, 0).AddDate(0, 0, days)}
		}
		leaf, root := cert("n1", "middle", 50), cert("root", "root", 70)
		otherKey := cert("middle", "root", 99)
		leaf.AuthorityKeyId, otherKey.SubjectKeyId = []byte{1}, []byte{2}
		type list = []*x509.Certificate
		for name, c := range map[string]struct {
			issuers, cas list
			want         int
		}{
			"the member's own":            {list{cert("middle", "root", 60)}, list{root}, 50},
			"an intermediate":             {list{cert("middle", "root", 3)}, list{root}, 3},
			"the root":                    {list{cert("middle", "root", 60)}, list{cert("root", "root", 4)}, 4},
			"not another CA of a bundle":  {list{cert("middle", "root", 60)}, list{cert("other", "other", 1), root}, 50},
			"not a root that was renewed": {list{cert("middle", "root", 60)}, list{cert("root", "root", 1), root}, 50},
			"not beyond a trusted one":    {nil, list{cert("middle", "root", 60), cert("root", "root", 1)}, 50},
			"not one with another key":    {list{otherKey, cert("middle", "root", 3)}, list{root}, 3},
			"a cycle":                     {list{cert("middle", "n1", 5)}, nil, 5},
		} {
			path := certificatePath(&pki.Credentials{Chain: append(list{leaf}, c.issuers...), CAs: c.cas})
			if got := firstToExpire(path).NotAfter; !got.Equal(cert("", "", c.want).NotAfter) {
				t.Errorf("%s: %v, want day %d", name, got, c.want)
			}
		}
	})
}

func TestEachStallCountsOnce(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var m Monitor
		for _, ms := range []time.Duration{0, 900, 0, 800, 1050, 1300, 0, 1100} {
			m.ObserveDisk(ms * time.Millisecond)
		}
		if got := m.Stalls(); got != 2 {
			t.Errorf("%d stalls", got)
		}
	})
}
