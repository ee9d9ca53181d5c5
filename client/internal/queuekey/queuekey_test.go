package queuekey

import "testing"

func TestParse(t *testing.T) {
	for _, tt := range []struct {
		name, key, value string
		lease            uint64
		kind             Kind
		queue            string // "" for data
	}{
		{"a lock of kv", "a/b/17-1", "", 17, Granted, "a/b"},
		{"a candidate of kv", "boss/17-1", "me", 17, Granted, "boss"},
		{"a lock of etcd", "q/694d7a1b2c3d4e05", "", 0x694d7a1b2c3d4e05, Granted, "q"},
		{"a lock of etcd with a lease of kv", "q/ab", "", 0xab, Granted, "q"},
		{"a candidate of etcd", "boss/694d7a1b2c3d4e05", "me", 0x694d7a1b2c3d4e05, Granted, "boss"},
		{"a candidate of etcd with a negative lease", "boss/-1", "me", 1<<64 - 1, Granted, "boss"},
		{"a candidate of etcd with a low lease", "boss/7", "me", 7, Granted, "boss"},
		{"data that has the number of its lease", "jobs/1", "x", 1, Ephemeral, ""},
		{"the same without a value", "banned/1", "", 1, Ephemeral, ""},
		{"data that is named like a lock of kv", "day/1-1", "", 1, Ephemeral, ""},
		{"old data that has the number of its lease", "jobs/1", "x", 1, Unrecorded, ""},
		{"an old lock of etcd", "q/ab", "", 0xab, Unrecorded, "q"},
		{"a month with a lease", "report/2026-11", "x", 3, Granted, ""},
		{"no lease", "q/0-1", "", 0, Granted, ""},
		{"no number", "q/17-x", "", 17, Granted, ""},
		{"no queue", "17-1", "", 17, Granted, ""},
	} {
		queue, ok := Parse(tt.key, []byte(tt.value), tt.lease, tt.kind)
		if queue != tt.queue || ok != (tt.queue != "") {
			t.Errorf("%s: Parse(%q) = %q, %t", tt.name, tt.key, queue, ok)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("a/b", uint64(17), uint64(1))
	f.Fuzz(func(t *testing.T, queue string, lease, number uint64) {
		Parse(queue, nil, lease, Unrecorded)
		got, ok := Parse(New(queue, lease, number), []byte("v"), lease, Granted)
		if ok != (lease != 0) || (ok && got != queue) {
			t.Errorf("the key %q is in the queue %q: %t", New(queue, lease, number), got, ok)
		}
	})
}
