package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// chunkBytes is how much of a snapshot one message carries. It arrives within limits.snapshotIdle on the slowest link.
const chunkBytes = 128 << 10

// castagnoli is the polynomial of CRC-32C, which processors compute in hardware.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errSnapshotStalled is the cause of a snapshot call that made no progress for too long.
var errSnapshotStalled = errors.New("the snapshot made no progress")

// InstallSnapshot sends args.Size bytes of data to a follower and waits until it has restored them. It fails if data
// has another length, if the follower waits 10 s for a chunk, or if it stops making progress and answering heartbeats.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	ctx := t.calls.context()
	out, err := t.sendSnapshot(id, target, args, data)
	if err == nil {
		err = t.checkTerm(out.GetTerm())
	}
	t.cfg.Observer.SnapshotMoved(SnapshotMove{Peer: id, Sent: true, Index: args.LastLogIndex, Term: args.LastLogTerm, Bytes: args.Size, Err: err})
	if err != nil {
		t.awaitReturn(ctx, id, args.Term, func() {})
		return err
	}
	*resp = snapshotResponseFromProto(out)
	t.observeTerm(id, resp.Term)
	return nil
}

func (t *Transport) sendSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, data io.Reader) (*kvv1.InstallSnapshotResponse, error) {
	c := call{name: "install snapshot", id: id, target: target}
	p, err := t.receiver(c)
	if err != nil {
		return nil, err
	}
	t.followers.sendingSnapshot(id, args.Term, args.LastLogIndex)
	ctx, cancel := context.WithCancelCause(t.calls.context())
	defer cancel(nil)
	// Buffers hide the progress of the chunks for long on a slow link. The receiver sees it, and ends a call without any.
	watchdog := t.newWatchdog(p, id, args.Term, func() { cancel(errSnapshotStalled); p.bulk.reset() })
	defer watchdog.stop()
	watchdog.expect(t.limits.snapshotIdle, 0)

	stream, err := kvv1.NewRaftClient(p.bulk).InstallSnapshot(ctx)
	if err != nil {
		return nil, callError(ctx, c, err)
	}
	err = sendChunks(args, data, func(m *kvv1.InstallSnapshotRequest) error {
		defer watchdog.expect(t.limits.snapshotIdle, forever)
		return stream.Send(m)
	})
	if err != nil && !errors.Is(err, io.EOF) { // io.EOF: the receiver has answered already
		return nil, callError(ctx, c, err)
	}
	watchdog.expect(t.limits.snapshotAnswer, forever)
	out, err := stream.CloseAndRecv()
	if err != nil {
		return nil, callError(ctx, c, err)
	}
	return out, nil
}

// sendChunks sends the header and the data. The end of the stream tells the receiver that it has all.
func sendChunks(args *raft.InstallSnapshotRequest, data io.Reader, send func(*kvv1.InstallSnapshotRequest) error) error {
	header := &kvv1.InstallSnapshotRequest_Header{Header: snapshotHeaderToProto(args)}
	if err := send(&kvv1.InstallSnapshotRequest{Part: header}); err != nil {
		return err
	}
	for offset := int64(0); ; {
		buf := make([]byte, chunkBytes) // a new one, because interceptors may keep the last
		n, err := io.ReadFull(data, buf)
		atEnd := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !atEnd {
			return fmt.Errorf("read snapshot at byte %d: %w", offset+int64(n), err)
		}
		if n > 0 {
			chunk := &kvv1.SnapshotChunk{Data: buf[:n], Crc: crc32.Checksum(buf[:n], castagnoli), Offset: offset}
			if err := send(&kvv1.InstallSnapshotRequest{Part: &kvv1.InstallSnapshotRequest_Chunk{Chunk: chunk}}); err != nil {
				return err
			}
			offset += int64(n)
		}
		if offset > args.Size || atEnd && offset != args.Size {
			return fmt.Errorf("snapshot has %d bytes, expected %d", offset, args.Size)
		}
		if atEnd {
			return nil
		}
	}
}

