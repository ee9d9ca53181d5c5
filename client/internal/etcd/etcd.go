// Package etcd lets the client use an etcd cluster, 3.4 to 3.7. It intercepts the calls of a connection, and
// translates those of kv's services into etcd's once the server has turned out to be etcd.
package etcd

import (
	"context"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Servers is what a client and its clones know about the addresses at which etcd has answered. It is safe for
// concurrent use. A nil Servers has none.
type Servers struct {
	login login
	*known
}

// known is the part of Servers that does not depend on the user.
type known struct {
	mu     sync.Mutex
	states map[string]*state   // by address; guarded by mu
	left   map[string]bool     // the addresses whose state is that of a server that is no longer there; guarded by mu
	first  map[identity]string // the address at which a member has answered first; guarded by mu
}

// identity names a member.
type identity struct{ cluster, member uint64 }

// New returns Servers that log in as a user, unless that is "". They share all else with earlier, which may be nil.
// A clone with another user must know before its first write that the cluster is etcd, or it could repeat that write.
func New(user, password string, earlier *Servers) *Servers {
	s := &Servers{login: login{user: user, password: password, turn: make(chan struct{}, 1)}}
	if earlier != nil {
		s.known = earlier.known
		return s
	}
	s.known = &known{states: make(map[string]*state), left: make(map[string]bool), first: make(map[identity]string)}
	return s
}

// Has reports whether etcd has answered at an address.
func (s *Servers) Has(address string) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.states[address] != nil && !s.left[address]
}

// HasCluster reports whether the cluster with an ID is etcd; for "", whether any is.
func (s *Servers) HasCluster(id string) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range s.states {
		if id == "" || id == hexID(st.cluster) {
			return true
		}
	}
	return false
}

// ForgetOther forgets that etcd has answered at an address, unless it was the cluster with an ID.
func (s *Servers) ForgetOther(address, id string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.states[address]; st != nil && hexID(st.cluster) != id {
		s.left[address] = true // calls under way still need the state
	}
}

func (s *Servers) state(address string) *state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.states[address]
}

// DialOptions returns the interceptors. The first call of a connection must be for the status.
func (s *Servers) DialOptions() []grpc.DialOption {
	if s == nil {
		return nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(s.interceptUnary), grpc.WithChainStreamInterceptor(s.interceptStream)}
}

// server is the connection to one address.
type server struct {
	all     *Servers
	conn    *grpc.ClientConn
	address string
}

func (s *Servers) server(conn *grpc.ClientConn) server {
	address := strings.TrimPrefix(conn.Target(), "passthrough:///") // see dial.Target
	return server{s, conn, strings.ReplaceAll(address, "%25", "%")}
}

func isKV(method string) bool { return strings.HasPrefix(method, "/kv.") }

// interceptUnary asks for etcd's status only if the server does not know ours, so a kv node gets no further request.
func (s *Servers) interceptUnary(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	srv := s.server(conn)
	if !isKV(method) || !s.Has(srv.address) {
		err := next(ctx, method, req, reply, conn, opts...)
		if method != kvv1.Cluster_Status_FullMethodName || status.Code(err) != codes.Unimplemented {
			return err
		}
	}
	if err := srv.checkCluster(ctx); err != nil {
		return err
	}
	answer, err := srv.unary(ctx, method, req)
	if err == nil {
		set(reply, answer)
	}
	return translate(err)
}

func (s *Servers) interceptStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	srv := s.server(conn)
	if !isKV(method) || !s.Has(srv.address) {
		return next(ctx, desc, conn, method, opts...)
	}
	if err := srv.checkCluster(ctx); err != nil {
		return nil, err
	}
	return &stream{ctx: ctx, server: srv, method: method, messages: make(chan proto.Message)}, nil
}

// set makes the message dst a copy of src.
func set(dst any, src proto.Message) {
	proto.Reset(dst.(proto.Message))
	proto.Merge(dst.(proto.Message), src)
}

