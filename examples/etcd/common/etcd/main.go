// Command etcd runs `kv node` for etcd's tests/common, which start a program of this name with etcd's flags.
//
// Most cases with three members use TLS, without client certificates or with ones that name no user of kv. For them
// this program terminates TLS in front of an open cluster. So they test three members, but not kv's TLS.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"kv/client"
)

var (
	version   = pflag.Bool("version", false, "print the version")
	name      = pflag.String("name", "", "name of the member")
	dataDir   = pflag.String("data-dir", "", "data directory")
	clientURL = pflag.String("listen-client-urls", "", "URL for clients")
	peerURL   = pflag.String("listen-peer-urls", "", "URL for other members")
	cluster   = pflag.String("initial-cluster", "", "NAME=PEER_URL,… of all members")
	quota     = pflag.String("quota-backend-bytes", "2GiB", "maximum size of the data")
)

func main() {
	pflag.CommandLine.ParseErrorsAllowlist.UnknownFlags = true
	pflag.Parse()
	if *version {
		fmt.Println("etcd Version: 3.7.0")
		return
	}
	// The tests give each member a block of ports: for clients, for peers, and then spare ones.
	offset := -1
	if strings.HasPrefix(*clientURL, "https:") {
		offset = 1
		go terminateTLS(loopback(port(*clientURL)), loopback(port(*peerURL)+offset))
	}
	kvPort, members := port(*peerURL)+offset, strings.Split(*cluster, ",")
	start := "-bootstrap"
	if first, url, _ := strings.Cut(members[0], "="); first != *name {
		start = "-join=" + loopback(port(url)+offset)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// The tests stop all members at once, so a leader would wait in vain for a successor.
	kv := exec.CommandContext(ctx, "kv", "node", start, "-data-dir", *dataDir, "-quota-bytes", *quota, "-stop-timeout", "500ms",
		"-kv-port", strconv.Itoa(kvPort), "-raft-port", strconv.Itoa(port(*peerURL)))
	kv.Stdout, kv.Stderr = os.Stdout, os.Stderr
	kv.Cancel = func() error { return kv.Process.Signal(syscall.SIGTERM) }
	go reportReady(ctx, loopback(kvPort), len(members))
	if err := kv.Run(); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func port(url string) int {
	return must(strconv.Atoi(url[strings.LastIndex(url, ":")+1:]))
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// reportReady prints the line that the tests wait for, once all members vote.
func reportReady(ctx context.Context, address string, voters int) {
	c := must(client.Dial([]string{address}))
	defer c.Close()
	for range time.Tick(20 * time.Millisecond) {
		if members, err := c.Members(ctx); err == nil && len(members.Voters()) == voters {
			fmt.Println("ready to serve client requests")
			return
		}
	}
}

// terminateTLS forwards connections. It uses the tests' certificate, also in place of a self-signed one.
func terminateTLS(from, to string) {
	fixtures := filepath.Dir(os.Args[0]) + "/fixtures/" // linked by ../../run
	cert := must(tls.LoadX509KeyPair(fixtures+"server.crt", fixtures+"server.key.insecure"))
	listener := must(tls.Listen("tcp", from, &tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{"h2"}}))
	for {
		outer := must(listener.Accept())
		inner, err := net.Dial("tcp", to)
		if err != nil {
			outer.Close()
			continue
		}
		go forward(inner, outer)
		go forward(outer, inner)
	}
}

func forward(to, from net.Conn) {
	_, _ = io.Copy(to, from) // either side may close at any time
	to.Close()
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
