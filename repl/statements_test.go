//go:build slow

package repl

import (
	"context"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/internal/dial"
	"kv/node"
	"kv/node/diag"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// onlooker is a person at `kv repl`, whose shell knows nothing of the faults that the test causes.
type onlooker struct {
	t       *testing.T
	cluster *playground.Cluster
	driver  *script.Session // causes the faults
	routes  *routes
	shell   *script.Session
	prompt  *prompt
	shown   atomic.Value // the text of the prompt
	news    chan string
}

// routes is the network of a shell, which can lose its way to an address.
type routes struct {
	dial.Network
	mu    sync.Mutex // guards all below
	lost  map[string]bool
	conns map[string][]net.Conn
}

func (r *routes) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := r.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lost[address] {
		conn.Close()
		return nil, syscall.EHOSTUNREACH
	}
	r.conns[address] = append(r.conns[address], conn)
	return conn, nil
}

// lose makes exactly these addresses unreachable.
func (r *routes) lose(addresses ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = make(map[string]bool)
	for _, address := range addresses {
		r.lost[address] = true
		for _, conn := range r.conns[address] {
			conn.Close()
		}
	}
}

func newOnlooker(t *testing.T) *onlooker {
	network := testsched.TCP(t).Network
	p, err := playground.Open(t.Context(), playground.Config{FreePorts: true, Tune: func(c *node.Config) {
		c.Network, c.SegmentBytes = network, testsched.SegmentBytes
		c.Events, c.ClusterName = diag.NewEvents(c.Name), "kv" // the events of a playground name its faults
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	o := &onlooker{t: t, cluster: p, news: make(chan string, 100)}
	o.routes = &routes{Network: network, conns: make(map[string][]net.Conn)}
	o.driver = o.session(p, p.Addresses(), testsched.DialOption(t))
	o.cause("put a 1; wait 6s")
	return o
}

func (o *onlooker) session(p *playground.Cluster, addresses []string, options ...grpc.DialOption) *script.Session {
	c, err := client.Dial(addresses, client.WithDialOptions(options...))
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(func() { c.Close() })
	s := New(Config{Client: c, Playground: p, Out: io.Discard, Err: io.Discard, Format: print.Table})
	o.t.Cleanup(s.Close)
	return s
}

// open opens the shell at n1, and returns the greeting.
func (o *onlooker) open(options ...grpc.DialOption) string {
	addresses := o.cluster.Addresses()[:1]
	o.shell = o.session(nil, addresses, append(options, struct {
		grpc.DialOption
		dial.Network
	}{grpc.WithContextDialer(o.routes.Dial), o.routes})...)
	o.shell.Env.Audience = command.AtPrompt
	o.prompt = newPrompt(o.shell, display{
		setPrompt: func(text string) { o.shown.Store(print.Uncolored(text)) },
		above:     func(text string) { o.news <- text },
		width:     func() int { return 80 },
	})
	first, _ := o.prompt.start(o.t.Context())
	o.t.Cleanup(o.prompt.close)
	return strings.Join(greeting(first, addresses, false, false), " ")
}

// cause runs commands in another terminal or waits, and returns the news that has appeared since the last call.
func (o *onlooker) cause(line string) string {
	o.t.Helper()
	for step := range strings.SplitSeq(line, "; ") {
		if pause, err := time.ParseDuration(strings.TrimPrefix(step, "wait ")); err == nil {
			time.Sleep(pause)
		} else if _, err := o.driver.Ask(o.t.Context(), step); err != nil {
			o.t.Fatalf("%s: %v", step, err)
		}
	}
	var told []string
	for len(o.news) > 0 {
		told = append(told, <-o.news)
	}
	return strings.Join(told, " ")
}

// types runs a line at the prompt, and returns all that has appeared on the screen.
func (o *onlooker) types(line string) string { return o.interrupts(line, time.Hour) }

// interrupts is types with a Ctrl-C after some time.
func (o *onlooker) interrupts(line string, after time.Duration) string {
	shown := new(screen)
	for _, p := range []*print.Printer{o.shell.Out, o.shell.Err} {
		p.Out, p.Terminal, p.Size = shown, true, func() (int, int) { return 200, 200 }
	}
	ctx, cancel := context.WithCancel(avoidEnd(o.t.Context(), time.Now().Add(after)))
	defer cancel()
	defer time.AfterFunc(after, cancel).Stop()
	defer o.prompt.refresh()
	defer o.prompt.news.running()()
	o.shell.Run(ctx, line)
	return strings.Join(strings.Fields(print.Uncolored(shown.ever.String())), " ")
}

// sees checks that a text matches a pattern, and has none of some false statements.
func (o *onlooker) sees(text any, pattern string, never ...string) {
	o.t.Helper()
	o.t.Log(text)
	if !regexp.MustCompile(pattern).MatchString(text.(string)) {
		o.t.Errorf("that does not match %s", pattern)
	}
	for _, statement := range never {
		if strings.Contains(text.(string), statement) {
			o.t.Errorf("that must not say %q", statement)
		}
	}
}

// withoutLinkChecks makes the members answer like those of 0.7.0, which ignore a request to try their links.
func withoutLinkChecks(ctx context.Context, method string, req, resp any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if status, ok := req.(*kvv1.StatusRequest); ok && len(status.GetCheckLinks()) > 0 {
		req = &kvv1.StatusRequest{}
	}
	return invoke(ctx, method, req, resp, conn, options...)
}

var situations = map[string]func(o *onlooker){
	"a vote that is not answered": func(o *onlooker) {
		o.open()
		o.cause("slow-disk n3 3s; kill n1; wait 2s")
		o.sees(o.types("why"), "There has been no leader .* n2 got no answer from n3 to its vote request")
	},
	"a round trip that is longer than the heartbeat timeout": func(o *onlooker) {
		o.open()
		o.sees(o.cause("delay n1 n3 861ms; wait 30s"), "n3 .* has not answered the leader in time", "cut off", "back")
	},
	"a cut between two followers": func(o *onlooker) {
		o.open()
		o.cause("cut n2 n3")
		o.sees(o.types("why"), "n1 leads, but not all members reach each other", "All is well")
		o.cause("kill n1; wait 10s")
		o.sees(o.types("health"), "not all members reach each other", "not known")
	},
	"all links work": func(o *onlooker) {
		o.open()
		o.sees(o.types("why"), "Now: All is well: n1 leads")
	},
	"Ctrl-C during the check of the links": func(o *onlooker) {
		o.open()
		o.cause("cut n2 n3")
		o.sees(o.interrupts("why", time.Second), "Now: n1 leads, and all members answer", "All is well")
	},
	"a cut between followers that cannot try their links": func(o *onlooker) {
		o.open(grpc.WithChainUnaryInterceptor(withoutLinkChecks))
		o.cause("cut n2 n3")
		o.sees(o.types("why"), "Now: n1 leads, and all members answer", "All is well")
	},
	"the end of an outage with slow disks": func(o *onlooker) {
		o.open()
		o.cause("slow-disk n1 600ms; slow-disk n2 600ms; kill all -y; start n1; wait 30s")
		o.sees(o.cause("start n2; wait 60s"), `n\d leads`)
	},
	"both slow disks are needed": func(o *onlooker) {
		o.open()
		o.cause("kill n3; slow-disk n1 600ms; slow-disk n2 600ms; put a 2; wait 5s")
		o.sees(o.types("why"), "the slow disk of n1 and n2")
	},
	"a program reads the state of a late member": func(o *onlooker) {
		o.open()
		o.cause("slow-disk n3 1s; put a 2; wait 2s; isolate n3; wait 5s")
		o.sees(o.types("members"), `n3 \w+ late`)
		o.sees(o.types("members -o json"), "cut off", "late")
	},
	"the next morning": func(o *onlooker) {
		o.cause("kill all -y; start n1; wait 4s")
		o.sees(o.open(), "^Cluster kv")
		o.sees(o.types("get a"), "no majority: n2 and n3 .* once there is a leader", "-stale")
		o.sees(o.types("get a -stale"), "n1 has not applied the last")
	},
	"the shell is opened during an outage": func(o *onlooker) {
		o.cause("kill n2 n3 -y; wait 25s")
		o.open()
		o.sees(o.cause("wait 6s; kill n1 -y; start n2 n3; wait 9s"), `leads now(\.|, after at least \d s)`)
	},
	"Ctrl-C": func(o *onlooker) {
		o.open()
		o.cause("kill n2 n3 -y; wait 5s")
		o.sees(o.interrupts("put a 2", 2*time.Second), "error: no majority: n2 and n3 refuse connections Nothing was")
	},
	"another cluster": func(o *onlooker) {
		o.open()
		o.sees(o.cause("arrange n1=1 -y; release; wait 15s"),
			"Another cluster answers in place of n1.*`context use 127")
		o.sees(o.shown.Load(), "another cluster answers")
		for _, line := range []string{"get a", "health", "leader", "members"} {
			o.sees(o.types(line), "another cluster answers.*`context use 127", "Start this program")
		}
	},
	"the shell loses its network": func(o *onlooker) {
		o.open()
		o.routes.lose(o.cluster.Addresses()...)
		o.sees(o.cause("wait 20s"), "No member answers")
		o.routes.lose()
		o.sees(o.cause("wait 20s"), "answers? this shell again.* n1 still leads", "without a leader", "back")
	},
	"the leader has not noticed yet": func(o *onlooker) {
		o.open()
		o.cause("kill n2 n3 -y")
		o.sees(o.types("leader -o json"), `"quorum": ?false|no leader; 1 of 3`)
	},
	"only the leader answers the shell": func(o *onlooker) {
		o.routes.lose(o.cluster.Addresses()[1:]...)
		o.open()
		o.sees(o.types("leader -o json"), `"quorum": ?true, ?"reachable_voters": ?3`)
	},
	"a hidden leader and a follower that is cut off": func(o *onlooker) {
		o.open()
		o.routes.lose(o.cluster.Addresses()[0])
		o.cause("isolate n2; wait 5s")
		for range 3 {
			o.sees(o.types("status n2 -o plain; members"), "n1 leader", "No leader")
			o.cause("wait 2s")
			o.sees(o.shown.Load(), `t\d+ 2/3>`)
		}
	},
	"an outdated member": func(o *onlooker) {
		o.open()
		o.cause("kill n2; add; wait 30s; kill all -y; wait 5s")
		o.sees(o.cause("start n2; wait 5s; start n1; wait 30s"), "2 of 4 voters are left", "majority is back", "of 3")
		o.sees(o.types("health"), "2 of 4 voters")
	},
	"members come and go": func(o *onlooker) {
		o.open()
		o.sees(o.cause("add; wait 5s"), "^n4 has joined the cluster.$")
		o.sees(o.cause("remove n4 -y; wait 5s"), "^n4 was removed from the cluster.$")
		o.types("remove n3 -y")
		o.sees(o.cause("wait 5s"), "^$")
	},
	"two voters that are cut apart": func(o *onlooker) {
		o.open()
		o.sees(o.cause("cut n2 n3; kill n1 -y; wait 9s"), "but they have no leader", "enough")
	},
	"slow writes": func(o *onlooker) {
		o.open()
		o.cause("slow-disk n1 2500ms; slow-disk n2 2500ms; slow-disk n3 2500ms")
		o.sees(o.types("health"), "No write was confirmed within 2 s", "not accept", "not commit", "cannot store")
	},
	"disks that are too slow for an election": func(o *onlooker) {
		o.open()
		o.cause("slow-disk n2 9s; slow-disk n3 9s; kill n1; wait 4s")
		o.sees(o.types("put a 2"),
			"waiting for an election; .*a sync takes.*error: no leader.*sync.*-heartbeat-timeout")
		o.sees(o.types("health"), "none; .*a sync takes.*-heartbeat-timeout", "Wait for the election")
	},
	"links that are too slow for an election": func(o *onlooker) {
		o.open()
		o.cause("delay n2 n3 1200ms; kill n1; wait 4s")
		const cause = `a round trip between n2 and n3 takes 2.\d+ s.*-heartbeat-timeout`
		o.sees(o.types("put a 2"), "error: no leader.*"+cause)
		o.sees(o.types("health"), "none; "+cause, "Wait for the election")
	},
}

// What the shell says about a cluster is true, also where it sees only a part of what happens.
func TestStatements(t *testing.T) {
	t.Setenv("TERM", "xterm")
	for name, play := range situations {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) { play(newOnlooker(t)) })
		})
	}
}
