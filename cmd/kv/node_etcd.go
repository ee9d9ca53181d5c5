package main

import "strings"

// etcdServerFlags returns what to use instead of the common flags of etcd's server, which `kv node` does not have.
func etcdServerFlags() map[string]string {
	advice := make(map[string]string)
	for names, instead := range map[string]string{
		"name":                        "use -node-id",
		"listen-client-urls":          "use -host and -kv-port",
		"listen-peer-urls":            "use -host and -raft-port",
		"listen-metrics-urls":         "use -metrics-addr",
		"advertise-client-urls":       "use -advertise",
		"initial-advertise-peer-urls": "use -advertise-raft",
		"initial-cluster-token":       "use -cluster",
		"quota-backend-bytes":         "use -quota-bytes",
		"force-new-cluster":           "use `kv recover`",
		"enable-pprof":                "use -pprof-addr",
		"config-file":                 "give flags or environment variables",
		"wal-dir":                     "all data is in -data-dir",
		"snapshot-count":              "leave it out, because kv takes snapshots by the size of its log",

		"initial-cluster initial-cluster-state discovery discovery-srv": "use -peers, or -bootstrap and -join",
		"heartbeat-interval election-timeout":                           "use -heartbeat-timeout",
		"auto-compaction-mode auto-compaction-retention":                "use -history-age or -history-revisions",
		"logger log-outputs":                                            "use -log-format; kv logs to standard error",
		"cert-file key-file trusted-ca-file client-cert-auth":           "use -tls-cert, -tls-key and -tls-ca",
		"peer-cert-file peer-key-file peer-trusted-ca-file":             "use -tls-cert, -tls-key and -tls-ca",
		"auto-tls peer-auto-tls peer-client-cert-auth auth-token":       "use -secure",
	} {
		for name := range strings.FieldsSeq(names) {
			advice[name] = "kv does not have the flags of etcd's server: " + instead
		}
	}
	return advice
}
