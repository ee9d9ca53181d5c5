package main

import (
	"context"
	"io"

	"kv/client"
	"kv/repl/load"
)

// access is a client and the members that it talks to. Its value is the name of its group.
type access string

const (
	ownClient    access = "stream"
	etcdAtLeader access = "etcd-leader"
	etcdAtAll    access = "etcd-all"
)

// accessTitles name the accesses in tables.
var accessTitles = map[access]string{
	ownClient: "kv's client", etcdAtLeader: "etcd's client at the leader", etcdAtAll: "etcd's client at all members",
}

// counterpart returns the access with which an access to kv is compared. For kv's own client, that is etcd's at the
// leader, where etcd is fastest.
func (s *system) counterpart(via access) access {
	if s.isEtcd() && via == ownClient {
		return etcdAtLeader
	}
	return via
}

// connect opens a client, which all callers of the target share.
func (s *system) connect(ctx context.Context, via access) (load.Target, io.Closer, error) {
	endpoints := s.addresses
	switch s.counterpart(via) {
	case ownClient:
		c, err := client.Dial(endpoints, client.WithTimeout(opTimeout))
		return kvTarget{c}.do, c, err
	case etcdAtLeader:
		i, err := s.leader(ctx)
		if err != nil {
			return nil, nil, err
		}
		endpoints = endpoints[i : i+1]
	}
	conn, err := s.dial(endpoints...)
	return etcdTarget{conn}.do, conn, err
}
