package etcd

import (
	"context"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"kv/proto/kverr"
)

// login is a user with the token that all members accept.
type login struct {
	user, password string

	token atomic.Pointer[string] // nil before the first login; "" if the cluster has no authentication
	turn  chan struct{}          // has an element during a login
}

// authenticated runs a call with the token. If etcd refuses that, it has not executed the call, which then runs again
// after another login.
func (s server) authenticated(ctx context.Context, run func(context.Context) error) error {
	l := &s.all.login
	if l.user == "" {
		return run(ctx)
	}
	token, err := l.token.Load(), error(nil)
	if token == nil {
		token, err = s.logIn(ctx, nil)
	}
	for attempt := 1; err == nil; attempt++ {
		with := ctx
		if *token != "" {
			with = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token)
		}
		if err = run(with); !needsToken(err) || attempt == 3 {
			break
		}
		if mark := kverr.SentMarkOf(ctx); mark != nil {
			mark.Note(false)
		}
		token, err = s.logIn(ctx, token)
	}
	return err
}

func needsToken(err error) bool {
	return is(err, rpctypes.ErrGRPCInvalidAuthToken) || is(err, rpctypes.ErrGRPCAuthOldRevision) || is(err, rpctypes.ErrGRPCUserEmpty)
}

// logIn replaces a token, unless another call has done that. Each login costs the cluster a hash and a log entry.
func (s server) logIn(ctx context.Context, old *string) (*string, error) {
	l := &s.all.login
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if token := l.token.Load(); token != old {
		return token, nil
	}
	resp, err := pb.NewAuthClient(s.conn).Authenticate(requireLeader(aside(ctx)), &pb.AuthenticateRequest{Name: l.user, Password: l.password})
	if err != nil && !is(err, rpctypes.ErrGRPCAuthNotEnabled) {
		return nil, err
	}
	token := new(resp.GetToken())
	l.token.Store(token)
	return token, nil
}
