package queuekey

import "testing"

func TestParse(t *testing.T) {
	for _, tt := range []struct {
		name, key, value string
		lease            uint64
		kind             string
		queue            string // "" for data
	}{
		{"a lock of kv", "a/b/17-1", "", 17, "granted", "a/b"},
		{"a candidate of kv", "boss/17-1", "me", 17, "granted", "boss"},
		{"a lock of etcd", "q/694d7a1b2c3d4e05", "", 0x694d7a1b2c3d4e05, "granted", "q"},
		{"a lock of etcd with a lease of kv", "q/ab", "", 0xab, "granted", "q"},
		{"a candidate of etcd", "boss/694d7a1b2c3d4e05", "me", 0x694d7a1b2c3d4e05, "granted", "boss"},
		{"a candidate of etcd with a negative lease", "boss/-1", "me", 1<<64 - 1, "granted", "boss"},
		{"a candidate of etcd with a low lease", "boss/7", "me", 7, "granted", "boss"},
		{"data that has the number of its lease", "jobs/1", "x", 1, "ttl", ""},
		{"the same without a value", "banned/1", "", 1, "ttl", ""},
		{"data that is named like a lock of kv", "day/1-1", "", 1, "ttl", ""},
		{"old data that has the number of its lease", "jobs/1", "x", 1, "", ""},
		{"an old lock of etcd", "q/ab", "", 0xab, "", "q"},
		{"a month with a lease", "report/2026-11", "x", 3, "granted", ""},
		{"no lease", "q/0-1", "", 0, "granted", ""},
		{"no number", "q/17-x", "", 17, "granted", ""},
		{"no queue", "17-1", "", 17, "granted", ""},
	} {
		queue, ok := Key{tt.key, []byte(tt.value), tt.lease, tt.kind == "ttl", tt.kind == "granted"}.Queue()
		if queue != tt.queue || ok != (tt.queue != "") {
			t.Errorf("%s: the queue of %q = %q, %t", tt.name, tt.key, queue, ok)
		}
	}
}

func TestRegistrationIsNoLock(t *testing.T) {
	if (Key{Name: "workers/1", Value: []byte("busy"), Lease: 1, Granted: true}).IsLock() {
		t.Error("a backup would leave out a key that only has the number of its lease")
	}
}

func FuzzParse(f *testing.F) {
	f.Add("a/b", uint64(17), uint64(1))
	f.Fuzz(func(t *testing.T, queue string, lease, number uint64) {
		Key{Name: queue, Lease: lease}.Queue()
		got, ok := Key{Name: New(queue, lease, number), Value: []byte("v"), Lease: lease}.Queue()
		if ok != (lease != 0) || (ok && got != queue) {
			t.Errorf("the key %q is in the queue %q: %t", New(queue, lease, number), got, ok)
		}
	})
}
