//go:build failover

package main

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// These tests run with `make failover`. They compare this code with a release that always waits for the whole
// heartbeat timeout.
const baseline = "c781929"

var (
	stressFor = flag.Duration("stress", 20*time.Minute, "how long clusters run under each condition")
	pauses    = flag.Int("pauses", 6, "how often each leader is paused, each time after a calm minute")
	freezes   = flag.Int("freezes", 9, "how many leaders of each program are frozen")
)

// condition is what a cluster has to bear.
type condition struct {
	wrapper string        // the command that runs each node
	delay   time.Duration // between nodes, on average and in each direction
	loops   int           // busy loops on the first processor
	pause   time.Duration // of the leader
	idle    bool          // no writes, so that followers get little more than heartbeats
}

const slowSync = "strace -D -f --seccomp-bpf -qq -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_exit="

func TestProofUnderStress(t *testing.T) {
	compareElections(t, map[string]condition{
		"overloaded processor": {wrapper: "taskset -c 0", loops: 8},
		"slow disk":            {wrapper: slowSync + "100ms"},
		"stalling disk":        {wrapper: slowSync + "700ms:when=20+20"},
		"delay of 10 ms":       {delay: 10 * time.Millisecond},
		"delay of 20 ms":       {delay: 20 * time.Millisecond},
	})
}

func TestProofAfterPauses(t *testing.T) {
	compareElections(t, map[string]condition{
		"200 ms":      {pause: 200 * time.Millisecond},
		"300 ms":      {pause: 300 * time.Millisecond},
		"200 ms idle": {pause: 200 * time.Millisecond, idle: true},
		"300 ms idle": {pause: 300 * time.Millisecond, idle: true},
	})
}

// compareElections runs a cluster of each program under each condition, all at the same time.
func compareElections(t *testing.T, conditions map[string]condition) {
	programs := buildBoth(t)
	for name, c := range conditions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			trios := [2][]*member{c.start(t, programs[0]), c.start(t, programs[1])}
			for range c.loops {
				startTied(t, "taskset", "-c", "0", "sh", "-c", "while :; do :; done")
			}
			var elections [2]uint64
			var both sync.WaitGroup
			for i, trio := range trios {
				both.Go(func() {
					t.Run(filepath.Base(programs[i]), func(t *testing.T) { elections[i] = c.countElections(t, trio) })
				})
			}
			both.Wait()
			if elections[0] > elections[1] {
				t.Errorf("%d elections, but %s has %d", elections[0], baseline, elections[1])
			}
		})
	}
}

var earlyCandidate = regexp.MustCompile(`became a candidate .*: no contact with the leader \S+ for \d+ ms`)

func (c condition) countElections(t *testing.T, trio []*member) uint64 {
	before, writes := highestTerm(t, trio), func() string { return "no writes" }
	if !c.idle {
		writes = writeLightly(t, connect(t, trio...))
	}
	if c.pause == 0 {
		time.Sleep(*stressFor)
	} else {
		for range *pauses {
			time.Sleep(61*time.Second + rand.N(time.Second))
			leader, began := waitLeader(t, trio...), time.Now()
			leader.signal(t, syscall.SIGSTOP)
			time.Sleep(c.pause)
			leader.signal(t, syscall.SIGCONT)
			t.Log("paused for", time.Since(began).Round(time.Millisecond))
		}
		time.Sleep(3 * time.Second)
	}
	elections := highestTerm(t, trio) - before
	early := 0
	for _, m := range trio {
		early += len(earlyCandidate.FindAllString(m.text(), -1))
	}
	t.Logf("%d elections, %d after less than 1 s; %s; load average %s", elections, early, writes(), loadAverage(t))
	return elections
}

// TestProofFrozenLeader freezes the leader of a new cluster each time: members that have seen a frozen leader return
// wait for the whole timeout.
func TestProofFrozenLeader(t *testing.T) {
	programs := buildBoth(t)
	times := make(map[string][]time.Duration)
	for range *freezes {
		for _, program := range programs {
			t.Run(filepath.Base(program), func(t *testing.T) {
				for way, took := range timeFailover(t, condition{}.start(t, program)) {
					name := filepath.Base(program) + ", " + way
					times[name] = append(times[name], took.Round(time.Millisecond))
				}
			})
		}
	}
	for name, all := range times {
		median := slices.Sorted(slices.Values(all))[len(all)/2]
		t.Logf("%s: median %v of %v; load average %s", name, median, all, loadAverage(t))
	}
}

