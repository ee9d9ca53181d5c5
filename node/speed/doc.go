// Package speed measures how long a member's disk and links take. It counts latencies for the metrics, notices a slow
// disk or link, and derives the pace of replication from the round trips.
package speed
