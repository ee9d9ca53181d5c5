package cluster

import (
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/internal/pki"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// This file has the findings of `health` about limits that stop writes when they are reached.

const (
	// nearLimit is the share of a limit from which it is a warning.
	nearLimit = 0.8
	// soonExpired is the time before the expiry of a certificate from which it is a warning.
	soonExpired = 30 * 24 * time.Hour
	// smallestKey is what a key of one byte without a value counts towards the quota.
	smallestKey = 201
)

func near(used, limit uint64) bool { return limit > 0 && float64(used) >= nearLimit*float64(limit) }

// newest returns the status of the member that has applied most.
func (v view) newest() (newest client.Status) {
	for _, own := range v.Own {
		if own.Err == nil && own.Value.AppliedIndex >= newest.AppliedIndex {
			newest = own.Value
		}
	}
	return newest
}

// full reports whether the quota has no room for any new key, or is nearly used and refuses what clients write. The
// write of `health` adds nothing, so it cannot tell.
func (v view) full() bool {
	s := v.newest()
	refused := slices.ContainsFunc(v.Own,
		func(own command.Answer[client.Status]) bool { return own.Value.Resources.QuotaRefused })
	return near(s.LiveBytes, s.QuotaBytes) && (refused || s.LiveBytes+smallestKey > s.QuotaBytes)
}

// judgeLimits returns the findings about the limits of the store.
func (v view) judgeLimits() (found []finding) {
	s := v.newest()
	if s.QuotaBytes > 0 {
		used := fmt.Sprintf("%v of %v used, %.0f%%", print.Size(s.LiveBytes), print.Size(s.QuotaBytes), 100*float64(s.LiveBytes)/float64(s.QuotaBytes))
		found = append(found, judgeUse("quota", used, near(s.LiveBytes, s.QuotaBytes), v.full(), "Delete keys, or start the nodes with a larger -quota-bytes."))
	}
	if limit := s.Resources.MaxLeases; near(s.Leases, limit) {
		found = append(found, judgeUse("leases", fmt.Sprintf("%d of %d used", s.Leases, limit), true, s.Leases >= limit,
			"At the limit, grants and puts with -ttl are refused. Revoke leases, or let keys share one."))
	}
	if c := v.credentials; c != nil && !pki.IsRenewable(c.Leaf()) && time.Until(c.Leaf().NotAfter) < soonExpired {
		found = append(found, finding{warning, "client", "the certificate of this client " + expires(c.Leaf().NotAfter), "It is not renewed by itself. Get new credentials."})
	}
	if v.notRenewed != nil {
		detail := fmt.Sprintf("the certificate of this client %s and was not renewed: %s", expires(v.credentials.Leaf().NotAfter), print.Visible(v.notRenewed.Error()))
		found = append(found, finding{warning, "client", detail, "Renewal needs correct clocks, and a file that can be replaced. For a read-only file, get credentials with -valid."})
	}
	return found
}

func judgeUse(check, detail string, near, reached bool, advice string) finding {
	switch {
	case reached:
		return finding{bad, check, detail, advice}
	case near:
		return finding{warning, check, detail, advice}
	default:
		return finding{ok, check, detail, ""}
	}
}

// judgeResources returns the findings about what a member is running out of.
func (v view) judgeResources(member string, r client.Resources) (found []finding) {
	add := func(severity print.State, advice, format string, args ...any) {
		found = append(found, finding{severity, member, fmt.Sprintf(format, args...), advice})
	}
	if r.Failure != "" {
		add(bad, v.advise(condition.CauseFailedDisk, member), "%s", print.Visible(r.Failure))
	}
	if r.DiskFreeBytes < r.DiskNeededBytes {
		add(warning, "A member stops when its disk is full. Free space or inodes, or enlarge the disk.",
			"its disk has %v free, but its log and snapshots may need %v", print.Size(r.DiskFreeBytes), print.Size(r.DiskNeededBytes))
	}
	if near(r.MemoryBytes, r.MemoryLimitBytes) {
		add(warning, "Give it more memory, delete keys, or lower -history-bytes.",
			"it uses %v of its memory limit of %v", print.Size(r.MemoryBytes), print.Size(r.MemoryLimitBytes))
	}
	if near(r.Connections, r.MaxConnections) {
		add(warning, "When all are busy, it refuses new clients. Raise its limit of open files (ulimit -n), or let programs share a client.",
			"it has %d of at most %d connections", r.Connections, r.MaxConnections)
	}
	if r.CertificateFailure != "" {
		add(warning, "Correct the file before the certificate in it expires or "+member+" restarts.",
			"it cannot renew its certificate: %s", print.Visible(r.CertificateFailure))
	}
	if left := time.Until(r.CertificateExpiry); !r.CertificateExpiry.IsZero() && left < soonExpired {
		severity, what, advice := warning, "its certificate", "Replace the file of -tls-cert."
		if r.CertificateIsCA {
			what, advice = "its CA certificate", "Replace it in the files of -tls-ca and -tls-cert. To replace the cluster's own CA, restore a backup into a new cluster."
		}
		if left <= 0 {
			severity = bad
		}
		add(severity, advice, "%s %q %s", what, r.Certificate, expires(r.CertificateExpiry))
	}
	return found
}

func expires(at time.Time) string {
	const day = 24 * time.Hour
	switch left := time.Until(at); {
	case left <= 0:
		return "has expired"
	case left < 2*day:
		return fmt.Sprint("expires in ", print.Duration(left))
	default:
		return fmt.Sprintf("expires in %d days", left/day)
	}
}
