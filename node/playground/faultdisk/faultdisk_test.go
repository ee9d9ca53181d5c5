package faultdisk

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"kv/node/storage"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// files changes files under a hook.
type files storage.DiskHook

func (h files) do(op storage.DiskOp, change func() error) error {
	done, err := h(op)
	if err != nil {
		return err
	}
	return done(change())
}

func (h files) Create(path string) (f *os.File, err error) {
	err = h.do(storage.DiskOp{Kind: storage.Create, Path: path}, func() error {
		f, err = os.Create(path)
		return err
	})
	return f, err
}

func (h files) WriteAt(f *os.File, b []byte, offset int64) error {
	return h.do(storage.DiskOp{Kind: storage.Write, Path: f.Name(), File: f, Offset: offset, Data: b}, func() error {
		_, err := f.WriteAt(b, offset)
		return err
	})
}

func (h files) Sync(f *os.File) error {
	return h.do(storage.DiskOp{Kind: storage.Sync, Path: f.Name(), File: f}, f.Sync)
}

func (h files) SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	// The disk decides what is durable. A real sync would fail on Windows, because d may only read.
	err = h.do(storage.DiskOp{Kind: storage.Sync, Path: path, File: d}, func() error { return nil })
	return errors.Join(err, d.Close())
}

func (h files) Rename(from, to string) error {
	return h.do(storage.DiskOp{Kind: storage.Rename, Path: from, To: to}, func() error { return os.Rename(from, to) })
}

func (h files) RemoveAll(path string) error {
	return h.do(storage.DiskOp{Kind: storage.Remove, Path: path}, func() error { return os.RemoveAll(path) })
}

func (h files) Mkdir(path string) error {
	return h.do(storage.DiskOp{Kind: storage.Mkdir, Path: path}, func() error { return os.Mkdir(path, 0o700) })
}

// A process that ends while it writes a snapshot leaves changes that the next one removes with their directory.
func TestRemovedDirectoryTakesItsChangesAlong(t *testing.T) {
	dir, disk := t.TempDir(), New(filepath.Join(t.TempDir(), "trash"))
	h, snapshot := files(disk.On(nil).Hook), filepath.Join(dir, "snapshot")
	mkdirErr := h.Mkdir(snapshot)
	f, createErr := h.Create(filepath.Join(snapshot, "a"))
	err := errors.Join(mkdirErr, createErr, f.Close(), h.Rename(f.Name(), filepath.Join(snapshot, "b")),
		h.RemoveAll(snapshot), h.SyncDir(dir), disk.Lose())
	if left, _ := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the power cut has left %v: %v", left, err)
	}
}

// bench is a directory on a disk with faults.
type bench struct {
	t     *testing.T
	dir   string
	disk  *Disk
	power *Power
	files files
}

