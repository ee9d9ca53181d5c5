package consensus

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// Small changes make a snapshot due before the log has reached its limit. Puts of 256 bytes over the same keys do not.
func TestSmallChangesMakeASnapshotDue(t *testing.T) {
	t.Parallel()
	const limit, putsInEntry = 1 << 20, 100
	for _, tc := range []struct {
		name             string
		keys, valueBytes int
		// The size of the log when a snapshot becomes due, in percent of the limit.
		least, most int64
	}{
		{name: "small new keys", keys: 1_000_000, valueBytes: 64, least: 10, most: 20},
		{name: "small overwrites", keys: 100, valueBytes: 64, least: 40, most: 50},
		{name: "larger overwrites", keys: 750, valueBytes: 256, least: 100, most: 105},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				m := newMember(t, "n1")
				m.cfg.SnapshotBytes = limit
				log, index := m.cfg.Stores.Log, uint64(0)
				for puts := 0; !m.snapshots.due(0); puts += putsInEntry {
					index++
					entry := &raft.Log{Index: index, Term: 1}
					for i := range putsInEntry {
						entry.Data = appendPut(t, entry.Data, (puts+i)%tc.keys, tc.valueBytes)
					}
					if err := log.StoreLog(entry); err != nil {
						t.Fatal(err)
					}
					m.cfg.Machine.Apply(entry)
				}
				if got := 100 * log.BytesBetween(0, index) / limit; got < tc.least || got > tc.most {
					t.Errorf("a snapshot is due at %d %% of the limit, want %d to %d", got, tc.least, tc.most)
				}
			})
		})
	}
}

// appendPut appends the put of a key with 16 bytes to the data of an entry.
func appendPut(t *testing.T, data []byte, key, valueBytes int) []byte {
	t.Helper()
	put := &kvv1.PutRequest{Key: fmt.Appendf(nil, "%016d", key), Value: make([]byte, valueBytes)}
	data, err := fsm.AppendCommand(data, &kvv1.Command{Op: &kvv1.Command_Put{Put: put}})
	if err != nil {
		t.Fatal(err)
	}
	return data
}
