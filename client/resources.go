package client

import (
	"time"

	kvv1 "kv/proto/kv/v1"
)

// Resources is what a member can run out of. A limit of 0 is not known.
type Resources struct {
	// DiskFreeBytes is the free space for the data directory, and DiskNeededBytes how much of it the log and the next
	// snapshots may take.
	DiskFreeBytes, DiskNeededBytes uint64
	// MemoryBytes is the live heap of the process, and MemoryLimitBytes the limit of its garbage collector.
	MemoryBytes, MemoryLimitBytes uint64
	// Connections is the number of connections to the client port.
	Connections, MaxConnections uint64
	// MaxLeases is the limit of Status.Leases.
	MaxLeases uint64
	// QuotaRefused: the quota has refused a write to this member in the last five minutes, and the data has not shrunk since.
	QuotaRefused bool
	// Certificate is the subject of the certificate that expires first among the member's own and its issuers, except
	// for one that the member renews itself. It expires at CertificateExpiry, which is zero in an open cluster.
	Certificate       string
	CertificateIsCA   bool
	CertificateExpiry time.Time
	// CertificateFailure says why the member cannot renew, load or save its certificate; "" if it can.
	CertificateFailure string
	// Failure says why the member cannot store writes; "" if it can.
	Failure string
}

func resourcesOf(r *kvv1.Resources) Resources {
	out := Resources{
		MemoryBytes: r.GetMemoryBytes(), MemoryLimitBytes: r.GetMemoryLimitBytes(),
		Connections: r.GetConnections(), MaxConnections: r.GetMaxConnections(), MaxLeases: r.GetMaxLeases(), QuotaRefused: r.GetQuotaRefused(),
		Certificate: r.GetCertificate(), CertificateIsCA: r.GetCertificateIsCa(), Failure: r.GetFailure(),
		CertificateFailure: r.GetCertificateFailure(),
	}
	if r != nil && r.DiskFreeBytes != nil {
		out.DiskFreeBytes, out.DiskNeededBytes = r.GetDiskFreeBytes(), r.GetDiskNeededBytes()
	}
	if r.GetCertificateExpiry() != 0 {
		out.CertificateExpiry = time.Unix(r.GetCertificateExpiry(), 0)
	}
	return out
}