func newBench(t *testing.T) *bench {
	d := &bench{t: t, dir: filepath.Join(t.TempDir(), "data"), disk: New(filepath.Join(t.TempDir(), "trash"))}
	if err := os.Mkdir(d.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	d.on()
	return d
}

func (d *bench) on() {
	d.power = d.disk.On(nil)
	d.files = d.power.Hook
}

func (d *bench) path(name string) string { return filepath.Join(d.dir, name) }

func (d *bench) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// write writes a file anew, and syncs it if asked to.
func (d *bench) write(name, text string, sync bool) {
	d.t.Helper()
	f, err := d.files.Create(d.path(name))
	d.must(err)
	defer f.Close()
	d.must(d.files.WriteAt(f, []byte(text), 0))
	if sync {
		d.must(d.files.Sync(f))
	}
}

// cut cuts the power and returns the files that are left.
func (d *bench) cut() map[string]string {
	d.t.Helper()
	d.power.Cut()
	d.must(d.disk.Lose())
	d.on()
	left := map[string]string{}
	d.must(filepath.WalkDir(d.dir, func(p string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(p)
		rel, _ := filepath.Rel(d.dir, p)
		left[filepath.ToSlash(rel)] = string(b)
		return err
	}))
	return left
}

func (d *bench) leaves(want map[string]string) {
	d.t.Helper()
	if left := d.cut(); !maps.Equal(left, want) {
		d.t.Errorf("left %q, want %q", left, want)
	}
	if _, err := os.Stat(d.disk.trash); err == nil {
		d.t.Error("the trash is still there")
	}
}

func TestPowerCutLosesUnsyncedChanges(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		do   func(d *bench)
		want map[string]string
	}{
		{"a file without its name", func(d *bench) { d.write("a", "1", true) }, nil},
		{"a name without the bytes", func(d *bench) { d.write("a", "1", false); d.must(d.files.SyncDir(d.dir)) }, map[string]string{"a": ""}},
		{"all of it", func(d *bench) { d.write("a", "1", true); d.must(d.files.SyncDir(d.dir)) }, map[string]string{"a": "1"}},
		{"a second write", func(d *bench) {
			d.write("a", "12345", true)
			d.must(d.files.SyncDir(d.dir))
			f, err := os.OpenFile(d.path("a"), os.O_RDWR, 0)
			d.must(err)
			defer f.Close()
			d.must(d.files.WriteAt(f, []byte("xxxx"), 3))
			d.must(d.files.WriteAt(f, []byte("yy"), 0))
		}, map[string]string{"a": "12345"}},
		{"a file emptied and written again", func(d *bench) {
			d.write("a", "1", true)
			d.must(d.files.SyncDir(d.dir))
			d.write("a", "22", false)
		}, map[string]string{"a": "1"}},
		{"a replacement", func(d *bench) {
			d.write("a", "old", true)
			d.must(d.files.SyncDir(d.dir))
			d.write("a.tmp", "new", true)
			d.must(d.files.Rename(d.path("a.tmp"), d.path("a")))
		}, map[string]string{"a": "old"}},
		{"the bytes of a replacement", func(d *bench) {
			d.write("a", "old", true)
			d.must(d.files.SyncDir(d.dir))
			d.write("a.tmp", "new", false)
			d.must(d.files.Rename(d.path("a.tmp"), d.path("a")))
			d.must(d.files.SyncDir(d.dir))
		}, map[string]string{"a": ""}},
		{"a folder's new name", func(d *bench) {
			d.must(d.files.Mkdir(d.path("s.tmp")))
			d.must(d.files.SyncDir(d.dir))
			d.write("s.tmp/a", "1", true)
			d.must(d.files.SyncDir(d.path("s.tmp")))
			d.must(d.files.Rename(d.path("s.tmp"), d.path("s")))
		}, map[string]string{"s.tmp/a": "1"}},
		{"names in a folder with a new name", func(d *bench) {
			d.must(d.files.Mkdir(d.path("s.tmp")))
			d.write("s.tmp/a", "1", true)
			d.must(d.files.Rename(d.path("s.tmp"), d.path("s")))
			d.must(d.files.SyncDir(d.dir))
		}, nil},
		{"a removal", func(d *bench) {
			d.must(d.files.Mkdir(d.path("s")))
			d.write("s/a", "1", true)
			d.must(d.files.SyncDir(d.path("s")))
			d.must(d.files.SyncDir(d.dir))
			d.must(d.files.RemoveAll(d.path("s")))
		}, map[string]string{"s/a": "1"}},
		{"a removal that was synced", func(d *bench) {
			d.write("a", "1", true)
			d.must(d.files.RemoveAll(d.path("a")))
			d.must(d.files.SyncDir(d.dir))
		}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := newBench(t)
			c.do(d)
			d.leaves(c.want)
		})
	}
}

// A sync that is running at the power cut makes nothing durable and returns an error.
func TestPowerCutDuringSync(t *testing.T) {
	t.Parallel()
	d := newBench(t)
	d.write("a", "1", false)
	d.must(d.files.SyncDir(d.dir))
	d.disk.Slow(time.Hour)
	f, err := os.OpenFile(d.path("a"), os.O_RDWR, 0)
	d.must(err)
	defer f.Close()
	answer := make(chan error, 1)
	begun := make(chan struct{})
	go func() {
		done, err := d.files(storage.DiskOp{Kind: storage.Sync, Path: f.Name(), File: f})
		close(begun)
		if err == nil {
			err = done(f.Sync())
		}
		answer <- err
	}()
	<-begun
	d.power.Cut()
	if err := <-answer; !errors.Is(err, ErrOff) {
		t.Errorf("the sync returns %v", err)
	}
	d.leaves(map[string]string{"a": ""})
}

