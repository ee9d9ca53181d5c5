package storage

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
)

func TestDamagedSnapshotMetadataOfFormat1IsRefused(t *testing.T) {
	const snapshot = `{"Index":7,"Term":2}`
	sum := crc32.Checksum([]byte("\x05\x00\x00\x00"+snapshot), castagnoli)
	intact := fmt.Sprintf(`{"Snapshot":%s,"State":5,"Meta":%d}`, snapshot, sum)
	if !new(snapshotMeta).decodeFormat1([]byte(intact)) {
		t.Fatalf("the intact metadata %s is refused", intact)
	}
	for _, field := range []string{`"Index":`, `"Term":`, `"State":`} {
		damaged := strings.Replace(intact, field, field+"1", 1)
		if new(snapshotMeta).decodeFormat1([]byte(damaged)) {
			t.Errorf("metadata with a wrong checksum must be refused, but %s is accepted", damaged)
		}
	}
}
