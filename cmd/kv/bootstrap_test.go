package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/storage"
)

// TestMistakenBootstrap: the second node has created a cluster, and has a key. Its advice is run by the system's
// shell, as it is printed.
func TestMistakenBootstrap(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, flags := range map[string][]string{"open": {"-bootstrap"}, "secured": {"-bootstrap", "-secure"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			me, work := newAccount(t).withKV(t), filepath.Join(t.TempDir(), "my work")
			must(t, os.Mkdir(work, 0o700))
			atWork := func() *exec.Cmd {
				cmd := kvCommand(t, me)
				cmd.Dir = work
				return cmd
			}
			n1, n2 := newMember(t, "n1"), newMember(t, "n2")
			n1.dir, n2.dir = filepath.Join(work, "node1"), filepath.Join(work, "node2")
			for _, m := range []*member{n1, n2} {
				m.start(t, append(m.environment(), me...), flags...)
				m.ready(t)
			}
			me.kv(t, "put k mine -addr "+n2.address()).expect(t, 0)
			n2.kill(t)
			n2.start(t, n2.environment(), "-join", n1.address())
			n2.waitWritten(t, "kv import")
			me.kv(t, "health -addr "+n2.address()).expect(t, 0, "warning", "another cluster answers")

			steps := regexp.MustCompile(`(?m)^  (.*)$`).FindAllStringSubmatch(n2.text(), -1)
			if len(steps) != 4 {
				t.Fatalf("the advice has %d commands, want export, mv, node and import", len(steps))
			}
			finish(t, inShell(t, atWork(), steps[0][1])).expect(t, 0)
			n2.kill(t)
			finish(t, inShell(t, atWork(), steps[1][1])).expect(t, 0)
			n2.process = startCommand(t, inPlaceOfShell(t, atWork(), steps[2][1]))
			n2.ready(t)
			finish(t, inShell(t, atWork(), steps[3][1])).expect(t, 0)
			get := "get k -addr " + n1.address()
			if name == "secured" {
				me = me.with("KV_CREDENTIALS=" + filepath.Join(n1.dir, "member.pem"))
			}
			me.prints(t, "mine", get)
			if _, err := os.Stat(filepath.Join(n2.dir+".old", "member.json")); err != nil {
				t.Errorf("the old directory is gone: %v", err)
			}
		})
	}
}

// The disk holds the last of the founder's first writes: its own row, which has its client address.
func TestFounderIsReadyOnlyAfterItsFirstWrites(t *testing.T) {
	for end, line := range map[string]string{
		"written": "kv node -bootstrap", "disk error": "kv node -bootstrap", "signal": "kv node -bootstrap -secure",
	} {
		t.Run(end, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				d := newDesk(t)
				d.disk = d.disk.Before(func(op storage.DiskOp) error {
					isLog := filepath.Base(filepath.Dir(op.Path)) == "log"
					if !isLog || !bytes.Contains(op.Data, []byte(":8080")) {
						return nil
					}
					time.Sleep(4 * time.Second) // run returns after 3 s
					if end == "disk error" {
						return syscall.EIO
					}
					return nil
				})
				isReady := func() bool { return strings.Contains(d.story.text(), "is a member of cluster") }
				d.run(0, line)
				if isReady() {
					t.Fatal("the node is ready before its row is written")
				}
				if end == "signal" {
					d.stop(0)
					if !strings.Contains(d.story.text(), "cannot create the first user") {
						t.Error("the node does not say that the user is missing")
					}
				}
				time.Sleep(10 * time.Second)
				runs, hasFailed := d.terminals[0].node() != nil, strings.Contains(d.story.text(), "\nerror: ")
				if runs != (end == "written") || isReady() != runs || hasFailed != (end == "disk error") {
					t.Errorf("runs: %v, ready: %v, failed: %v", runs, isReady(), hasFailed)
				}
			})
		})
	}
}
