package peers

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protodelim"

	"kv/node/fsm"
	"kv/node/members/join"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// `kv init -from` sends a full backup to the founder, which builds the state in memory and founds nothing before it has all.

// Backup yields the parts of a full backup, or at last an error. It can be iterated more than once.
type Backup = iter.Seq2[*kvv1.BackupPart, error]

const (
	// chunkBytes is the size of the messages. It is below any limit of a client port, which a single value may exceed.
	chunkBytes = 32 << 10
	// maxPartBytes allows for the largest key and value.
	maxPartBytes = 2 * fsm.MaxItemBytes
)

// restoredID returns the ID of a cluster that begins with a backup. Its first half is that of a random ID, so each restore
// makes another cluster. The second shows the backup, so that `kv init` can tell from any member what an interrupted run founded.
func restoredID(random string, head *kvv1.BackupHead) string {
	const half = 8
	sum := sha256.Sum256(fmt.Appendf(nil, "%.*s %q %d %d", half, random, head.GetClusterId(), head.GetRevision(), head.GetTimeMs()))
	return fmt.Sprintf("%.*s%x", half, random, sum[:half/2])
}

// headOf returns the head of a backup.
func headOf(backup Backup) (*kvv1.BackupHead, error) {
	for part, err := range backup {
		if err != nil || part.GetHead() != nil {
			return part.GetHead(), err
		}
	}
	return nil, errors.New("the backup is empty")
}

// checkRestored returns an error if the node at an address has a cluster that this run must not report as its work.
// A run may report a cluster that it has founded, or a cluster from the same backup that it has seen unopened, as after
// an interrupted run. Any other cluster may have changed since its restore.
//
// An empty node proves nothing, because it may be about to join a cluster that has run for a week. Nor does a member
// that is not complete: it may be starting, or have been down when the cluster opened. So the run asks the founder,
// which has added the other voters.
func (i *Init) checkRestored(ctx context.Context, address string, node *kvv1.DescribeResponse) error {
	const advice = "`kv init -from` never replaces data; `kv restore` loads the keys into a running cluster"
	id, name := node.GetClusterId(), node.GetClusterName()
	switch {
	case id == "": // the founder may have an unopened cluster, which can open as soon as this node joins
	case id != restoredID(id, i.head):
		return kverr.ErrAlreadyMember.Withf("cluster %q exists, and nothing was restored: %s", name, advice)
	case i.founded || id == i.unopened:
		return nil
	case node.GetComplete() || node.GetNotReady() == "":
		return kverr.ErrAlreadyMember.Withf("cluster %q was restored from this backup earlier, "+
			"and may have changed since: %s", name, advice)
	}
	if founder := founderOf(node, address); founder != address {
		ctx, cancel := context.WithTimeout(ctx, describeTimeout)
		defer cancel()
		node, _ = i.describe(ctx, founder, &kvv1.DescribeRequest{CheckReady: true}) // the next attempt asks again
	}
	if node.GetUnopened() {
		i.unopened = node.GetClusterId()
	}
	return nil
}

// sendBackup sends the parts, and then that they are complete. It returns io.EOF if the founder has answered already.
func sendBackup(stream grpc.ClientStreamingClient[kvv1.FoundRequest, kvv1.FoundResponse], backup Backup) error {
	out := bufio.NewWriterSize(chunkWriter{stream}, chunkBytes)
	for part, err := range backup {
		if err != nil {
			return kverr.ErrInvalid.Withf("%v", err)
		}
		if _, err := protodelim.MarshalTo(out, part); err != nil {
			return err
		}
	}
	if err := out.Flush(); err != nil {
		return err
	}
	return stream.Send(&kvv1.FoundRequest{Complete: true})
}

type chunkWriter struct {
	stream grpc.ClientStreamingClient[kvv1.FoundRequest, kvv1.FoundResponse]
}

func (w chunkWriter) Write(data []byte) (n int, _ error) {
	for chunk := range slices.Chunk(data, chunkBytes) {
		if err := w.stream.Send(&kvv1.FoundRequest{Chunk: chunk}); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}

// chunkReader reads what sendBackup sends. It returns io.EOF only after the last message has said that it is the last.
type chunkReader struct {
	stream   grpc.ClientStreamingServer[kvv1.FoundRequest, kvv1.FoundResponse]
	rest     []byte
	complete bool
}

func (r *chunkReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.complete {
			return 0, io.EOF
		}
		req, err := r.stream.Recv()
		if errors.Is(err, io.EOF) {
			return 0, io.ErrUnexpectedEOF
		} else if err != nil {
			return 0, kverr.FromStatus(err)
		}
		r.rest, r.complete = req.GetChunk(), req.GetComplete()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// restore gives a new cluster the state of the backup that follows in a stream. That may take long, so the caller must
// check the peers again.
func (s *Service) restore(stream grpc.ClientStreamingServer[kvv1.FoundRequest, kvv1.FoundResponse], head *kvv1.BackupHead, cluster *join.Cluster) error {
	if _, err := s.checkPeers(stream.Context()); err != nil {
		return err
	}
	if s.MaxClusterVersion < kvv1.Version3 { // below it the revision cannot jump
		return kverr.ErrInvalid.Withf("node %q must run without -max-cluster-version to restore a backup", s.Self.GetName())
	}
	in := bufio.NewReaderSize(&chunkReader{stream: stream}, chunkBytes)
	cluster.ID = restoredID(cluster.ID, head)
	set := &kvv1.SetClusterCommand{Id: cluster.ID, Name: cluster.Name, Version: s.MaxClusterVersion}
	state, err := fsm.FromBackup(set, head, func(yield func(*kvv1.BackupPart, error) bool) {
		for {
			part := new(kvv1.BackupPart)
			err := protodelim.UnmarshalOptions{MaxSize: maxPartBytes}.UnmarshalFrom(in, part)
			if errors.Is(err, io.EOF) || !yield(part, err) {
				return
			}
		}
	})
	if err == nil {
		state.SkipRevisions(kvv1.ClockJump(head.GetRevision(), time.Now()))
	}
	if err != nil && !errors.As(err, new(*kverr.Error)) {
		return kverr.ErrInvalid.Withf("the backup cannot be restored: %v", err)
	}
	cluster.Backup = &join.Backup{State: state, Time: time.UnixMilli(head.GetTimeMs())}
	return err
}