// InstallSnapshot implements kvv1.RaftServer. Raft reads the data from a pipe, into which a goroutine writes the chunks.
// If anything is wrong with them, Raft's read fails and Raft discards the snapshot.
func (s *service) InstallSnapshot(stream grpc.ClientStreamingServer[kvv1.InstallSnapshotRequest, kvv1.InstallSnapshotResponse]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	if err := cmp.Or(s.checkSender(stream.Context(), first.GetHeader().GetCaller()), s.t.checkSnapshot(first.GetHeader())); err != nil {
		return kverr.ToStatus(err)
	}
	req := snapshotHeaderFromProto(first.GetHeader())
	s.t.observeTerm(raft.ServerID(req.ID), req.Term)
	// An append between hasLog and the installation could take the state beyond the snapshot, which would take it back.
	if err := s.t.lockLog(stream.Context()); err != nil {
		return kverr.ToStatus(err)
	}
	defer s.t.unlockLog()
	if has, err := s.hasLog(stream.Context(), req); err != nil {
		return kverr.ToStatus(err)
	} else if has.Success {
		return stream.SendAndClose(snapshotResponseToProto(&raft.InstallSnapshotResponse{RPCHeader: has.RPCHeader, Term: has.Term, Success: true}))
	}
	resp, err := s.install(stream, req)
	s.t.cfg.Observer.SnapshotMoved(SnapshotMove{Peer: raft.ServerID(req.ID), Index: req.LastLogIndex, Term: req.LastLogTerm, Bytes: req.Size, Err: err})
	if err != nil {
		return kverr.ToStatus(err)
	}
	return stream.SendAndClose(snapshotResponseToProto(resp))
}

// hasLog returns Raft's answer to an AppendEntries without entries, which succeeds if the log has the last entry of a
// snapshot. The snapshot is not needed then (section 7 of the Raft paper). Raft would install it all the same, remove
// the entries after it, and panic when it applies the next one.
func (s *service) hasLog(ctx context.Context, snapshot *raft.InstallSnapshotRequest) (*raft.AppendEntriesResponse, error) {
	req := &raft.AppendEntriesRequest{
		RPCHeader: snapshot.RPCHeader, Term: snapshot.Term, PrevLogEntry: snapshot.LastLogIndex, PrevLogTerm: snapshot.LastLogTerm,
	}
	s.t.cfg.Received(req)
	return deliver[raft.AppendEntriesResponse](ctx, s.t, req, nil, nil)
}

func (s *service) install(stream chunkStream, req *raft.InstallSnapshotRequest) (*raft.InstallSnapshotResponse, error) {
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	own := s.t.calls.context() // CancelCalls ends incoming snapshots, too
	defer context.AfterFunc(own, func() { cancel(context.Cause(own)) })()

	data, pipe := io.Pipe()
	unlink := context.AfterFunc(ctx, func() { pipe.CloseWithError(context.Cause(ctx)) })
	defer func() {
		if unlink() {
			pipe.CloseWithError(errors.New("the snapshot call ended"))
		}
	}()
	r := &chunkReader{stream: stream, size: req.Size, idle: s.t.limits.snapshotIdle, stalled: func() { cancel(errSnapshotStalled) }}
	s.t.wg.Go(func() { r.copyTo(pipe) }) // ends with the stream, at the end of the handler
	return deliver[raft.InstallSnapshotResponse](ctx, s.t, req, data, nil)
}

// chunkStream is the part of the gRPC stream that chunkReader needs.
type chunkStream interface {
	Context() context.Context
	Recv() (*kvv1.InstallSnapshotRequest, error)
}

// chunkReader receives and checks the chunks of a snapshot.
type chunkReader struct {
	stream  chunkStream
	size    int64 // from the header
	offset  int64 // of the next chunk
	idle    time.Duration
	stalled func() // called if no chunk comes within idle
}

func (r *chunkReader) copyTo(pipe *io.PipeWriter) {
	for {
		data, err := r.next()
		if err != nil {
			pipe.CloseWithError(err) // io.EOF after the last chunk
			return
		}
		if _, err := pipe.Write(data); err != nil {
			return // the call has ended
		}
		r.offset += int64(len(data))
	}
}

// next returns the data of the next chunk, or io.EOF if the snapshot is complete.
func (r *chunkReader) next() ([]byte, error) {
	watchdog := time.AfterFunc(r.idle, r.stalled)
	m, err := r.stream.Recv()
	watchdog.Stop()
	switch {
	case errors.Is(err, io.EOF) && r.offset == r.size:
		return nil, io.EOF
	case errors.Is(err, io.EOF):
		return nil, fmt.Errorf("snapshot ended after %d of %d bytes", r.offset, r.size)
	case err != nil:
		return nil, fmt.Errorf("receive snapshot at byte %d: %w", r.offset, kverr.FromStatus(err))
	}
	c := m.GetChunk()
	data := c.GetData()
	switch {
	case len(data) == 0:
		return nil, fmt.Errorf("snapshot message at byte %d has no data", r.offset)
	case c.GetOffset() != r.offset:
		return nil, fmt.Errorf("snapshot chunk starts at byte %d, expected byte %d", c.GetOffset(), r.offset)
	case int64(len(data)) > r.size-r.offset:
		return nil, fmt.Errorf("snapshot is longer than %d bytes", r.size)
	case crc32.Checksum(data, castagnoli) != c.GetCrc():
		return nil, fmt.Errorf("snapshot chunk at byte %d has the wrong checksum", r.offset)
	}
	return data, nil
}
