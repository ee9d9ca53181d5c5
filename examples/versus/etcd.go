package main

import (
	"cmp"
	"context"
	"encoding/json"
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

// etcdQuota replaces the default of 2 GiB, which a long run would fill: etcd does not compact its history by itself.
const etcdQuota = 8 << 30

// startEtcd starts the members. All other settings are etcd's defaults, which sync every write.
func (s *system) startEtcd(ctx context.Context, dir string, ports []port) error {
	var peers []string
	for i, port := range ports {
		peers = append(peers, fmt.Sprintf("e%d=%s", i+1, s.url(port.advertise)))
	}
	for i, port := range ports {
		name := fmt.Sprint("e", i+1)
		data, address := filepath.Join(dir, name), s.url(s.addresses[i])
		settings := map[string]any{
			"name": name, "data-dir": data, "initial-cluster": strings.Join(peers, ","),
			"listen-client-urls": address, "advertise-client-urls": address,
			"listen-peer-urls": s.url(port.listen), "initial-advertise-peer-urls": s.url(port.advertise),
			"log-level": "error", "quota-backend-bytes": etcdQuota,
		}
		if s.ca != nil {
			if _, err := s.ca.issue(pki.Member, name); err != nil {
				return err
			}
			ca, cert, key := s.ca.files(name)
			files := map[string]any{"trusted-ca-file": ca, "cert-file": cert, "key-file": key, "client-cert-auth": true}
			settings["client-transport-security"], settings["peer-transport-security"] = files, files
		}
		file, _ := json.Marshal(settings) // never fails for these types
		p := &process{name: name, log: data + ".log", port: port, command: func() *exec.Cmd {
			return exec.Command(s.program, "--config-file", data+".json")
		}}
		s.members = append(s.members, p)
		if err := cmp.Or(os.WriteFile(data+".json", file, 0o600), p.start()); err != nil {
			return err
		}
	}
	return await(ctx, s.members, s.recovered)
}

func dialEtcd(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: opTimeout, Logger: zap.NewNop()})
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
	case load.Txn:
		var puts []clientv3.Op
		for _, key := range txnKeys(op.Key) {
			puts = append(puts, clientv3.OpPut(key, string(op.Value)))
		}
		_, err = t.c.Txn(ctx).Then(puts...).Commit()
	default:
		return false, errKind
	}
	if err != nil {
		return false, etcdFailure(err)
	}
	return missed, nil
}

var errKind = errors.New("only put, get and txn are compared")

func etcdFailure(err error) *load.Failure {
	code := status.Code(err)
	if errors.Is(err, context.DeadlineExceeded) {
		code = codes.DeadlineExceeded
	}
	return &load.Failure{Reason: code.String(), Unknown: code != codes.ResourceExhausted, Err: err}
}
