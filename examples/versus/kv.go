package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"

	"kv/client"
	"kv/internal/pki"
	"kv/repl/load"
)

// kvSystem is three `kv node` with their default settings.
type kvSystem struct {
	cluster
	binary        string
	perConnection int
	c             *client.Client
}

// buildKV builds the kv of this repository in dir, unless -kv names a program. It uses the
// libraries of kv's own go.mod and, like a release, no cgo.
func buildKV(ctx context.Context, cfg *config, dir string) error {
	if cfg.kvBinary != "" {
		return nil
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "kv").Output()
	if err != nil {
		return fmt.Errorf("find the module kv; run this in examples/versus: %w", err)
	}
	cfg.kvBinary = filepath.Join(dir, "kv")
	cmd := exec.CommandContext(ctx, "go", "build", "-o", cfg.kvBinary, "./cmd/kv")
	cmd.Dir = strings.TrimSpace(string(root))
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build kv: %w: %s", err, out)
	}
	return nil
}

func (s *kvSystem) start(ctx context.Context, dir string) error {
	ports, err := s.choosePorts()
	if err != nil {
		return err
	}
	var opts []client.Option
	if s.ca != nil { // before there are users, only a member may administer the cluster
		member, err := s.ca.issue(pki.Member, s.title+"1")
		if err != nil {
			return err
		}
		opts = append(opts, client.WithTLS(member))
	}
	if s.c, err = client.Dial(s.addresses, opts...); err != nil {
		return err
	}
	for i, port := range ports {
		if err := s.startMember(ctx, dir, port); err != nil {
			return err
		}
		if err := await(ctx, s.members, func(ctx context.Context) error { return s.up(ctx, i+1) }); err != nil {
			return err
		}
	}
	if s.ca != nil {
		return s.c.AddUser(ctx, appUser, client.Grants{Admin: true})
	}
	return nil
}

// startMember starts the next member. The first one creates the cluster, and the others
// join it. A member that is started again needs neither flag.
func (s *kvSystem) startMember(ctx context.Context, dir string, raft port) error {
	i := len(s.members)
	name := fmt.Sprintf("%s%d", s.title, i+1)
	first := []string{"-bootstrap"}
	if i > 0 {
		first = []string{"-join", strings.Join(s.addresses[:i], ",")}
	}
	var secure []string
	if s.ca != nil {
		ca, cert, key := s.ca.files(name)
		secure = []string{"-tls-ca", ca, "-tls-cert", cert, "-tls-key", key}
	}
	if s.ca != nil && i > 0 {
		_, err := s.ca.issue(pki.Member, name)
		if err != nil {
			return err
		}
		token, err := s.c.CreateToken(ctx, client.TokenRequest{})
		if err != nil {
			return err
		}
		first = append(first, "-token", token)
	}
	_, kvPort, _ := net.SplitHostPort(s.addresses[i])
	_, raftPort, _ := net.SplitHostPort(raft.listen)
	p := &process{name: name, log: filepath.Join(dir, name+".log"), port: raft, command: func() *exec.Cmd {
		args := append([]string{"node", "-node-id", name, "-data-dir", filepath.Join(dir, name), "-log-level", "warn",
			"-kv-port", kvPort, "-raft-port", raftPort, "-advertise-raft", raft.advertise}, first...)
		first = nil
		return exec.Command(s.binary, append(args, secure...)...)
	}}
	s.members = append(s.members, p)
	return p.start()
}

func (s *kvSystem) stop() {
	s.cluster.stop()
	if s.c != nil {
		s.c.Close()
	}
}

func (s *kvSystem) counterpart(via access) (access, bool) { return via, true }

func (s *kvSystem) connect(ctx context.Context, clients int, via access) ([]load.Target, func(), error) {
	opts := []client.Option{client.WithTimeout(opTimeout)}
	switch via {
	case etcdAtLeader, etcdAtAll:
		return s.connectEtcd(ctx, clients, via == etcdAtAll)
	case unaryCalls:
		opts = append(opts, client.WithUnaryCalls())
	}
	var targets []load.Target
	var opened []*client.Client
	for range connections(clients, s.perConnection) {
		c, err := client.Dial(s.addresses, opts...)
		if err != nil {
			closers(opened)()
			return nil, nil, err
		}
		opened = append(opened, c)
		targets = append(targets, kvTarget{c}.do)
	}
	return targets, closers(opened), nil
}

func (s *kvSystem) everywhere(ctx context.Context) ([]load.Target, func(), error) {
	return s.connect(ctx, 1, ownClient)
}

type kvTarget struct{ c *client.Client }

// do carries out a put or a linearizable get.
func (t kvTarget) do(ctx context.Context, op load.Op) (missed bool, err error) {
	switch op.Kind {
	case load.Put:
		_, err = t.c.Put(ctx, op.Key, op.Value)
		return false, err
	case load.Get:
		got, err := t.c.Get(ctx, op.Key)
		return err == nil && got.KV == nil, err
	}
	return false, errKind
}

// up returns nil if want members are voters, reachable and up to date.
func (s *kvSystem) up(ctx context.Context, want int) error {
	m, err := s.c.Members(ctx)
	if err != nil {
		return err
	}
	voters := 0
	for _, member := range m.Members {
		if member.Voter && member.Reachable && member.AppliedIndex+closeEnough >= m.AppliedIndex {
			voters++
		}
	}
	if voters < want {
		return fmt.Errorf("%d of %d members are voters and up to date", voters, want)
	}
	return nil
}
