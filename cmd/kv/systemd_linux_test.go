package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"kv/node/nodetest/testsched"
)

// notices stands in for the socket at which systemd waits for READY=1. .ci/systemd tries the real one.
type notices struct{ *net.UnixConn }

func newNotices(t *testing.T) notices {
	name := fmt.Sprintf("@kv-test-%d-%s", os.Getpid(), t.Name())
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name})
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return notices{conn}
}

func (n notices) variable() string { return "NOTIFY_SOCKET=" + n.LocalAddr().String() }

// expect fails the test unless the next notice has some text.
func (n notices) expect(t *testing.T, want string) {
	t.Helper()
	must(t, n.SetReadDeadline(time.Now().Add(mostWait)))
	notice := make([]byte, 100)
	size, err := n.Read(notice)
	must(t, err)
	if got := string(notice[:size]); got != want {
		t.Fatalf("the notice is %q, want %q", got, want)
	}
}

// expectNone fails the test if a process that has ended has sent a notice.
func (n notices) expectNone(t *testing.T) {
	t.Helper()
	_, err := n.WriteTo([]byte("the end"), n.LocalAddr())
	must(t, err)
	n.expect(t, "the end")
}

func TestReadyWaitsForNoOtherNode(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"bootstrap", "join", "peers"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			systemd, n1, absent := newNotices(t), newMember(t, "n1"), newMember(t, "n2")
			args := map[string][]string{
				"bootstrap": {"-bootstrap"},
				"join":      {"-join", absent.address(), "-join-timeout=1h"},
				"peers":     {"-peers", n1.address() + "," + absent.address()},
			}
			n1.start(t, append(n1.environment(), systemd.variable()), args[way]...)
			systemd.expect(t, "READY=1")
			for _, port := range []int{n1.kv, n1.raft} {
				conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
				must(t, err)
				conn.Close()
			}
		})
	}
}

func TestFailedStartIsNotReady(t *testing.T) {
	t.Parallel()
	systemd, n1 := newNotices(t), newMember(t, "n1")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	for text, args := range map[string][]string{
		"no-secret":      {"-peers", n1.address(), "-secret", "no-secret"},
		"already in use": {"-raft-port", fmt.Sprint(taken.Addr().(*net.TCPAddr).Port)},
		"own address":    {"-join", n1.address()},
	} {
		env := append(n1.environment(), systemd.variable(), "DATA_DIR="+t.TempDir())
		kv(t, env, append([]string{"node"}, args...)...).expect(t, 1, text)
		systemd.expectNone(t)
	}
}

// Outside systemd, a removed member with -peers stays. systemctl would wait for its start for ever.
func TestRemovedPeerFailsToStart(t *testing.T) {
	t.Parallel()
	systemd, n1, n2 := newNotices(t), newMember(t, "n1"), newMember(t, "n2")
	n1.start(t, n1.environment(), "-bootstrap", steadyLeader)
	n2.start(t, n2.environment(), "-join", n1.address(), steadyLeader)
	waitVoters(t, connect(t, n1), 2)
	call(t, "", "remove", "n2", "-y", "-addr", n1.address(), patiently).expect(t, 0)
	n2.wait(t)
	kv(t, append(n2.environment(), systemd.variable()), "node", "-peers", n1.address()).expect(t, 1, "removed")
	systemd.expectNone(t)
}

// After a failed first join, systemd starts the node without -join.
func TestAdviceNamesTheJoinFirst(t *testing.T) {
	t.Parallel()
	want := regexp.MustCompile(`(?s)^[^\n]*-join.*-bootstrap is only for the first member of a new cluster`)
	for _, flag := range []string{"-secure", "-secure=false"} {
		t.Run(flag, func(t *testing.T) {
			n1 := newMember(t, "n1")
			n1.start(t, append(n1.environment(), newNotices(t).variable()), flag, "-log-level=error")
			waitFor(t, "advice", func() (bool, any) { return strings.Contains(n1.text(), "-bootstrap"), n1.text() })
			advice := regexp.MustCompile(`.*-bootstrap.*`).FindString(n1.text())
			if !want.MatchString(advice) || strings.Count(advice, "-bootstrap") != 1 {
				t.Errorf("the advice is %q", advice)
			}
		})
	}
}

