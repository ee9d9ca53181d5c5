//go:build slow

package repl

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

// distantShell is a shell with a -timeout that reaches only one member of a playground, as through a tunnel.
type distantShell struct {
	*script.Session
	t        *testing.T
	operator *script.Session // causes the faults
	out      strings.Builder
}

// startDistant starts three members, of which n1 leads, and a shell that reaches only n2.
func startDistant(t *testing.T, roundTrip, timeout time.Duration) *distantShell {
	d := &distantShell{t: t, operator: transcript.Start(t, Commands, 3)}
	d.operator.Err.Out = t.Output()
	d.cause("expect health contains '1 more failure tolerated' within 30s")
	n2 := d.operator.Env.Playground.Addresses()[1]
	tunnel := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		if address != n2 {
			return nil, syscall.ECONNREFUSED
		}
		conn, err := testsched.TCP(t).Dial(ctx, address, 0)
		if err != nil {
			return nil, err
		}
		return delayWrites(t, conn, roundTrip), nil
	})
	options := client.WithDialOptions(tunnel, grpc.WithChainUnaryInterceptor(delayUnaryCalls)) // for avoidEnd
	c, err := client.Dial([]string{n2}, options, client.WithTimeout(timeout))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	d.Session = New(Config{Client: c, Out: &d.out, Err: &d.out, Format: print.Plain})
	t.Cleanup(d.Close)
	return d
}

// cause runs commands of the playground, and `wait TIME`.
func (d *distantShell) cause(lines string) {
	for line := range strings.SplitSeq(lines, "; ") {
		if pause, err := time.ParseDuration(strings.TrimPrefix(line, "wait ")); err == nil {
			time.Sleep(pause)
		} else if code, _ := d.operator.Run(d.t.Context(), line); code != print.ExitOK {
			d.t.Errorf("%s: exit code %d", line, code)
		}
	}
}

// expect runs a line, and returns how long it took.
func (d *distantShell) expect(line string, code int, text string) time.Duration {
	d.t.Helper()
	return d.expectWith(d.t.Context(), line, code, text)
}

// expectWith is expect with a context for the line.
func (d *distantShell) expectWith(ctx context.Context, line string, code int, text string) time.Duration {
	d.t.Helper()
	d.out.Reset()
	began := time.Now()
	if got, _ := d.Run(ctx, line); got != code || !strings.Contains(d.out.String(), text) {
		d.t.Errorf("%s: want exit code %d and %q, got %d:\n%s", line, code, text, got, &d.out)
	}
	return time.Since(began)
}

// delayedConn delivers each write after a delay. Writes that are on their way do not wait for each other.
type delayedConn struct {
	net.Conn
	delay time.Duration
	queue chan func()
}

func delayWrites(t *testing.T, conn net.Conn, delay time.Duration) net.Conn {
	c := delayedConn{conn, delay, make(chan func(), 4096)}
	t.Cleanup(func() { time.Sleep(delay) })
	go func() {
		for {
			select {
			case deliver := <-c.queue:
				deliver()
			case <-t.Context().Done():
				return
			}
		}
	}()
	return c
}

func (c delayedConn) Write(b []byte) (int, error) {
	data, due := bytes.Clone(b), time.Now().Add(c.delay)
	c.queue <- func() {
		time.Sleep(time.Until(due))
		_, _ = c.Conn.Write(data) // the reader notices a broken connection
	}
	return len(b), nil
}

// envFile writes a file with n keys, and returns its name as a word of the shell.
func envFile(t *testing.T, n int, value string) string {
	var text bytes.Buffer
	for i := range n {
		fmt.Fprintf(&text, "KEY%d=%s\n", i, value)
	}
	file := filepath.Join(t.TempDir(), "big.env")
	if err := os.WriteFile(file, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return syntax.Quote(file)
}

// While the election runs, the shell reaches one voter of three, and no leader.
func TestLongCommandOutlastsAnElectionAtItsTimeout(t *testing.T) {
	for line, want := range map[string]string{"import FILE": "", "ping n2 -write -n 40 -o json": `"answered":3`} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				d := startDistant(t, 400*time.Millisecond, 5*time.Second)
				line := strings.Replace(line, "FILE", envFile(t, 15_000, "x"), 1)
				go d.cause("wait 3.5s; pause n3; kill n1 -y; wait 2s; resume n3")
				if took := d.expect(line, print.ExitOK, want); took < 6*time.Second {
					t.Errorf("the command took only %v, so it has not met its timeout", took)
				}
			})
		})
	}
}

