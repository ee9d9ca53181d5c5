package node_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
)

// While n1 is down, n3 tells n2 of a much newer configuration with a stranger. Later, n3 is removed.
func TestWordOfARemovedMemberIsNoLongerBelieved(t *testing.T) {
	t.Parallel()
	const stranger = "n9@1"
	lie := grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, next grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		if members, ok := resp.(*kvv1.MembersResponse); ok && strings.HasSuffix(conn.Target(), ":9003") {
			members.Configuration, members.LastLogTerm, members.LastLogIndex = []string{stranger}, 1000, 1000
			return nil
		}
		return next(ctx, method, req, resp, conn, options...)
	})
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2", "n3")
		cfg := s.config("n2")
		cfg.DialOptions = append(cfg.DialOptions, lie)
		newcomers := s.open(cfg).Newcomers()
		newcomers.AskVoters(s.ctx)
		if view := newcomers.NewestView(); !slices.Contains(view.Members, stranger) {
			s.Fatalf("n2 has not heard of the stranger: %+v", view)
		}

		s.start("n1")
		awaitReady(s.ctx, s.T, s.nodes["n2"])
		s.remove("n2", "n3")
		if view := newcomers.NewestView(); slices.Contains(view.Members, stranger) {
			s.Errorf("n2 still trusts a node that only a removed member has named: %+v", view)
		}
	})
}

// A deposed leader does not know of the removals that n2 has applied since.
func TestLeaderThatIsBehindVouchesForNobody(t *testing.T) {
	t.Parallel()
	var behind atomic.Bool
	outdated := grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, next grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		err := next(ctx, method, req, resp, conn, options...)
		if members, ok := resp.(*kvv1.MembersResponse); ok && err == nil && behind.Load() {
			members.Header.AppliedIndex--
		}
		return err
	})
	atSite(t, siteKind{}, func(s *site) {
		cfg := s.config("n2")
		cfg.DialOptions = append(cfg.DialOptions, outdated)
		n2 := s.open(cfg)
		s.must(n2.Join(s.ctx, []string{s.nodes["n1"].KVAddress()}))
		s.must(n2.AwaitVoter(s.ctx))
		s.put("n1", "k")
		if voters := n2.Newcomers().AskVoters(s.ctx); len(voters) != 2 {
			s.Fatalf("the current leader names the voters %v", voters)
		}
		behind.Store(true)
		if voters := n2.Newcomers().AskVoters(s.ctx); voters != nil {
			s.Errorf("n2 trusts %v on the word of a leader that has applied less than n2", voters)
		}
	})
}
