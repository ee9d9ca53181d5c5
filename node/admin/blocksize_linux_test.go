package admin

import (
	"syscall"
	"testing"
)

func TestFreeBlocksAreFragments(t *testing.T) {
	t.Parallel()
	for name, fs := range map[string]syscall.Statfs_t{
		"ext4":      {Bsize: 4096, Frsize: 4096},
		"virtiofs":  {Bsize: 1 << 20, Frsize: 4096},
		"no Frsize": {Bsize: 4096},
	} {
		if got := blockSize(&fs); got != 4096 {
			t.Errorf("%s: a block has %d bytes, want 4096", name, got)
		}
	}
}
