package main

import (
	"context"
	"net"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// These tests give kv names that somebody else has chosen.

// escapes would set the title of a terminal, and hide all later text.
const escapes = "\x1b]0;title\a\x1b[8m"

// expectNoEscapes fails the test if a text has a part of escapes. kv's own colors may be there.
func expectNoEscapes(t *testing.T, what, text string) {
	t.Helper()
	if strings.Contains(text, "\x1b]") || strings.Contains(text, "\a") || strings.Contains(text, "\x1b[8m") {
		t.Errorf("%s prints %q", what, text)
	}
}

// namedEtcd is a member of an etcd whose name, version, alarm and error have the same text.
type namedEtcd struct {
	pb.UnimplementedKVServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
	id      uint64
	text    string
	members []*pb.Member
}

func (e *namedEtcd) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: 7, MemberId: e.id, Revision: 2, RaftTerm: 2}
}

func (e *namedEtcd) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	alarms := []string{e.text}
	return &pb.StatusResponse{Header: e.header(), Leader: 1, RaftTerm: 2, Version: e.text, Errors: alarms}, nil
}

func (e *namedEtcd) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: e.header(), Members: e.members}, nil
}

func (e *namedEtcd) MoveLeader(context.Context, *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	return &pb.MoveLeaderResponse{Header: e.header()}, nil
}

func (e *namedEtcd) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	put := &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: &pb.PutResponse{Header: e.header()}}}
	return &pb.TxnResponse{Header: e.header(), Succeeded: true, Responses: []*pb.ResponseOp{put}}, nil
}

func (e *namedEtcd) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return nil, status.Error(codes.DataLoss, "etcdserver: "+e.text)
}

// startNamedEtcd starts a namedEtcd for each text, and returns the address of the first one, which leads.
func startNamedEtcd(t *testing.T, texts ...string) string {
	members := make([]*pb.Member, len(texts))
	listeners := make([]net.Listener, len(texts))
	for i, text := range texts {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		listeners[i] = l
		members[i] = &pb.Member{ID: uint64(i + 1), Name: text, ClientURLs: []string{"http://" + l.Addr().String()}}
	}
	for i, text := range texts {
		e, server := &namedEtcd{id: members[i].ID, text: text, members: members}, grpc.NewServer()
		pb.RegisterKVServer(server, e)
		pb.RegisterClusterServer(server, e)
		pb.RegisterMaintenanceServer(server, e)
		go server.Serve(listeners[i])
		t.Cleanup(server.Stop)
	}
	return listeners[0].Addr().String()
}

func TestTextsOfEtcdAreEscaped(t *testing.T) {
	t.Parallel()
	address := startNamedEtcd(t, "first"+escapes, "second"+escapes)
	for line, code := range map[string]int{
		"put k v": 0, "leader": 0, "members": 0, "status": 0, "status -all": 0, "ping -n 1": 0,
		"transfer 0000000000000002": 0, "get k": 1, "health": 5,
	} {
		for _, format := range []string{"table", "json"} {
			r := on(t, address, line, "-o", format, "-color", "always")
			r.expect(t, code)
			expectNoEscapes(t, line+" as "+format, r.out+r.err)
		}
	}
}

func TestPrintableNameOfEtcdMemberStays(t *testing.T) {
	t.Parallel()
	const name = "Zürich-1"
	address := startNamedEtcd(t, name)
	for _, format := range []string{"table", "plain", "json", "jsonl", "csv", "raw"} {
		on(t, address, "leader", "-o", format).expect(t, 0, name)
	}
}

func TestClusterNameIsEscaped(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment(), "-bootstrap", "-cluster", "café"+escapes)
	n1.waitWritten(t, "Open a shell")
	expectNoEscapes(t, "the node", n1.text())
	if !strings.Contains(n1.text(), `member of cluster café\x1b]0;title\x07`) {
		t.Errorf("the node does not name its cluster: %q", n1.text())
	}
	file := t.TempDir() + "/backup.kv"
	for _, line := range []string{"status", "health", "backup '" + file + "'", "backup -verify '" + file + "'"} {
		r := on(t, n1.address(), line, "-o", "table", "-color", "always")
		r.expect(t, 0)
		expectNoEscapes(t, line, r.out+r.err)
	}
}