// checkCluster refuses a call for another cluster, as a kv node does.
func (s server) checkCluster(ctx context.Context) error {
	md, _ := metadata.FromOutgoingContext(ctx)
	if wanted, st := md.Get("kv-cluster"), s.all.state(s.address); len(wanted) > 0 && st != nil && wanted[0] != hexID(st.cluster) {
		return kverr.ErrClusterMismatch.Withf("the server belongs to etcd cluster %s, not to %s", hexID(st.cluster), wanted[0])
	}
	return nil
}

func (s server) unary(ctx context.Context, method string, req any) (proto.Message, error) {
	switch r := req.(type) {
	case *kvv1.StatusRequest:
		return s.status(ctx)
	case *kvv1.MembersRequest:
		return s.members(ctx)
	case *kvv1.TransferLeadershipRequest:
		return s.transfer(ctx, r)
	case *kvv1.GetRequest:
		return s.get(ctx, r)
	case *kvv1.PutRequest:
		return s.put(ctx, r)
	case *kvv1.DeleteRequest:
		return s.delete(ctx, r)
	case *kvv1.TxnRequest:
		return s.txn(ctx, r)
	case *kvv1.RevertRequest:
		return s.revert(ctx, r)
	case *kvv1.RevisionAtRequest:
		return nil, kverr.ErrUnsupported.Withf("etcd does not record times, so give a revision in place of the time")
	case *kvv1.CompactRequest:
		return s.compact(ctx, r)
	case *kvv1.GrantLeaseRequest:
		return s.grant(ctx, r)
	case *kvv1.KeepAliveLeaseRequest:
		return s.keepAlive(ctx, r)
	case *kvv1.RevokeLeaseRequest:
		return s.revoke(ctx, r)
	case *kvv1.ListLeasesRequest:
		return s.leases(ctx, r)
	case *kvv1.ListUsersRequest:
		return s.users(ctx)
	}
	return nil, unsupported(method)
}

func (s server) stream(ctx context.Context, method string, req any, send sender) error {
	switch r := req.(type) {
	case *kvv1.ListRequest:
		return s.list(ctx, r, send)
	case *kvv1.HistoryRequest:
		return s.history(ctx, r, send)
	case *kvv1.WatchRequest:
		return s.watch(ctx, r, send)
	case *kvv1.ChangesRequest:
		return kverr.ErrUnsupported.Withf("etcd cannot list the changes of a prefix; a watch from a revision can")
	case *kvv1.DifferencesRequest:
		return kverr.ErrUnsupported.Withf("etcd records no authors, and cannot find the changes of one revision")
	}
	return unsupported(method)
}

func unsupported(method string) error {
	return kverr.ErrUnsupported.Withf("etcd has no counterpart of %s", method[strings.LastIndex(method, "/")+1:])
}

// unaryMethod is a method of one of etcd's gRPC clients.
type unaryMethod[Q, R any] = func(context.Context, Q, ...grpc.CallOption) (R, error)

// call makes a unary call of etcd. Unless the member has a leader, it refuses the call at once and for certain, so
// that another member can be tried.
func (s server) call[Q, R any](ctx context.Context, method unaryMethod[Q, R], req Q) (R, error) {
	return s.callLocal(requireLeader(ctx), method, req)
}

// callLocal makes a unary call that needs no leader.
func (s server) callLocal[Q, R any](ctx context.Context, method unaryMethod[Q, R], req Q) (resp R, err error) {
	err = s.authenticated(ctx, func(ctx context.Context) (err error) {
		resp, err = method(ctx, req)
		return err
	})
	return resp, err
}

func requireLeader(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
}

// aside returns the context of a call that prepares a write or follows it. Such a call does not count as sending the
// write; see kverr.SentMark.
func aside(ctx context.Context) context.Context {
	ctx, _ = kverr.WithSentMark(ctx)
	return ctx
}

func (s server) kv() pb.KVClient { return pb.NewKVClient(s.conn) }

func (s server) lease() pb.LeaseClient { return pb.NewLeaseClient(s.conn) }
