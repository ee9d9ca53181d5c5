package auth_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"kv/internal/pki"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// methods returns all RPCs of all services.
func methods() (all []protoreflect.MethodDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage("kv.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			list := f.Services().Get(i).Methods()
			for j := range list.Len() {
				all = append(all, list.Get(j))
			}
		}
		return true
	})
	return all
}

func methodOf(req proto.Message) protoreflect.MethodDescriptor {
	all := methods()
	return all[slices.IndexFunc(all, func(m protoreflect.MethodDescriptor) bool { return m.Input() == req.ProtoReflect().Descriptor() })]
}

// isRaft reports whether only the Raft port serves a method.
func isRaft(m protoreflect.MethodDescriptor) bool {
	return m.Parent().Name() == "Raft" || m.Parent().Name() == "Logs" || m.Parent().Name() == "Reads"
}

func empty(d protoreflect.MessageDescriptor) proto.Message {
	return must(protoregistry.GlobalTypes.FindMessageByName(d.FullName())).New().Interface()
}

// conn sends any request to one port, without the checks and the routing of package client.
type conn struct {
	*grpc.ClientConn
	t   *testing.T
	ctx context.Context
}

// presenting trusts any server. own may be nil.
func presenting(own *pki.Credentials) *tls.Config {
	cfg := pki.ClientTLS(nil, func([]*x509.Certificate) error { return nil })
	if own != nil {
		cfg.Certificates = []tls.Certificate{*own.TLS()}
	}
	return cfg
}

func connect(t *testing.T, address string, own *pki.Credentials) conn {
	c := must(grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(credentials.NewTLS(presenting(own))), testsched.DialOption(t)))
	t.Cleanup(func() { c.Close() })
	return conn{c, t, testContext(t)}
}

func (m *member) as(t *testing.T, own *pki.Credentials) conn { return connect(t, m.KVAddress(), own) }

func (m *member) admin(t *testing.T) conn { return m.as(t, m.credentials()) }

// raft connects to the Raft port, with the metadata of a call from a server ID.
func (m *member) raft(t *testing.T, own *pki.Credentials, from string) conn {
	cluster, _ := m.Cluster()
	return connect(t, m.RaftAddress(), own).with("kv-cluster", cluster, "kv-to", m.id(), "kv-from", from, kvv1.ProtocolKey, fmt.Sprint(kvv1.ProtocolVersion))
}

// process returns what a member sends as kv-process. While the member runs, a call in its name without this value is
// refused as that of a copy.
func (m *member) process(t *testing.T) string {
	resp := m.raft(t, m.credentials(), m.id()).expect(new(kvv1.IdentifyRequest), nil)
	return resp.(*kvv1.IdentifyResponse).GetProcess()
}

// with adds metadata.
func (c conn) with(pairs ...string) conn {
	c.ctx = metadata.AppendToOutgoingContext(c.ctx, pairs...)
	return c
}

// open makes one attempt at a call, and returns its first response. The failure of a call on KV.Stream is an error.
func (c conn) open(req proto.Message) (grpc.ClientStream, proto.Message, error) {
	m := methodOf(req)
	desc := &grpc.StreamDesc{ClientStreams: m.IsStreamingClient(), ServerStreams: m.IsStreamingServer()}
	stream, err := c.NewStream(c.ctx, desc, fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name()))
	if err != nil {
		return nil, nil, kverr.FromStatus(err)
	}
	_ = stream.SendMsg(req) // RecvMsg returns the status
	resp := empty(m.Output())
	if err := receive(stream, resp); err != nil {
		return nil, nil, err
	}
	return stream, resp, nil
}

// exchange sends a further request on an open stream, and returns its error as open does.
func exchange(stream grpc.ClientStream, req proto.Message) error {
	_ = stream.SendMsg(req) // RecvMsg returns the status
	return receive(stream, empty(methodOf(req).Output()))
}

func receive(stream grpc.ClientStream, resp proto.Message) error {
	if err := stream.RecvMsg(resp); err != nil {
		return kverr.FromStatus(err)
	}
	if r, ok := resp.(*kvv1.StreamResponse); ok && r.GetAnswers()[0].GetFailure() != nil {
		return kverr.FromFailure(r.GetAnswers()[0].GetFailure())
	}
	return nil
}

// call retries during elections, which a busy machine may cause at any time.
func (c conn) call(req proto.Message) (resp proto.Message, err error) {
	c.t.Helper()
	var cancel context.CancelFunc
	c.ctx, cancel = context.WithCancel(c.ctx)
	defer cancel()
	await(c.t, "a leader", func() bool {
		_, resp, err = c.open(req)
		return err == nil || kverr.From(err).Code != codes.Unavailable && !errors.Is(err, kverr.ErrLostLeadership)
	})
	return resp, err
}

func (c conn) err(req proto.Message) error {
	_, err := c.call(req)
	return err
}

func (c conn) expect(req proto.Message, want error) proto.Message {
	c.t.Helper()
	resp, err := c.call(req)
	if !errors.Is(err, want) {
		c.t.Fatalf("%T{%.200v}: got error %v, want %v", req, req, err, want)
	}
	return resp
}

// streamed returns a request as a call on KV.Stream, or unchanged if it cannot be one.
func streamed(req proto.Message) proto.Message {
	call := &kvv1.Call{Id: 1}
	switch r := req.(type) {
	case *kvv1.PutRequest:
		call.Request = &kvv1.Call_Put{Put: r}
	case *kvv1.GetRequest:
		call.Request = &kvv1.Call_Get{Get: r}
	case *kvv1.DeleteRequest:
		call.Request = &kvv1.Call_Delete{Delete: r}
	case *kvv1.TxnRequest:
		call.Request = &kvv1.Call_Txn{Txn: r}
	default:
		return req
	}
	return &kvv1.StreamRequest{Calls: []*kvv1.Call{call}}
}

func put(key string) *kvv1.PutRequest { return &kvv1.PutRequest{Key: []byte(key), Value: []byte("v")} }
func get(key string) *kvv1.GetRequest { return &kvv1.GetRequest{Key: []byte(key)} }
