package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/internal/pki"
	"kv/repl/load"
)

// opTimeout bounds one operation on any system.
const opTimeout = 5 * time.Second

// etcdSystem is three members of etcd. Each is this program, started with memberCommand.
type etcdSystem struct{ cluster }

func (s *etcdSystem) start(ctx context.Context, dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ports, err := s.choosePorts()
	if err != nil {
		return err
	}
	var names, peers []string
	for i, port := range ports {
		names = append(names, fmt.Sprintf("e%d", i+1))
		peers = append(peers, names[i]+"="+s.url(port.advertise))
	}
	for i, name := range names {
		args := []string{memberCommand, name, filepath.Join(dir, name),
			s.url(s.addresses[i]), s.url(ports[i].listen), s.url(ports[i].advertise), strings.Join(peers, ",")}
		if s.ca != nil {
			if _, err := s.ca.issue(pki.Member, name); err != nil {
				return err
			}
			ca, cert, key := s.ca.files(name)
			args = append(args, ca, cert, key)
		}
		p := &process{name: name, log: filepath.Join(dir, name+".log"), port: ports[i], command: func() *exec.Cmd {
			return exec.Command(self, args...)
		}}
		s.members = append(s.members, p)
		if err := p.start(); err != nil {
			return err
		}
	}
	return await(ctx, s.members, s.recovered)
}

func dialEtcd(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: opTimeout, Logger: zap.NewNop()})
}

func (s *etcdSystem) connect(ctx context.Context, clients int, via access) ([]load.Target, func(), error) {
	return s.connectEtcd(ctx, clients, via == etcdAtAll)
}

func (s *etcdSystem) everywhere(ctx context.Context) ([]load.Target, func(), error) {
	return s.connect(ctx, 1, etcdAtAll)
}

// counterpart compares kv's own client with etcd where it is fastest.
func (s *etcdSystem) counterpart(via access) (access, bool) {
	if via == etcdAtAll {
		return via, true
	}
	return etcdAtLeader, true
}

type etcdTarget struct{ c *clientv3.Client }

// do carries out a put or a linearizable get.
func (t etcdTarget) do(ctx context.Context, op load.Op) (missed bool, err error) {
	return t.doWithin(ctx, op, opTimeout)
}

// doWithin is like do, with another timeout.
func (t etcdTarget) doWithin(ctx context.Context, op load.Op, timeout time.Duration) (missed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch op.Kind {
	case load.Put:
		_, err = t.c.Put(ctx, op.Key, string(op.Value))
	case load.Get:
		var got *clientv3.GetResponse
		got, err = t.c.Get(ctx, op.Key)
		missed = err == nil && len(got.Kvs) == 0
	default:
		return false, errKind
	}
	if err != nil {
		return false, etcdFailure(err)
	}
	return missed, nil
}

var errKind = errors.New("only put and get are compared")

func etcdFailure(err error) *load.Failure {
	code := status.Code(err)
	if errors.Is(err, context.DeadlineExceeded) {
		code = codes.DeadlineExceeded
	}
	return &load.Failure{Reason: code.String(), Unknown: code != codes.ResourceExhausted, Err: err}
}
