package explore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/grpc"

	"kv/internal/pki"
	"kv/node"
	"kv/node/diag"
	"kv/node/nodetest/testcluster"
	"kv/node/playground/faultdisk"
	"kv/node/playground/pause"
	"kv/node/storage"
	"kv/proto/kverr"
)

// machine is what a node keeps over its processes. run.mu guards the fields that change.
type machine struct {
	name, dir string
	disk      *faultdisk.Disk
	events    *diag.Events
	syncTime  time.Duration // of a healthy disk
	ip        netip.Addr
	token     string
	tls       node.TLSFiles // with an external CA

	founds bool // it starts with -bootstrap
	seeks  bool // it starts with -join and the addresses of all others: it is new, or it has moved

	learner    bool // it starts with -learner
	neverVotes bool // it is a permanent learner, and no operator has asked for its promotion

	formerIPs  []netip.Addr   // from which it has moved
	maxVersion uint32         // its -max-cluster-version
	holds      int            // how many faults and procedures keep it down
	lost       bool           // it is down for good
	dismissed  bool           // an operator has asked for its removal
	removed    bool           // it has stopped because of that
	badDisk    bool           // it may stop because of its disk
	forge      func(resp any) // changes its responses to other nodes; nil if it is honest

	copy  diskCopy // an old one of its disk; nil for none
	syncs int      // among how many moments that copy was chosen
	memory

	process *process // nil while none runs
}

// process is one run of `kv node` or `kv recover`.
type process struct {
	*pause.Process
	power *faultdisk.Power
	ctx   context.Context // ends when it is killed
	kill  context.CancelFunc
	ended chan struct{}

	node       *node.Node // nil until it is open
	conn       *grpc.ClientConn
	told       []string // its -join
	isShutDown bool     // it has ended in good order
	powerCut   bool     // what is not synced is lost at its end
	applied    uint64   // the highest index that it was seen to have applied

	candidateLog position // where its log ended when it last requested votes
	ledTerm      uint64   // the last term in which it was seen to lead
}

// newMachine adds a machine with an empty disk. It gets the IP address of an earlier one with that name.
func (r *run) newMachine(name string) {
	dir := must(os.MkdirTemp(r.dir, name))
	r.mu.Lock()
	defer r.mu.Unlock()
	m := &machine{name: name, dir: filepath.Join(dir, "data"), disk: faultdisk.New(filepath.Join(dir, "trash")), maxVersion: r.maxVersion}
	m.events = diag.NewEvents(name)
	m.syncTime = time.Millisecond + time.Duration(r.random.Int64N(int64(3*time.Millisecond)))
	m.disk.Slow(m.syncTime)
	if old := r.machines[name]; old != nil {
		m.ip = old.ip
		r.replaced = append(r.replaced, name)
	} else {
		m.ip = r.freeIP()
	}
	if r.security == "external" {
		m.tls = r.issue(name, dir)
	}
	r.machines[name] = m
}

// issue writes the files of a member with a certificate of the external CA. r.mu is held.
func (r *run) issue(name, dir string) node.TLSFiles {
	if r.ca == nil {
		r.ca = testcluster.NewCA(30 * 24 * time.Hour) // a recovery on a hung disk takes an hour for each sync
	}
	return testcluster.WriteTLS(dir, r.ca.Issue(pki.Member, name))
}

// must is for what fails only if the explorer itself is broken.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// with calls do with the machine of a name, if there is one. r.mu is held meanwhile.
func (r *run) with(name string, do func(*machine)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.machines[name]; m != nil {
		do(m)
	}
}

// is reports whether there is a machine of a name that meets a condition.
func (r *run) is(name string, cond func(*machine) bool) (holds bool) {
	r.with(name, func(m *machine) { holds = cond(m) })
	return holds
}

func exists(*machine) bool { return true }

// names returns the names of all machines, in order.
func (r *run) names() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.machines))
}

// node returns the node of a machine, nil unless it runs.
func (r *run) node(name string) (n *node.Node) {
	r.with(name, func(m *machine) {
		if p := m.process; p != nil && p.ctx.Err() == nil {
			n = p.node
		}
	})
	return n
}

// running returns the nodes that run, in the order of their names.
func (r *run) running() (all []*node.Node) {
	for _, name := range r.names() {
		if n := r.node(name); n != nil {
			all = append(all, n)
		}
	}
	return all
}

// leader returns the name of the node that leads in the highest term, "" for none.
func (r *run) leader() (name string) {
	highest := uint64(0)
	for _, n := range r.running() {
		if term, leads := n.Leads(); leads && term >= highest {
			name, highest = n.Name(), term
		}
	}
	return name
}

// supervise starts the nodes that are down and may run, as an init system does.
func (r *run) supervise() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.machines {
		if m.process == nil && m.holds == 0 && !m.lost && !m.removed && !m.guarded {
			r.spawn(m, r.serve)
		}
	}
}

// spawn starts a process on a machine that has none. r.mu is held.
func (r *run) spawn(m *machine, program func(*process, node.Config) error) *process {
	p := &process{Process: pause.New(), ended: make(chan struct{})}
	p.ctx, p.kill = context.WithCancel(r.ctx)
	p.power, p.TCP.Network = m.disk.On(p.Await), firewalled{r.network.Host(m.ip), r, m.ip}
	if m.seeks {
		p.told = r.clientAddresses(m)
	}
	m.process = p
	cfg := r.config(m, p)
	r.tasks.Go(func() { r.ended(m, p, program(p, cfg)) })
	return p
}