// timeFailover times two writes that begin when the leader is frozen. A follower forwards one. The other is of kv's
// client, which talks to the leader and has to find the next one.
func timeFailover(t *testing.T, trio []*member) map[string]time.Duration {
	defer writeLightly(t, connect(t, trio...))()
	time.Sleep(2*time.Second + rand.N(time.Second))
	leader := waitLeader(t, trio...)
	c := connect(t, others(trio, leader)...)
	put(t, c, "k", "before")
	follower, err := grpc.NewClient(others(trio, leader)[rand.N(2)].address(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer follower.Close()
	began := time.Now()
	leader.signal(t, syscall.SIGSTOP)
	defer leader.signal(t, syscall.SIGCONT)
	time.Sleep(5 * time.Millisecond) // a signal does not stop all threads at once
	forwarded := make(chan time.Duration, 1)
	go func() {
		for kv := kvv1.NewKVClient(follower); t.Context().Err() == nil; {
			if _, err := kv.Put(t.Context(), &kvv1.PutRequest{Key: []byte("f")}); err == nil {
				break
			}
			time.Sleep(5 * time.Millisecond)
		}
		forwarded <- time.Since(began)
	}()
	put(t, c, "k", "after")
	byClient := time.Since(began)
	return map[string]time.Duration{"kv's client": byClient, "follower": <-forwarded}
}

// buildBoth returns the programs of this code and of the baseline, without cgo like a release.
func buildBoth(t *testing.T) [2]string {
	dir := t.TempDir()
	const script = `export CGO_ENABLED=0 && go build -trimpath -o "$1/new" . &&
		mkdir "$1/tree" && git -C ../.. archive $2 | tar -xC "$1/tree" &&
		go build -C "$1/tree" -trimpath -buildvcs=false -o "$1/$2" ./cmd/kv`
	if out, err := exec.Command("sh", "-c", script, "sh", dir, baseline).CombinedOutput(); err != nil {
		t.Fatalf("build the programs: %v\n%s", err, out)
	}
	return [2]string{filepath.Join(dir, "new"), filepath.Join(dir, baseline)}
}

// startTied starts a program that ends with the test, even if that is killed.
func startTied(t *testing.T, args ...string) *process {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env, cmd.SysProcAttr = os.Environ(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return startCommand(t, cmd)
}

// start starts three voters with the default timeouts.
func (c condition) start(t *testing.T, program string) (trio []*member) {
	for _, name := range []string{"n1", "n2", "n3"} {
		m := newMember(t, name)
		args := slices.Concat(strings.Fields(c.wrapper), []string{program, "node"}, m.flags())
		if c.delay > 0 {
			args = append(args, "-advertise-raft", jitteryProxy(t, m.raft, c.delay))
		}
		if trio == nil {
			args = append(args, "-bootstrap")
		} else {
			args = append(args, "-join", trio[0].address())
		}
		m.process = startTied(t, args...)
		m.ready(t)
		trio = append(trio, m)
	}
	waitVoters(t, connect(t, trio...), 3)
	return trio
}

// jitteryProxy returns an address that leads to a port. In each direction, bytes take from no time to twice the delay.
func jitteryProxy(t *testing.T, port int, delay time.Duration) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	carry := func(from, to net.Conn) {
		writes := make(chan func(), 1024)
		defer close(writes)
		go func() {
			defer to.Close()
			for write := range writes {
				write()
			}
		}()
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			data, due := bytes.Clone(buffer[:n]), time.Now().Add(rand.N(2*delay))
			writes <- func() {
				time.Sleep(time.Until(due))
				_, _ = to.Write(data) // the other direction notices a broken connection
			}
		}
	}
	go func() {
		for from, err := l.Accept(); err == nil; from, err = l.Accept() {
			to, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			if err != nil {
				from.Close()
				continue
			}
			go carry(from, to)
			go carry(to, from)
		}
	}()
	return l.Addr().String()
}

// writeLightly writes up to five times a second, until stop is called, which says how that went.
func writeLightly(t *testing.T, c *client.Client) (stop func() string) {
	stopped, report := make(chan struct{}), make(chan string)
	go func() {
		writes, failed, slowest := 0, 0, time.Duration(0)
		for ; ; writes++ {
			select {
			case <-stopped:
				report <- fmt.Sprintf("%d writes, %d failed, slowest %d ms", writes, failed, slowest.Milliseconds())
				return
			case <-time.After(200 * time.Millisecond):
			}
			began := time.Now()
			if _, err := c.Put(t.Context(), "load", []byte("value")); err != nil {
				failed++
			}
			slowest = max(slowest, time.Since(began))
		}
	}()
	return func() string {
		close(stopped)
		return <-report
	}
}

func highestTerm(t *testing.T, trio []*member) (term uint64) {
	for _, m := range trio {
		status, err := connect(t, m).Status(t.Context(), m.address())
		must(t, err)
		term = max(term, status.Term)
	}
	return term
}

func loadAverage(t *testing.T) []string {
	text, err := os.ReadFile("/proc/loadavg")
	must(t, err)
	return strings.Fields(string(text))[:3]
}
