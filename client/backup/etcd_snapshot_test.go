package backup_test

import (
	"errors"
	"strings"
	"testing"

	"kv/client/backup"
)

func TestSnapshotOfEtcdNamesMigrate(t *testing.T) {
	t.Parallel()
	const head = "\x00\x00\x00\x00\x00\x00\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00\xed\xda\x0c\xed\x02\x00\x00\x00"
	zeros := strings.Repeat("\x00", 4096)
	for file, isSnapshot := range map[string]bool{head + zeros: true, zeros: false, head[:18]: false} {
		_, err := backup.Verify(strings.NewReader(file))
		if !errors.Is(err, backup.ErrNoBackup) || strings.Contains(err.Error(), "`kv migrate`") != isSnapshot {
			t.Errorf("%.24q: %v", file, err)
		}
	}
}
