package backup

import (
	"bytes"
	"fmt"
)

// errEtcdSnapshot is the error for a file from `etcdctl snapshot save`, or from the data directory of etcd.
var errEtcdSnapshot = fmt.Errorf("%w, but looks like a snapshot of etcd; restore it with `etcdutl snapshot restore`, "+
	"start etcd on the result, and copy its data with `kv migrate`", ErrNoBackup)

// Such a file is a database of bbolt, whose first page has a magic number after the page header.
const (
	boltMagic   = "\xed\xda\x0c\xed"
	boltMagicAt = 16
)

// boltHead keeps as much of what is written to it as isBolt needs.
type boltHead []byte

// Write implements io.Writer.
func (h *boltHead) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), boltMagicAt+len(boltMagic)-len(*h))]...)
	return len(p), nil
}

func (h boltHead) isBolt() bool {
	return len(h) > boltMagicAt && bytes.Equal(h[boltMagicAt:], []byte(boltMagic))
}
