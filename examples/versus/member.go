package main

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
)

// memberCommand as first argument makes this program a member of etcd.
const memberCommand = "etcd-member"

// etcdQuota replaces the default of 2 GiB, which a long run would fill: etcd does not compact
// its history by itself.
const etcdQuota = 8 << 30

// runMember runs a member until SIGTERM, or until standard input ends: NAME DIR CLIENT-URL
// PEER-URL ADVERTISED-PEER-URL CLUSTER [CA CERT KEY]. All other settings are etcd's defaults, which sync every write.
func runMember(args []string) int {
	if len(args) != 6 && len(args) != 9 {
		fmt.Fprintln(os.Stderr, "usage: versus", memberCommand,
			"NAME DIR CLIENT-URL PEER-URL ADVERTISED-PEER-URL CLUSTER [CA CERT KEY]")
		return 2
	}
	e, err := startMember(args[0], args[1], args[2], args[3], args[4], args[5], args[6:]...)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer e.Close() // transfers leadership, as the etcd command does
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	orphaned := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(orphaned)
	}()
	select {
	case err := <-e.Err():
		fmt.Fprintln(os.Stderr, err)
		return 1
	case <-terminated:
		return 0
	case <-orphaned:
		return 0
	}
}

func startMember(name, dir, client, peer, advertised, cluster string, tlsFiles ...string) (*embed.Etcd, error) {
	clientURL, err := url.Parse(client)
	if err != nil {
		return nil, err
	}
	peerURL, err := url.Parse(peer)
	if err != nil {
		return nil, err
	}
	advertisedURL, err := url.Parse(advertised)
	if err != nil {
		return nil, err
	}
	cfg := embed.NewConfig()
	cfg.Name, cfg.Dir, cfg.InitialCluster = name, dir, cluster
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{*clientURL}, []url.URL{*clientURL}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = []url.URL{*peerURL}, []url.URL{*advertisedURL}
	cfg.LogLevel = "error"
	cfg.QuotaBackendBytes = etcdQuota
	if len(tlsFiles) > 0 {
		cfg.ClientTLSInfo = transport.TLSInfo{
			TrustedCAFile: tlsFiles[0], CertFile: tlsFiles[1], KeyFile: tlsFiles[2], ClientCertAuth: true,
		}
		cfg.PeerTLSInfo = cfg.ClientTLSInfo
	}
	return embed.StartEtcd(cfg)
}