func TestFailingDisk(t *testing.T) {
	t.Parallel()
	d := newBench(t)
	d.write("a", "1", true)
	d.must(d.files.SyncDir(d.dir))
	for _, broken := range []error{syscall.EIO, syscall.ENOSPC} {
		d.disk.Fail(broken)
		if _, err := d.files.Create(d.path("b")); !errors.Is(err, broken) {
			t.Errorf("create: %v", err)
		}
		if err := d.files.SyncDir(d.dir); !errors.Is(err, broken) {
			t.Errorf("sync: %v", err)
		}
	}
	d.disk.Fail(nil)
	d.write("a", "2", true)
	d.leaves(map[string]string{"a": "2"})
}

// The stores lose only what they have not synced.
func TestPowerCutOfStores(t *testing.T) {
	t.Parallel()
	d := newBench(t)
	open := func(hook storage.DiskHook) (s *storage.Stores, end func()) {
		dir, err := storage.OpenDir(d.dir, hook)
		d.must(err)
		if _, err := os.Stat(d.path("vote")); err != nil {
			d.must(dir.CreateStores(storage.Options{}))
		}
		s, err = dir.OpenStores(storage.Options{})
		d.must(err)
		return s, func() { d.must(errors.Join(s.Close(), dir.Close())) }
	}
	term := func(s *storage.Stores) uint64 {
		n, _ := s.Vote.GetUint64([]byte("CurrentTerm"))
		return n
	}
	s, end := open(d.power.Hook)
	d.must(s.Vote.SetUint64([]byte("CurrentTerm"), 7))
	end()
	d.cut()
	s, end = open(d.power.Hook)
	if n := term(s); n != 7 {
		t.Errorf("term %d, want the 7 that was synced", n)
	}
	end()
	// A store without syncs loses the term.
	s, end = open(func(op storage.DiskOp) (func(error) error, error) {
		if op.Kind == storage.Sync {
			return nil, nil
		}
		return d.power.Hook(op)
	})
	d.must(s.Vote.SetUint64([]byte("CurrentTerm"), 8))
	end()
	d.cut()
	s, end = open(d.power.Hook)
	defer end()
	if n := term(s); n != 7 {
		t.Errorf("term %d, want 7: 8 was never synced", n)
	}
}

// A sync covers the writes that have ended, while another one is running.
func TestSyncCoversEndedWrites(t *testing.T) {
	t.Parallel()
	d := newBench(t)
	d.write("a", "0000", true)
	d.must(d.files.SyncDir(d.dir))
	f, err := os.OpenFile(d.path("a"), os.O_RDWR, 0)
	d.must(err)
	defer f.Close()
	done, err := d.files(storage.DiskOp{Kind: storage.Write, Path: f.Name(), File: f, Offset: 2, Data: []byte("1")})
	d.must(err)
	d.must(d.files.WriteAt(f, []byte("1"), 0))
	d.must(d.files.Sync(f))
	_, err = f.WriteAt([]byte("1"), 2)
	d.must(done(err))
	if left := d.cut()["a"]; !bytes.Equal([]byte(left), []byte("1000")) {
		t.Errorf("left %q", left)
	}
}

// A disk that lies for long must not keep what the node has written and removed meanwhile.
func TestLyingDiskKeepsNoNewFiles(t *testing.T) {
	dir, trash := t.TempDir(), filepath.Join(t.TempDir(), "trash")
	disk := New(trash)
	disk.Lie(true)
	h := files(disk.On(nil).Hook)
	f, err := h.Create(filepath.Join(dir, "segment"))
	err = errors.Join(err, h.WriteAt(f, []byte("entries"), 0), h.Sync(f), f.Close(), h.SyncDir(dir),
		h.RemoveAll(f.Name()), h.SyncDir(dir))
	kept, readErr := os.ReadFile(filepath.Join(trash, "1"))
	err = errors.Join(err, readErr, disk.Lose())
	if left, _ := os.ReadDir(dir); err != nil || len(kept)+len(left) > 0 {
		t.Errorf("the trash had %q, and the power cut has left %v: %v", kept, left, err)
	}
}
