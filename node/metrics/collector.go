package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kv/node"
	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
)

// collector reads the state of a node at each scrape. It implements prometheus.Collector.
type collector struct{ current func() (*node.Node, error) }

// number is a metric without labels.
type number struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*node.Stats) float64
}

func gauge[N int | uint64](name, help string, value func(*node.Stats) N) number {
	return number{describe(name, help), prometheus.GaugeValue, func(s *node.Stats) float64 { return float64(value(s)) }}
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("kv_"+name, help, labels, nil)
}

var numbers = []number{
	gauge("raft_is_leader", "1 if the member leads, else 0.", func(s *node.Stats) int { return one(leads(s)) }),
	gauge("raft_has_leader", "1 if the member knows a leader, else 0.", func(s *node.Stats) int { return one(s.Status.GetHeader().GetLeader() != nil) }),
	gauge("raft_term", "Raft's current term.", func(s *node.Stats) uint64 { return s.Status.GetHeader().GetTerm() }),
	gauge("raft_voters", "Voters in the cluster.", func(s *node.Stats) int { return s.Voters }),
	gauge("raft_learners", "Members without a vote.", func(s *node.Stats) int { return s.Learners }),
	gauge("raft_is_learner", "1 if the member has no vote, else 0.", func(s *node.Stats) int {
		return one(s.Status.GetRole() == kvv1.Role_ROLE_LEARNER)
	}),
	gauge("raft_commit_index", "Last log entry that is committed, as far as the member knows.", func(s *node.Stats) uint64 { return s.Status.GetCommitIndex() }),
	gauge("raft_applied_index", "Last log entry that the member has applied.", func(s *node.Stats) uint64 { return s.Status.GetHeader().GetAppliedIndex() }),
	{describe("raft_leader_changes_total", "Leaders that the member has seen."), prometheus.CounterValue, func(s *node.Stats) float64 { return float64(s.LeaderChanges) }},
	{describe("member_replacements_total", "Members that returned without their data, counted by the leader."),
		prometheus.CounterValue, func(s *node.Stats) float64 { return float64(s.Replacements) }},
	{describe("disk_stalled_seconds", "Age of the disk operation that the member waits for; 0 if there is none."), prometheus.GaugeValue,
		func(s *node.Stats) float64 {
			return (time.Duration(s.Status.GetStalledMs()) * time.Millisecond).Seconds()
		}},
	{describe("disk_stalls_total", "Disk operations for which the member has waited for more than a second."), prometheus.CounterValue,
		func(s *node.Stats) float64 { return float64(s.Stalls) }},
	gauge("disk_needed_bytes", "Free space that the log and the next snapshots may need.", func(s *node.Stats) uint64 { return s.Status.GetResources().GetDiskNeededBytes() }),
	gauge("keys", "Keys in the store.", func(s *node.Stats) uint64 { return s.Status.GetKeys() }),
	gauge("data_bytes", "Size of the data that counts towards the quota.", func(s *node.Stats) uint64 { return s.Status.GetLiveBytes() }),
	gauge("quota_bytes", "Largest size of the data. Larger writes are refused.", func(s *node.Stats) uint64 { return s.Status.GetQuotaBytes() }),
	gauge("history_bytes", "Size of the old versions of keys.", func(s *node.Stats) uint64 { return s.Status.GetHistoryBytes() }),
	gauge("history_quiet_bytes", "Room that the changes of quiet folders take in the archive.",
		func(s *node.Stats) uint64 { return s.Status.GetQuietBytes() }),
	gauge("history_quiet_limit_bytes", "Room up to which quiet folders lose no change; 0 below cluster version 7.",
		func(s *node.Stats) uint64 { return s.Status.GetMaxQuietBytes() }),
	gauge("watches", "Watches that the member serves.", func(s *node.Stats) uint64 { return s.Status.GetWatches() }),
	gauge("leases", "Leases in the store.", func(s *node.Stats) uint64 { return s.Status.GetLeases() }),
	gauge("leases_limit", "Largest number of leases.", func(s *node.Stats) uint64 { return s.Status.GetResources().GetMaxLeases() }),
	gauge("memory_bytes", "Live heap of the process after the last garbage collection.", func(s *node.Stats) uint64 { return s.Status.GetResources().GetMemoryBytes() }),
	gauge("connections_limit", "Largest number of connections to the client port.", func(s *node.Stats) uint64 { return s.Status.GetResources().GetMaxConnections() }),
	gauge("connections", "Open connections to the client port.", func(s *node.Stats) int { return s.Connections }),
}

