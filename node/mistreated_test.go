package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/client"
	"kv/client/backup"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// image is the files and folders of a data directory, by their paths within it. A folder has nil.
type image map[string][]byte

func imageOf(dir string) image {
	files := make(image)
	must(0, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && path != "." {
			if files[path] = nil; !e.IsDir() {
				files[path], err = os.ReadFile(filepath.Join(dir, path))
			}
		}
		return err
	}))
	return files
}

// writeTo makes a directory have exactly the image.
func (files image) writeTo(dir string) {
	must(0, errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)))
	for path, data := range files {
		if path = filepath.Join(dir, path); data == nil {
			must(0, os.MkdirAll(path, 0o700))
		} else {
			must(0, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)))
		}
	}
}

// with returns a copy of the image in which a file or folder is that of another image, or is missing as it is there.
func (files image) with(part string, from image) image {
	changed := maps.Clone(files)
	isWithin := func(path string, _ []byte) bool { return path == part || strings.HasPrefix(path, part+"/") }
	maps.DeleteFunc(changed, isWithin)
	for path, data := range from {
		if isWithin(path, nil) {
			changed[path] = data
		}
	}
	return changed
}

func (files image) equal(other image) bool { return maps.EqualFunc(files, other, bytes.Equal) }

// mistreatments returns what may become of a directory if one of its parts is mistreated.
func (files image) mistreatments(part string, olderCopies []image) map[string]image {
	all := map[string]image{"deleted": files.with(part, nil)}
	if data := files[part]; data == nil {
		all["emptied"] = files.with(part, image{part: nil})
	} else {
		written := len(bytes.TrimRight(data, "\x00"))
		all["emptied"] = files.with(part, image{part: {}})
		all["cut in the middle"] = files.with(part, image{part: data[:written/2]})
		all["cut before its last sector"] = files.with(part, image{part: data[:max(written-1, 0)/512*512]})
	}
	for i, older := range olderCopies {
		_, existed := older[part]
		if changed := files.with(part, older); existed && !changed.equal(files) {
			all[fmt.Sprint("replaced by copy ", i+1)] = changed
		}
	}
	return all
}

// life is what the only member n1 of a cluster has done.
type life struct {
	kind        siteKind
	secret      []byte
	keys        []string // in the order of their confirmation
	snapshotted int      // how many of the keys the newest snapshot has
	revision    uint64   // of the last key
	olderCopies []image
	last        image

	beganWithSnapshot bool // the log has never had the first entries
}

// live lets n1 write keys over several terms, and kills it. It then has two snapshots, and after them a log of two
// segments.
func (l *life) live(s *site) {
	write := func(count, size int) {
		awaitReady(s.ctx, s.T, s.nodes["n1"])
		for range count {
			key := fmt.Sprint("k", len(l.keys))
			request := &kvv1.PutRequest{Key: []byte(key), Value: bytes.Repeat([]byte("v"), size)}
			l.revision = must(whenLed(s.ctx, api(s.T, s.nodes["n1"]).Put, request)).GetHeader().GetRevision()
			l.keys = append(l.keys, key)
		}
	}
	copyDirectory := func() {
		s.kill("n1")
		l.olderCopies = append(l.olderCopies, imageOf(s.dir("n1")))
		s.start("n1")
	}
	write(1, 1)
	s.compact("n1")
	copyDirectory()
	write(1, 1)
	s.kill("n1") // the vote of that copy is two terms behind the next snapshot
	s.start("n1")
	write(1, 1)
	s.compact("n1")
	l.snapshotted = len(l.keys)
	write(1, 1)
	copyDirectory()
	write(4, 20<<10)
	copyDirectory()
	write(2, 1)
	s.kill("n1")
	l.kind, l.last = s.siteKind, imageOf(s.dir("n1"))
	l.secret, _ = os.ReadFile(s.secret) // not every site has one
	for _, segment := range must(filepath.Glob(filepath.Join(s.dir("n1"), "log", "*.seg")))[:2] {
		if len(bytes.TrimRight(must(os.ReadFile(segment)), "\x00")) <= 512 {
			s.Fatalf("%s has no entries", segment)
		}
	}
}

// at runs a test at a site where n1 is down, and has a directory.
func (l *life) at(t *testing.T, files image, test func(*site)) {
	testsched.Virtual(t, func(t *testing.T) {
		s := &site{T: t, ctx: testContext(t), siteKind: l.kind, root: t.TempDir(), nodes: map[string]*node.Node{}}
		if l.secret != nil {
			s.secret = s.dir("secret")
			s.must(os.WriteFile(s.secret, l.secret, 0o600))
		}
		files.writeTo(s.dir("n1"))
		test(s)
	})
}

// fullBackup returns a full backup of an open cluster, for node.Init.From.
func (s *site) fullBackup(name string) func(func(*kvv1.BackupPart, error) bool) {
	options := []client.Option{client.WithDialOptions(testsched.DialOption(s.T))}
	if s.secret != "" {
		options = append(options, client.WithTLS(must(node.SecretTLS(s.secret))))
	}
	c := must(client.Dial([]string{s.nodes[name].KVAddress()}, options...))
	defer c.Close()
	var file bytes.Buffer
	must(backup.Write(s.ctx, backup.Of(c), &file, backup.Options{Full: true}))
	return func(yield func(*kvv1.BackupPart, error) bool) {
		must(backup.NewReader(bytes.NewReader(file.Bytes()))).Parts()(yield)
	}
}

func TestMistreatedDirectory(t *testing.T) {
	t.Parallel()
	mistreatEachPart(t, siteKind{}, func(*site, *life) {})
}