// newJournal returns a file for standard error, and the variable with which systemd would name it.
func newJournal(t *testing.T) (file *os.File, variable string) {
	file, err := os.Create(filepath.Join(t.TempDir(), "journal"))
	must(t, err)
	t.Cleanup(func() { file.Close() })
	var stat syscall.Stat_t
	must(t, syscall.Fstat(int(file.Fd()), &stat))
	return file, fmt.Sprintf("JOURNAL_STREAM=%d:%d", stat.Dev, stat.Ino)
}

func TestPrioritiesInTheJournal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address, twice := sharedCluster(t), filepath.Join(t.TempDir(), "twice.env")
	must(t, os.WriteFile(twice, []byte("A=1\nA=2\n"), 0o600))
	lonely := func(flags ...string) []string { // it logs a warning, and then fails with several lines
		absent := newMember(t, "n2").address()
		return append([]string{"node", "-join", absent, "-join-timeout=1ms"}, flags...)
	}
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"text":    {lonely(), `^<4>time=\S+ level=WARN .*\n((<4>)?time=.*\n)+<3>error: .*\n(<3>.*\n)+$`},
		"info":    {lonely(), `\ntime=\S+ level=INFO `},
		"json":    {lonely("-log-format=json"), `^<4>\{"time":"\S+","level":"WARN".*\n\{"time":"\S+","level":"INFO"`},
		"usage":   {[]string{"node", "-no-such-flag"}, `^<3>error: .*\n(<3>.*\n)*$`},
		"command": {[]string{"backup", "-verify", "none.kv", "-o", "json"}, `^<3>\{"error":.*\n$`},
		"warning": {[]string{"import", twice, "-dry-run", "-addr", address}, `^<4>warning: .*\n[^<]`},
		"program": { // its output is its own
			[]string{"lock", "journal", "-addr", address, patiently, "-run", "echo error: own >&2"}, `^error: own\n$`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			journal, variable := newJournal(t)
			env := append(newMember(t, "n1").environment(), variable, "KV_PEERS=ignored")
			cmd := kvCommand(t, env, c.args...)
			cmd.Stderr = journal
			_ = cmd.Run() // most of them fail
			text, err := os.ReadFile(journal.Name())
			must(t, err)
			if !regexp.MustCompile(c.want).Match(text) {
				t.Errorf("the journal does not match %s:\n%s", c.want, text)
			}
			if r := kv(t, env, c.args...); regexp.MustCompile(`(?m)^<\d>`).MatchString(r.err) {
				t.Errorf("a pipe that is not the journal got priorities:\n%s", r.err)
			}
		})
	}
}

func TestRefusedDirectoryNamesTheUser(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c, address := newContainer(t), strings.Split(sharedCluster(t), ",")[0]
	c.addToImage(t, fstest.MapFS{"srv": {Mode: os.ModeDir}})
	must(t, os.Mkdir(filepath.Join(c.volume, "closed"), 0o700))
	env := []string{newNotices(t).variable()}
	inside := func(line string) result { return finish(t, c.command(t, env, strings.Fields(line)...)) }
	inside("node -data-dir /srv").expect(t, 1, "read-only file system (data directory /srv, user 65532)", servicesPage)
	inside("node -data-dir /data/closed").expect(t, 1, "permission denied (data directory /data/closed, user 65532)")
	inside("recover -data-dir /data/closed").expect(t, 1, "(data directory /data/closed, user 65532)")
	inside("backup -dir /srv/new -addr "+address).expect(t, 1, "(backup directory /srv/new, user 65532)")
}