var (
	info = describe("member_info", "Always 1. The labels name the member, its cluster and its version.", "member", "cluster", "cluster_id", "version")
	// reachable is missing on members that do not lead: they do not know.
	reachable = describe("raft_reachable_voters", "Voters that answer the leader, with itself. Only the leader has it.")
	expiry    = describe("certificate_expiration_timestamp_seconds", "When the member's certificate, or the first of its CAs, expires. Only a secured member has it.")
	diskFree  = describe("disk_free_bytes", "Free space for the data directory; missing if it is not known.")
	memory    = describe("memory_limit_bytes", "Memory limit of the garbage collector; missing if there is none.")
	backup    = describe("last_backup_timestamp_seconds", "When the member was last told of a full backup; missing if it never was.")
	requests  = describe("requests_total", "Requests from clients.", "method")
	failures  = describe("request_failures_total", "Requests from clients that failed or were refused.", "reason")
	syncs     = describe("disk_sync_duration_seconds", "Time of an fsync of Raft's log or vote.")
	writes    = describe("write_duration_seconds", "Time from the proposal of a client's write to its result, on the leader.")
)

var reachableLearners = describe("raft_reachable_learners", "Learners that answer the leader. Only the leader has it.")

var history = describe("history_start_timestamp_seconds",
	"Time since which all keys can be read and reverted; missing if no time is recorded.")

var others = describe("other_cluster_silence_seconds",
	"Time since the member heard a cluster that kv recover has split from its own; missing if none runs.",
	"other_cluster_id")

// Describe implements prometheus.Collector.
func (c collector) Describe(to chan<- *prometheus.Desc) {
	for _, n := range numbers {
		to <- n.desc
	}
	for _, d := range []*prometheus.Desc{
		info, reachable, reachableLearners, expiry, diskFree, memory, backup, history, others,
		requests, failures, syncs, writes,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	n, err := c.current()
	if err != nil {
		return
	}
	s := n.Stats()
	send := func(d *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, kind, value, labels...)
	}
	for _, n := range numbers {
		send(n.desc, n.kind, n.value(&s))
	}
	clusterID, clusterName := n.Cluster()
	send(info, prometheus.GaugeValue, 1, n.Name(), clusterName, clusterID, node.Version)
	if ms := s.Status.GetLastBackupMs(); ms != 0 {
		send(backup, prometheus.GaugeValue, float64(ms)/1000)
	}
	if ms := s.Status.GetHistorySinceMs(); ms != 0 {
		send(history, prometheus.GaugeValue, float64(ms)/1000)
	}
	for _, other := range s.Status.GetOtherClusters() {
		send(others, prometheus.GaugeValue, float64(other.GetSilenceMs())/1000, other.GetClusterId())
	}
	if leads(&s) {
		send(reachable, prometheus.GaugeValue, float64(s.ReachableVoters))
		send(reachableLearners, prometheus.GaugeValue, float64(s.ReachableLearners))
	}
	if !s.CertificateExpiry.IsZero() {
		send(expiry, prometheus.GaugeValue, float64(s.CertificateExpiry.Unix()))
	}
	if r := s.Status.GetResources(); r != nil && r.DiskFreeBytes != nil {
		send(diskFree, prometheus.GaugeValue, float64(r.GetDiskFreeBytes()))
	}
	if limit := s.Status.GetResources().GetMemoryLimitBytes(); limit > 0 {
		send(memory, prometheus.GaugeValue, float64(limit))
	}
	r := s.Status.GetRequests()
	for method, n := range map[string]uint64{"get": r.GetGets(), "list": r.GetLists(), "put": r.GetPuts(), "delete": r.GetDeletes(), "txn": r.GetTxns()} {
		send(requests, prometheus.CounterValue, float64(n), method)
	}
	for reason, n := range s.Failures {
		send(failures, prometheus.CounterValue, float64(n), reason)
	}
	to <- histogram(syncs, s.Syncs)
	to <- histogram(writes, s.Writes)
}

// Buckets below 2^firstBucket µs are added to the first one, and those above 2^lastBucket µs, 17 s, to the last.
const firstBucket, lastBucket = 5, 24

func histogram(d *prometheus.Desc, h *speed.Histogram) prometheus.Metric {
	total, buckets := uint64(0), make(map[float64]uint64)
	for i, n := range h.Counts() {
		total += n
		if i >= firstBucket && i <= lastBucket {
			buckets[(time.Microsecond << i).Seconds()] = total
		}
	}
	return prometheus.MustNewConstHistogram(d, total, h.Sum().Seconds(), buckets)
}

func leads(s *node.Stats) bool { return s.Status.GetRole() == kvv1.Role_ROLE_LEADER }

func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}