func TestStaleBackupOutlastsTheTimeout(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		d := startDistant(t, 250*time.Millisecond, time.Second)
		d.cause("import " + envFile(t, 60, strings.Repeat("x", 100_000)) + "; wait 1s; kill n1 n3 -y; wait 5s")
		file := syntax.Quote(filepath.Join(t.TempDir(), "all.kv"))
		if took := d.expect("backup "+file, print.ExitNoQuorum, "leader"); took > 6*time.Second {
			t.Errorf("a backup that needs a majority failed only after %v", took)
		}
		if took := d.expect("backup -stale "+file, print.ExitOK, ""); took < 2*time.Second {
			t.Errorf("the backup took only %v, so it has not met its timeout", took)
		}
		d.expect("backup -verify -o json "+file, print.ExitOK, `"keys":60`)
	})
}

func TestWaitForInputDoesNotCountTowardsTimeout(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		d := startDistant(t, 0, 3*time.Second)
		input, typed := io.Pipe()
		d.Env.In = input
		d.cause("kill n2")
		go func() {
			d.cause("wait 4s; start n2; wait 10s")
			fmt.Fprint(typed, "x")
			typed.Close()
		}()
		d.expect("put k -; get k", print.ExitOK, "x")
	})
}

func TestWaitForAnAnswerDoesNotCountTowardsTimeout(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		d := startDistant(t, 0, timeout)
		d.Env.Audience = command.Typed
		transcript.PersonIn(d.Env).Confirms = func(string) bool {
			d.cause("kill n1 n3 -y; wait 8s; start n1 n3; wait 10s")
			return true
		}
		d.expect("remove n3", print.ExitOK, "n3")

		answered := time.Now().Add(30 * time.Second)
		transcript.PersonIn(d.Env).Confirms = func(string) bool {
			d.cause("wait 20s; kill n1 -y")
			time.Sleep(time.Until(answered))
			return true
		}
		d.expectWith(avoidEnd(t.Context(), answered.Add(timeout)), "remove n1", print.ExitNoQuorum, "leader")
		if took := time.Since(answered); took > timeout+1500*time.Millisecond {
			t.Errorf("without a majority, the removal ended %v after the answer", took)
		}
	})
}

func TestStaleReadTakesOneRoundTrip(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const roundTrip = 100 * time.Millisecond
		d := startDistant(t, roundTrip, 5*time.Second)
		d.expect("put a 1", print.ExitOK, "")
		d.cause("wait 1s")
		took := d.expect("get a -stale -at n2", print.ExitOK, "its last contact with a leader was at least")
		if took >= 2*roundTrip {
			t.Errorf("the read took %v", took)
		}
	})
}

func TestDistantMemberReportsAnOutage(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		d := startDistant(t, 250*time.Millisecond, 2*time.Second)
		d.cause("kill n1 n3 -y; wait 5s")
		for _, line := range []string{"leader", "health", "get a"} {
			took := d.expect(line, print.ExitNoQuorum, "1 of 3 voters is reachable")
			if took > 4*time.Second || strings.Contains(d.out.String(), "0 of 3") {
				t.Errorf("%s, after %v:\n%s", line, took, &d.out)
			}
		}
	})
}

func TestFailedTransferIsUnknownIfItMayHaveArrived(t *testing.T) {
	for faults, code := range map[string]int{
		"slow-disk n3 4s":          print.ExitUnknown,
		"pause n3":                 print.ExitUnknown,
		"kill n3; wait 10ms":       print.ExitFailed,
		"pause n3; wait 5s":        print.ExitFailed,
		"slow-disk n3 9s; put a 1": print.ExitFailed, // n3 lacks an entry, so the leader does not ask it yet
	} {
		t.Run(faults, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				d := startDistant(t, 0, 5*time.Second)
				d.cause("wait 3s; " + faults)
				d.expect("transfer n3", code, "n3")
				if code == print.ExitFailed {
					d.cause("heal; wait 20s; expect leader == n1")
				}
			})
		})
	}
}
