package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"kv/repl/load"
)

// cluster is what kv and etcd have in common: three members that serve etcd's API.
type cluster struct {
	title             string
	network           *network
	etcdPerConnection int
	members           []*process
	addresses         []string // for clients
	// In a secured cluster, all ports have TLS and require certificates. In an open one, both are nil.
	ca  *authority
	tls *tls.Config // of clients
}

func (c *cluster) common() *cluster { return c }

// url returns the URL of a member's port.
func (c *cluster) url(address string) string {
	if c.ca != nil {
		return "https://" + address
	}
	return "http://" + address
}

// dial connects etcd's client. It retries a connection every 20 ms, so that it notices at once when a member is back.
func (c *cluster) dial(endpoints ...string) (*clientv3.Client, error) {
	const pause = 20 * time.Millisecond
	soon := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: opTimeout,
	})
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: c.tls, DialOptions: []grpc.DialOption{soon}, Logger: zap.NewNop(),
	})
}

func (c *cluster) name() string          { return c.title }
func (c *cluster) processes() []*process { return c.members }
func (c *cluster) endpoints() []string   { return c.addresses }

func (c *cluster) stop() {
	for _, p := range c.members {
		p.end()
	}
}

// choosePorts sets the addresses for clients, and returns the ports for members.
func (c *cluster) choosePorts() (ports []port, err error) {
	free, err := freePorts(9)
	if err != nil {
		return nil, err
	}
	for i := range 3 {
		c.addresses = append(c.addresses, loopback(free[i]))
		ports = append(ports, c.network.port(free[3+i], free[6+i]))
	}
	return ports, nil
}

// connectEtcd connects etcd's client to all members, or else to the leader, where it is fastest.
func (c *cluster) connectEtcd(ctx context.Context, clients int, all bool) ([]load.Target, func(), error) {
	endpoints := c.addresses
	if !all {
		i, err := c.leader(ctx)
		if err != nil {
			return nil, nil, err
		}
		endpoints = endpoints[i : i+1]
	}
	var targets []load.Target
	var opened []*clientv3.Client
	for range connections(clients, c.etcdPerConnection) {
		conn, err := c.dial(endpoints...)
		if err != nil {
			closers(opened)()
			return nil, nil, err
		}
		opened = append(opened, conn)
		targets = append(targets, etcdTarget{conn}.do)
	}
	return targets, closers(opened), nil
}

// statuses asks each member.
func (c *cluster) statuses(ctx context.Context) (all []*clientv3.StatusResponse, err error) {
	conn, err := c.dial(c.addresses...)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for _, a := range c.addresses {
		st, err := conn.Status(ctx, a)
		if err != nil {
			return nil, err
		}
		if st.Leader == 0 || len(st.Errors) > 0 {
			return nil, fmt.Errorf("%s has no leader or errors %q", a, st.Errors)
		}
		all = append(all, st)
	}
	return all, nil
}

func (c *cluster) recovered(ctx context.Context) error {
	all, err := c.statuses(ctx)
	if err != nil {
		return err
	}
	for _, st := range all {
		for _, other := range all {
			if st.Leader != other.Leader || st.RaftAppliedIndex+closeEnough < other.RaftIndex {
				return errors.New("the members do not agree yet")
			}
		}
	}
	return nil
}

func (c *cluster) leader(ctx context.Context) (index int, err error) {
	err = await(ctx, c.members, func(ctx context.Context) error {
		all, err := c.statuses(ctx)
		if err != nil {
			return err
		}
		for i, st := range all {
			if st.Header.MemberId == st.Leader {
				index = i
				return nil
			}
		}
		return errors.New("there is no leader")
	})
	return index, err
}
