package consensus

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
)

const (
	// calmAfter is after how long without a late heartbeat or a delay of this member the network counts as calm.
	calmAfter = time.Minute
	// calmAfterFalseAlarm replaces calmAfter once a leader was replaced for its silence, although it was alive.
	calmAfterFalseAlarm = time.Hour
	// askFormerLeaderFor is how long a member waits for a sign of life from a leader that was replaced. No timeout
	// would have kept a leader that stays silent for longer.
	askFormerLeaderFor = time.Minute
)

// calmness decides whether the network is calm, so that half of the heartbeat timeout is enough; see failover.timeout.
type calmness struct {
	mu         sync.Mutex
	falseAlarm time.Time // guarded by mu; of the last one, zero if the network has been calm since
}

func (c *calmness) noteFalseAlarm() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.falseAlarm = time.Now()
}

// isCalm takes the time of the last late heartbeat or delay. After a false alarm each of those begins the long wait
// anew: a leader that pauses every ten minutes causes one election, and not one in each hour.
func (c *calmness) isCalm(disturbed time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(latest(disturbed, c.falseAlarm)) > calmAfterFalseAlarm {
		c.falseAlarm = time.Time{}
	}
	return c.falseAlarm.IsZero() && time.Since(disturbed) > calmAfter
}

// falseAlarms notices that a leader was replaced although it was alive. Each member finds that out by itself:
//
//   - A leader knows it when a later term begins that it has not asked for.
//   - A follower whose leader was silent when the term ended asks that member which process it is. A member that has
//     restarted is another process, and was rightly replaced.
type falseAlarms struct {
	cfg         *Config
	library     *library
	info        *info
	transferred *atomic.Uint64 // see Consensus

	// What the last call of look has seen:
	term   uint64
	led    bool
	silent *silentLeader // nil unless the leader of term was silent
}

// silentLeader is a leader that has fallen silent.
type silentLeader struct {
	Server
	isSameProcess func() (bool, error)
}

// look is called by failover.run, which wakes up when a leader falls silent, and before it starts an election.
func (a *falseAlarms) look() {
	if !a.cfg.adaptive || a.library.running() == nil {
		return
	}
	if term := a.info.Term(); term != a.term {
		if a.led && a.transferred.Load() != a.term {
			a.report(Name(a.cfg.ID))
		}
		if former := a.silent; former != nil {
			a.library.tasks.spawn(func(ctx context.Context) { a.ask(ctx, former) })
		}
		a.term, a.led, a.silent = term, false, nil
	}
	a.led = a.led || a.info.IsLeader()
	switch leader, silent := a.info.silentLeader(); {
	case silent && a.silent == nil:
		a.silent = &silentLeader{leader, a.library.transport.RecognizeProcess(raft.ServerID(leader.ID))}
	case !silent && leader.ID != "" && a.info.Term() == a.term: // it is back
		a.silent = nil
	}
}

// ask reports a false alarm if the process of a former leader answers. It asks only while that is a member: a new
// node with the same name and address would take the calls for a sign that it was bootstrapped by mistake.
func (a *falseAlarms) ask(ctx context.Context, former *silentLeader) {
	for began := time.Now(); time.Since(began) < askFormerLeaderFor && a.info.server(former.ID).ID != ""; {
		same, err := former.isSameProcess()
		if same {
			a.report(former.Name())
		}
		if err == nil || !wait.Sleep(ctx, a.cfg.HeartbeatTimeout/2) {
			return
		}
	}
}

func (a *falseAlarms) report(leader string) {
	a.info.calmness.noteFalseAlarm()
	a.cfg.Logger.Info("a term ended although its leader was alive: waiting for the whole heartbeat timeout "+
		"until the network has been calm for an hour", "former-leader", leader)
}