func (r *run) config(m *machine, p *process) node.Config {
	cfg := node.Config{
		Name: m.name, DataDir: m.dir, Host: m.ip.String(), Advertise: r.host(m),
		Bootstrap: m.founds, Secure: m.founds && r.secured(), TLS: m.tls, Token: m.token, MaxClusterVersion: m.maxVersion,
		Peers: r.peers, SecretFile: r.secret, Learner: m.learner,
		SegmentBytes: 64 << 10, HistoryRevisions: r.history,
		Network:      link{r.network.Host(m.ip), r, p},
		WrapListener: p.Listener,
		DialOptions:  r.tap(m.name),
		DiskHook:     r.tapDisk(m.name, p.power.Hook),
		DiskClock:    p.Uptime,
		Events:       m.events,
	}
	r.witness.watch(&cfg)
	if *showLogs {
		cfg.Logger = slog.New(slog.NewTextHandler(&r.story, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", m.name)
	}
	return cfg
}

// errCannotJoin ends the process of a node that the cluster has refused. The supervisor starts another.
var errCannotJoin = errors.New("cannot join")

// serve is `kv node`.
func (r *run) serve(p *process, cfg node.Config) error {
	r.story.tell("%s starts at %s", cfg.Name, cfg.Host)
	n, err := node.Open(cfg)
	for errors.Is(err, storage.ErrLocked) { // the last process ends after its hanging disk has responded
		time.Sleep(10 * time.Millisecond)
		n, err = node.Open(cfg)
	}
	if err != nil {
		return err
	}
	defer n.Kill()
	r.with(cfg.Name, func(*machine) { p.node = n })
	if len(p.told) > 0 {
		err := n.Join(p.ctx, p.told)
		if id, _ := n.Cluster(); id == "" && n.Err() == nil {
			return fmt.Errorf("%w: %v", errCannotJoin, err)
		}
	}
	select {
	case <-n.Done():
	case <-p.ctx.Done():
	}
	return n.Err()
}

// ended cleans up after a process, and checks why it has ended.
func (r *run) ended(m *machine, p *process, err error) {
	killed := p.ctx.Err() != nil
	p.kill()
	p.power.Cut()
	p.Cut()
	wasVoter := !killed && err != nil && r.noteStop(m.name, p)
	r.mu.Lock()
	conn, powerCut := p.conn, p.powerCut
	r.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
	if powerCut {
		must(m, m.disk.Lose())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	defer close(p.ended)
	if m.process = nil; killed || err == nil {
		return
	}
	r.story.tell("%s stops: %v", m.name, err)
	if m.mayBeGuarded(err, wasVoter) {
		m.guarded = true
		return
	}
	if m.removed = errors.Is(err, kverr.ErrRemoved) && m.dismissed; !m.removed && !m.badDisk && !errors.Is(err, errCannotJoin) {
		m.lost = true
		r.violated(stopsByItself, "%s: %v", m.name, err)
	}
}

// ending is how a process is ended.
type ending string

const (
	powerCut ending = "loses power"
	sigkill  ending = "is killed" // the operating system keeps what is not synced
	sigterm  ending = "is shut down"
)

// halt ends the processes of machines, in one instant unless they shut down. They stay down until resume is called.
func (r *run) halt(how ending, names ...string) (resume func()) {
	if how == sigterm {
		return r.shutDown(names)
	}
	var halted []*machine
	var processes []*process
	r.mu.Lock()
	for _, name := range names {
		m := r.machines[name]
		if m == nil {
			continue
		}
		m.holds++
		halted = append(halted, m)
		if p := m.process; p != nil {
			r.story.tell("%s %s", name, how)
			if !p.isShutDown {
				m.noteCrash()
			}
			p.powerCut = p.powerCut || how == powerCut
			p.kill()
			p.power.Cut()
			p.Cut()
			processes = append(processes, p)
		}
	}
	r.mu.Unlock()
	for _, p := range processes {
		<-p.ended
	}
	return func() {
		r.mu.Lock()
		for _, m := range halted {
			m.holds--
		}
		r.mu.Unlock()
		r.supervise()
	}
}

func (r *run) shutDown(names []string) (resume func()) {
	for _, name := range names {
		if n := r.node(name); n != nil {
			r.story.tell("%s %s", name, sigterm)
			r.with(name, func(m *machine) { m.holds++ })
			defer r.with(name, func(m *machine) { m.holds-- })
			ctx, cancel := context.WithTimeout(r.ctx, 5*time.Second)
			n.Stop(ctx)
			r.with(name, func(m *machine) {
				if m.process != nil {
					m.process.isShutDown = ctx.Err() == nil
				}
			})
			cancel()
		}
	}
	return r.halt(sigkill, names...)
}

// lose destroys machines.
func (r *run) lose(names ...string) {
	for _, name := range names {
		r.with(name, func(m *machine) { m.lost = true })
	}
	r.story.tell("%s: lost for good", names)
	r.halt(powerCut, names...)
}

// except returns the names but some.
func except(names []string, some ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(some, name) })
}

// nth returns the name of the machine with a number.
func nth(number int) string { return fmt.Sprint("n", number) }
