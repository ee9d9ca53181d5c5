package transport

import (
	"context"
	"crypto/rand"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/singleflight"
	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// process is a run of a member: a random text, "@", and the address that it advertises.
type process string

func newProcess(advertise string) process { return process(rand.Text() + "@" + advertise) }

func (p process) address() raft.ServerAddress {
	_, address, _ := strings.Cut(string(p), "@")
	return raft.ServerAddress(address)
}

// contacts is the process that each other member runs as, and so its address after a move. DESIGN.md has the reasons.
type contacts struct {
	mu   sync.Mutex
	byID map[raft.ServerID]contact // guarded by mu

	checks singleflight.Group // of processes that call for the first time
}

type contact struct {
	process process
	// configured is the member's address in the Raft configuration when the process was admitted. Once the
	// configuration has another one, that is the newer address.
	configured raft.ServerAddress
}

func (cs *contacts) get(id raft.ServerID) contact {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.byID[id]
}

func (cs *contacts) set(id raft.ServerID, c contact) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.byID[id] = c
}

// address returns where to reach a member that the Raft configuration has at an address. The address is the ID if the
// cluster knows only that the member has moved.
func (cs *contacts) address(id raft.ServerID, configured raft.ServerAddress) raft.ServerAddress {
	if c := cs.get(id); c.process != "" && (c.configured == configured || string(configured) == string(id)) {
		return c.process.address()
	}
	return configured
}

// admitProcess returns kverr.ErrDuplicate if another process than the caller answers as the same member.
func (t *Transport) admitProcess(id raft.ServerID, caller process) error {
	if t.contacts.get(id).process == caller {
		return nil
	}
	_, err, _ := t.contacts.checks.Do(string(caller), func() (any, error) {
		configured := t.cfg.Address(id)
		if configured == "" {
			return nil, nil // not a member yet
		}
		address := t.contacts.address(id, configured)
		if t.runsAsAnother(id, address, caller) {
			return nil, kverr.ErrDuplicate.Withf("%s already runs at %s: one of the two data directories is a copy of the other; run only the one with the newer data", id, address)
		}
		t.contacts.set(id, contact{caller, configured})
		t.replicator.Restarted(id)
		return nil, nil
	})
	return err
}

// runsAsAnother reports whether another process than the caller answers as a member at an address.
func (t *Transport) runsAsAnother(id raft.ServerID, address raft.ServerAddress, caller process) bool {
	found, other, err := t.identify(id, address)
	return err == nil && found == id && other != caller
}

// identify returns which member answers at an address where id is expected, and its process. It makes a new connection:
// an existing one may lead to a process that has just ended.
func (t *Transport) identify(id raft.ServerID, address raft.ServerAddress) (raft.ServerID, process, error) {
	ctx, cancel := t.cfg.Clock.WithTimeout(t.calls.context(), t.cfg.ElectionTimeout)
	defer cancel()
	conn, err := t.peers.dial(id, &peer{address: address}, t.cfg.deadAfter())
	if err != nil {
		return "", "", err
	}
	defer func() { _ = conn.Close() }()
	resp, err := kvv1.NewRaftClient(conn).Identify(ctx, new(kvv1.IdentifyRequest), grpc.WaitForReady(false))
	if err != nil {
		return "", "", callError(ctx, call{name: "identify", id: id, target: address}, err)
	}
	return raft.ServerID(resp.GetMember()), process(resp.GetProcess()), nil
}

// Identify implements kvv1.RaftServer.
func (s *service) Identify(context.Context, *kvv1.IdentifyRequest) (*kvv1.IdentifyResponse, error) {
	return &kvv1.IdentifyResponse{Process: string(s.t.peers.process), Member: string(s.t.cfg.LocalID)}, nil
}

// CheckAlone returns kverr.ErrDuplicate if another process answers as this member at its address in the Raft
// configuration.
func (t *Transport) CheckAlone() error { return t.admitProcess(t.cfg.LocalID, t.peers.process) }

// Address returns where to reach a member, "" for none.
func (t *Transport) Address(id raft.ServerID) raft.ServerAddress {
	return t.contacts.address(id, t.cfg.Address(id))
}

// RecognizeProcess notes the process that a member runs as now. The result asks that member whether it is still the
// same process, and so has not restarted. Its errors are those of a call.
func (t *Transport) RecognizeProcess(id raft.ServerID) (isSame func() (bool, error)) {
	known := t.contacts.get(id).process
	return func() (bool, error) {
		_, answering, err := t.identify(id, known.address())
		return err == nil && answering == known, err
	}
}

// Connect connects to a member that may have moved to address. If another one is there, it connects to that one and
// returns kverr.ErrWrongReceiver. Other errors: kverr.ErrDuplicate, and those of a call.
func (t *Transport) Connect(id raft.ServerID, address raft.ServerAddress) error {
	found, process, err := t.identify(id, address)
	if err == nil {
		err = t.admitProcess(found, process)
	}
	if err == nil && found != id {
		err = kverr.ErrWrongReceiver.Withf("node %s is at %s, not %s", found, address, id)
	}
	return err
}