func TestMistreatedDirectoryOfOtherClusters(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	t.Run("secured", func(t *testing.T) { mistreatEachPart(t, siteKind{secured: true}, func(*site, *life) {}) })
	t.Run("restored", func(t *testing.T) {
		mistreatEachPart(t, siteKind{secured: true, peers: true}, func(s *site, l *life) {
			s.put("n1", "in the backup")
			from := s.fullBackup("n1")
			s.kill("n1")
			s.must(os.RemoveAll(s.dir("n1")))
			s.start("n1")
			s.kill("n1")
			l.keys, l.olderCopies = []string{"in the backup"}, []image{imageOf(s.dir("n1"))}
			s.start("n1")
			cfg := s.config("n1")
			must(node.Init{Addresses: cfg.Peers, SecretFile: s.secret, From: from, Network: cfg.Network}.Run(s.ctx))
		})
	})
	t.Run("recovered", func(t *testing.T) {
		mistreatEachPart(t, siteKind{}, func(s *site, l *life) {
			s.join("n1", "n2")
			s.put("n1", "before the recovery")
			s.kill("n1", "n2")
			l.keys, l.olderCopies = []string{"before the recovery"}, []image{imageOf(s.dir("n1"))}
			s.must(s.recover("n1"))
			s.start("n1")
		})
	})
}

// mistreatEachPart mistreats each file and folder of a directory in each way. The member has every confirmed write, or
// it is refused. The cluster begins with what begin does.
func mistreatEachPart(t *testing.T, kind siteKind, begin func(*site, *life)) {
	l := new(life)
	atSite(t, kind, func(s *site) {
		begin(s, l)
		l.beganWithSnapshot = len(l.keys) > 0
		l.live(s)
	})
	for part := range l.last {
		for how, files := range l.last.mistreatments(part, l.olderCopies) {
			t.Run(part+" "+how, func(t *testing.T) {
				l.at(t, files, func(s *site) { l.expectWholeOrRefused(s, part) })
			})
		}
	}
}

func (l *life) expectWholeOrRefused(s *site, part string) {
	// What a crash has left must survive a refusal, too.
	for _, leftover := range []string{"member.json.tmp", "log/00000000000000ff.seg", "snapshots/9-99-9.tmp"} {
		_ = os.WriteFile(filepath.Join(s.dir("n1"), leftover), []byte{0}, 0o600) // its folder may be missing
	}
	before := imageOf(s.dir("n1"))
	cfg := s.config("n1")
	cfg.Host, cfg.ExtraHosts = "127.0.0.1", []string{"kv.example.com"} // a start that succeeds remembers these
	n, refusal := node.Open(cfg)
	if refusal == nil {
		s.nodes["n1"] = n
		defer n.Kill()
		for _, key := range l.keys {
			s.expectKey("n1", key)
		}
		s.compact("n1") // fails if a term is used again
		return
	}
	topmost, _, _ := strings.Cut(part, "/")
	cause, _, _ := strings.Cut(strings.ReplaceAll(refusal.Error(), s.root, ""), "\nIf a part")
	if !errors.Is(refusal, storage.ErrCorrupt) || !strings.Contains(cause, topmost) {
		s.Errorf("the refusal does not name %s as damaged: %v", topmost, refusal)
	}
	r, err := s.config("n1").OpenRecovery(s.ctx)
	if err == nil {
		s.must(r.Close())
	}
	if !imageOf(s.dir("n1")).equal(before) {
		s.Fatal("the refusal or a dry run has changed the directory")
	}
	switch isCopied := topmost == "FORMAT" || strings.HasSuffix(topmost, ".key"); {
	case isCopied && !strings.Contains(fmt.Sprint(err), "copy"):
		s.Errorf("kv recover does not ask for a copy of %s: %v", part, err)
	case isCopied:
	case topmost == "snapshots":
		l.expectSnapshotGivenUp(s, part, err)
	case topmost == "log" && !strings.HasSuffix(part, "meta"):
		l.expectRecovered(s, l.snapshotted)
	default:
		l.expectRecovered(s, len(l.keys))
	}
}

// expectSnapshotGivenUp follows the advice for a member whose newest snapshot is gone or damaged. refusal is that of kv
// recover. The oldest segment still has the entries that the snapshots have replaced.
func (l *life) expectSnapshotGivenUp(s *site, part string, refusal error) {
	switch said := fmt.Sprint(refusal); {
	case strings.Contains(said, "move the damaged snapshot away"):
		s.replacePart("n1", strings.Join(strings.Split(part, "/")[:2], "/"), nil)
		l.expectRecovered(s, len(l.keys))
	case part != "snapshots" || !l.beganWithSnapshot:
		l.expectRecovered(s, len(l.keys))
	case refusal == nil: // an older copy has a snapshot
		l.expectRecovered(s, 1)
	default:
		s.expectError(refusal, "has no data to recover", "restore a backup")
	}
}

// expectRecovered recovers n1, and checks that it has at least the first keys, and no key after a missing one.
func (l *life) expectRecovered(s *site, atLeast int) {
	r := must(s.config("n1").OpenRecovery(s.ctx))
	s.must(errors.Join(r.Run(), r.Close()))
	if r.Keys < atLeast || r.Secured != s.secured {
		s.Errorf("%d keys are recovered, want at least %d; secured: %v", r.Keys, atLeast, r.Secured)
	}
	s.start("n1")
	for _, key := range l.keys[:r.Keys] {
		s.expectKey("n1", key)
	}
	if revision := put(s.ctx, s.T, s.nodes["n1"], "next", "v"); revision <= l.revision {
		s.Errorf("revision %d is used, although the lost writes have reached %d", revision, l.revision)
	}
}
