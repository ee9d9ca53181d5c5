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
)

// system is three members of kv or of etcd. Both serve etcd's API. It is for one goroutine at a time.
type system struct {
	name, program string
	network       *network
	members       []*process
	addresses     []string // for clients, in the order of the members
	// In a secured cluster, all ports have TLS and require certificates. In an open one, both are nil.
	ca  *authority
	tls *tls.Config // of clients
}

// closeEnough is the lag, in log entries, up to which a member counts as up to date: under load it is never 0.
const closeEnough = 100

func (s *system) isEtcd() bool { return s.name == "etcd" }

// start starts the members with their data below dir, and waits until they serve.
func (s *system) start(ctx context.Context, dir string) error {
	free, err := freePorts(9)
	if err != nil {
		return err
	}
	var ports []port // for other members
	for i := range 3 {
		s.addresses = append(s.addresses, loopback(free[i]))
		ports = append(ports, s.network.port(free[3+i], free[6+i]))
	}
	if s.isEtcd() {
		return s.startEtcd(ctx, dir, ports)
	}
	return s.startKV(ctx, dir, ports)
}

// stop ends the members. It may be called at any time.
func (s *system) stop() {
	for _, p := range s.members {
		p.end()
	}
}

// cpu returns the processor time that the members have used so far, or 0 if it is not known.
func (s *system) cpu() (sum time.Duration) {
	for _, p := range s.members {
		sum += cpuOf(p.pid())
	}
	return sum
}

// url returns the URL of a member's port.
func (s *system) url(address string) string {
	if s.ca != nil {
		return "https://" + address
	}
	return "http://" + address
}

// dial connects etcd's client. It retries a connection every 20 ms, so that it notices at once when a member is back.
func (s *system) dial(endpoints ...string) (*clientv3.Client, error) {
	const pause = 20 * time.Millisecond
	soon := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: opTimeout,
	})
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: s.tls, DialOptions: []grpc.DialOption{soon}, Logger: zap.NewNop(),
	})
}

// statuses asks each member.
func (s *system) statuses(ctx context.Context) (all []*clientv3.StatusResponse, err error) {
	conn, err := s.dial(s.addresses...)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for _, a := range s.addresses {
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

// recovered returns nil when all members are up and have caught up.
func (s *system) recovered(ctx context.Context) error {
	all, err := s.statuses(ctx)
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

// leader waits for a leader, and returns its index.
func (s *system) leader(ctx context.Context) (index int, err error) {
	err = await(ctx, s.members, func(ctx context.Context) error {
		all, err := s.statuses(ctx)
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
