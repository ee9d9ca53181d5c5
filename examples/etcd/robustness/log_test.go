package robustness

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// raftLog records the entries that leaders send. The validation replays the log on etcd's model to learn what watches
// and reads of old revisions must return, and after snapshots no member has the whole log.
type raftLog struct {
	mu      sync.Mutex
	entries map[position]entry
	last    position // the highest index of the highest term
}

type position struct{ term, index uint64 }

type entry struct {
	previous position
	batch    []byte
}

func (l *raftLog) intercept(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, conn, method, options...)
	return recordedStream{stream, l}, err
}

type recordedStream struct {
	grpc.ClientStream
	log *raftLog
}

func (s recordedStream) SendMsg(m any) error {
	if req, ok := m.(*kvv1.AppendEntriesRequest); ok {
		s.log.record(req)
	}
	return s.ClientStream.SendMsg(m)
}

func (l *raftLog) record(req *kvv1.AppendEntriesRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := position{req.GetPrevLogTerm(), req.GetPrevLogIndex()}
	for _, sent := range req.GetEntries() {
		e := entry{previous: at}
		if raft.LogType(sent.GetType()) == raft.LogCommand {
			e.batch = slices.Clone(sent.GetData())
		}
		at = position{sent.GetTerm(), sent.GetIndex()}
		l.entries[at] = e
		if at.term > l.last.term || at.term == l.last.term && at.index > l.last.index {
			l.last = at
		}
	}
}

// commands returns the log of the last leader.
func (l *raftLog) commands(t *testing.T) []*kvv1.Command {
	l.mu.Lock()
	defer l.mu.Unlock()
	var batches [][]byte
	for at := l.last; at.index > 0; at = l.entries[at].previous {
		e, ok := l.entries[at]
		require.True(t, ok, "entry %+v was not recorded", at)
		batches = append(batches, e.batch)
	}
	slices.Reverse(batches)
	var all kvv1.Batch
	require.NoError(t, proto.Unmarshal(slices.Concat(batches...), &all))
	return all.GetCommands()
}

// requests returns the clients' requests in the log, without repetitions and without those that their session has
// abandoned before.
func (l *raftLog) requests(t *testing.T) (requests []model.EtcdRequest) {
	seen, acknowledged := map[[2]uint64]bool{}, map[uint64]uint64{}
	for _, c := range l.commands(t) {
		request, id := translate(c)
		if id == nil {
			continue
		}
		acknowledged[id.Session] = max(acknowledged[id.Session], id.Acknowledged)
		if key := [2]uint64{id.Session, id.Sequence}; !seen[key] && id.Sequence >= acknowledged[id.Session] {
			seen[key] = true
			requests = append(requests, request)
		}
	}
	return requests
}

// translate covers the writes of etcd's traffic. The ID is nil for other commands.
func translate(c *kvv1.Command) (model.EtcdRequest, *kvv1.RequestID) {
	switch op := c.GetOp().(type) {
	case *kvv1.Command_Put:
		return single(&kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: op.Put}}), op.Put.RequestId
	case *kvv1.Command_Delete:
		return single(&kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: op.Delete}}), op.Delete.RequestId
	case *kvv1.Command_Txn:
		return txn(op.Txn), op.Txn.RequestId
	case *kvv1.Command_Compact:
		r := &model.CompactRequest{Revision: int64(op.Compact.Revision)}
		return model.EtcdRequest{Type: model.Compact, Compact: r}, op.Compact.RequestId
	case *kvv1.Command_GrantLease:
		r := &model.LeaseGrantRequest{LeaseID: int64(op.GrantLease.Lease)}
		return model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: r}, op.GrantLease.RequestId
	case *kvv1.Command_RevokeLease:
		r := &model.LeaseRevokeRequest{LeaseID: int64(op.RevokeLease.Lease)}
		return model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: r}, op.RevokeLease.RequestId
	}
	return model.EtcdRequest{}, nil
}

func single(op *kvv1.RequestOp) model.EtcdRequest {
	return txn(&kvv1.TxnRequest{Success: []*kvv1.RequestOp{op}})
}

func txn(r *kvv1.TxnRequest) model.EtcdRequest {
	out := &model.TxnRequest{OperationsOnSuccess: writes(r.Success), OperationsOnFailure: writes(r.Failure)}
	for _, c := range r.Compare {
		condition := model.EtcdCondition{Key: string(c.Key)}
		if c.Field == kvv1.Compare_FIELD_VERSION {
			condition.ExpectedVersion = int64(c.Number)
		} else {
			condition.ExpectedRevision = int64(c.Number)
		}
		out.Conditions = append(out.Conditions, condition)
	}
	return model.EtcdRequest{Type: model.Txn, Txn: out}
}

func writes(ops []*kvv1.RequestOp) (out []model.EtcdOperation) {
	for _, op := range ops {
		if r := op.GetPut(); r != nil {
			put := model.PutOptions{Key: string(r.Key), Value: model.ToValueOrHash(string(r.Value)), LeaseID: int64(r.Lease)}
			out = append(out, model.EtcdOperation{Type: model.PutOperation, Put: put})
		} else if r := op.GetDelete(); r != nil {
			out = append(out, model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: string(r.Key)}})
		}
	}
	return out
}
