package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

func openDir(t *testing.T, path string) *Dir {
	t.Helper()
	d, err := OpenDir(path, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

var someone = Identity{
	Name: "n1", Incarnation: "0123456789abcdef", ClusterID: "fedcba9876543210", ClusterName: "\xff <&>", Removed: true,
	SeedPeers: []Peer{{ID: "n2@1", Address: "127.0.0.1:9091"}}, Host: "0.0.0.0", KVPort: 8080,
}

func TestIdentityIsKept(t *testing.T) {
	t.Parallel()
	d := openDir(t, t.TempDir())
	if id, err := d.Identity(); err != nil || !reflect.DeepEqual(id, Identity{}) {
		t.Fatalf("a new directory belongs to %+v, %v", id, err)
	}
	if err := d.SaveIdentity(someone); err != nil {
		t.Fatal(err)
	}
	id, err := d.Identity()
	id.ClusterName = someone.ClusterName // JSON has no place for a byte that is not UTF-8
	if err != nil || !reflect.DeepEqual(id, someone) {
		t.Errorf("found %+v, %v", id, err)
	}
}

func TestEveryFlippedBitOfTheIdentity(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	d := openDir(t, t.TempDir())
	if err := d.SaveIdentity(someone); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(d.Path(), identityFile)
	image, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	refused := func(damaged []byte, what string, at int) {
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if id, err := d.Identity(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), path) {
			t.Fatalf("%s %d: %+v, %v", what, at, id, err)
		}
	}
	for bit := range len(image) * 8 {
		flipped := bytes.Clone(image)
		flipped[bit/8] ^= 1 << (bit % 8)
		refused(flipped, "bit", bit)
	}
	for n := range image {
		refused(image[:n], "first bytes", n)
	}
}

// A directory with data but no identity is not a new one.
func TestDataWithoutIdentity(t *testing.T) {
	t.Parallel()
	for _, name := range []string{logDir, voteFile, snapshotsDir} {
		d := openDir(t, t.TempDir())
		if err := os.Mkdir(filepath.Join(d.Path(), name), 0o700); err != nil {
			t.Fatal(err)
		}
		if id, err := d.Identity(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), identityFile) {
			t.Errorf("with a %s: %+v, %v", name, id, err)
		}
	}
}
