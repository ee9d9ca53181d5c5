package transport

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"google.golang.org/grpc"

	"kv/node/replication"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// chunkBytes is how much of a snapshot one message carries. It arrives within the timeout for snapshots on the slowest link.
const chunkBytes = 128 << 10

// castagnoli is the polynomial of CRC-32C, which processors compute in hardware.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sendChunks sends the header and the data. The end of the stream tells the receiver that it has all.
func sendChunks(h *kvv1.SnapshotHeader, data io.Reader, send func(*kvv1.InstallSnapshotRequest) error) error {
	header := &kvv1.InstallSnapshotRequest_Header{Header: h}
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
		if offset > h.GetSize() || atEnd && offset != h.GetSize() {
			return fmt.Errorf("snapshot has %d bytes, expected %d", offset, h.GetSize())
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
	header := first.GetHeader()
	if err := s.checkSender(stream.Context(), header.GetCaller()); err != nil {
		return kverr.ToStatus(err)
	}
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(errors.New("the snapshot call ended"))
	own := s.t.calls.context() // CancelCalls ends incoming snapshots, too
	defer context.AfterFunc(own, func() { cancel(context.Cause(own)) })()

	data, pipe := io.Pipe()
	context.AfterFunc(ctx, func() { pipe.CloseWithError(context.Cause(ctx)) })
	r := &chunkReader{
		stream: stream, size: header.GetSize(), idle: s.t.replicator.Timeouts.Snapshot,
		stalled: func() { cancel(replication.ErrSnapshotStalled) },
	}
	s.t.wg.Go(func() { r.copyTo(pipe) }) // ends with the stream, at the end of the handler
	resp, err := s.t.replicator.HandleSnapshot(ctx, header, data)
	if err != nil {
		return kverr.ToStatus(err)
	}
	return stream.SendAndClose(resp)
}

// chunkReader receives and checks the chunks of a snapshot.
type chunkReader struct {
	stream  kvv1.Raft_InstallSnapshotServer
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
