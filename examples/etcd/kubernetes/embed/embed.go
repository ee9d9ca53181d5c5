// Package embed stands in for the package with which Kubernetes' storage tests start etcd. It starts a kv node, and
// has only the names that those tests use.
package embed

import (
	"context"
	"crypto/tls"
	"net"
	"net/url"
	"time"

	"kv/node"
)

// Config configures a node.
type Config struct {
	Dir               string
	QuotaBackendBytes int64

	// The other fields are ignored. A node chooses free ports, always syncs, and notifies of progress every second.
	Name, InitialCluster                  string
	ListenClientUrls, AdvertiseClientUrls []url.URL
	ListenPeerUrls, AdvertisePeerUrls     []url.URL
	UnsafeNoFsync                         bool
	WatchProgressNotifyInterval           time.Duration
	ZapLoggerBuilder                      any
	ClientTLSInfo                         noTLS
}

type noTLS struct{}

func (noTLS) ClientConfig() (*tls.Config, error) { return nil, nil }

func NewConfig() *Config                             { return new(Config) }
func NewZapLoggerBuilder(any) any                    { return nil }
func (*Config) InitialClusterFromName(string) string { return "" }

// Etcd is a cluster of one node.
type Etcd struct{ Server server }

// StartEtcd starts a node.
func StartEtcd(cfg *Config) (*Etcd, error) {
	clients, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	peers, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		clients.Close()
		return nil, err
	}
	n, err := node.Open(node.Config{
		Bootstrap: true, DataDir: cfg.Dir, KVListener: clients, RaftListener: peers, QuotaBytes: uint64(cfg.QuotaBackendBytes),
	})
	return &Etcd{server{n}}, err
}

func (e *Etcd) Close() { e.Server.Stop() }

// Err waits until the node has stopped, and delivers the reason if it failed.
func (e *Etcd) Err() <-chan error {
	<-e.Server.node.Done()
	errs := make(chan error, 1)
	errs <- e.Server.node.Err()
	return errs
}

type server struct{ node *node.Node }

func (s server) Stop()                { s.node.Stop(context.Background()) }
func (s server) Cluster() server      { return s }
func (s server) ClientURLs() []string { return []string{"http://" + s.node.KVAddress()} }

func (s server) ReadyNotify() <-chan struct{} {
	ready := make(chan struct{})
	go func() {
		if s.node.AwaitVoter(context.Background()) == nil {
			close(ready)
		}
	}()
	return ready
}
