package client_test

import (
	"context"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// backups is the service of a member that has three users and three leases. It sends one of each in a page.
type backups struct {
	kvv1.UnimplementedBackupsServer
	*member
	recorded atomic.Int64
}

// serveBackups starts a member with that service. It lists only another member, at an address without a listener.
func serveBackups(t *testing.T) *backups {
	l := must.Get(testsched.TCP(t).Listen("127.0.0.1:0"))
	b := &backups{member: &member{name: "n1", address: l.Addr().String(), cluster: "c"}}
	advertised := table(&member{name: "n2", address: deadAddress(t), cluster: "c"})
	b.members = func() (*kvv1.MembersResponse, error) { return advertised, nil }
	server := grpc.NewServer()
	kvv1.RegisterClusterServer(server, b.member)
	kvv1.RegisterBackupsServer(server, b)
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return b
}

func (b *backups) Backup(_ *kvv1.BackupRequest, stream kvv1.Backups_BackupServer) error {
	for id := range uint64(3) {
		part := &kvv1.BackupPart{Users: []*kvv1.User{{Id: id + 1}}, Leases: []*kvv1.BackupLease{{Lease: id + 1}}}
		if err := stream.Send(&kvv1.BackupResponse{Header: b.header(), Part: part}); err != nil {
			return err
		}
	}
	return nil
}

func (b *backups) RecordBackup(context.Context, *kvv1.RecordBackupRequest) (*kvv1.RecordBackupResponse, error) {
	b.recorded.Add(1)
	return &kvv1.RecordBackupResponse{Header: b.header()}, nil
}

func TestBackupStateHasAllPages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		_, state, err := newClient(t, []string{serveBackups(t).address}).BackupState(t.Context())
		if err != nil || len(state.GetUsers()) != 3 || len(state.GetLeases()) != 3 {
			t.Errorf("%v: %v", state, err)
		}
	})
}

// Behind a load balancer, the client reaches no member at the address that the member advertises.
func TestBackupIsRecordedBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		b := serveBackups(t)
		if err := newClient(t, []string{b.address}).RecordBackup(t.Context()); err != nil || b.recorded.Load() != 1 {
			t.Errorf("the backup was recorded %d times: %v", b.recorded.Load(), err)
		}
	})
}
