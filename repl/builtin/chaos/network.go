package chaos

import (
	"errors"
	"flag"
	"fmt"
	"time"

	"kv/proto/fault"
	"kv/repl/command"
)

const (
	// maxDelay leaves time for an election, which takes several round trips.
	maxDelay = 50 * time.Millisecond
	// maxLargeValue is below the size of the largest value that a node accepts by default.
	maxLargeValue = 1 << 20
)

// network is the options that make a run more like one on a real network. None changes the other faults of a seed.
type network struct {
	delay       time.Duration // of all links
	throttle    fault.Rate    // 0 for none
	largeValues int           // their size; 0 for none
}

func (n *network) define(f *flag.FlagSet) {
	command.Value(f, &n.delay, "delay", "delay all messages between nodes by `TIME` during the whole run", func(text string) (time.Duration, error) {
		d, err := command.Duration(text)
		if err == nil && d > maxDelay {
			err = fmt.Errorf("more than %s", maxDelay)
		}
		return d, err
	})
	command.Value(f, &n.throttle, "throttle", "also limit the links of one node after another to `BANDWIDTH`, such as 2Mbit/s", fault.ParseRate)
	command.Value(f, &n.largeValues, "large-values", "make every tenth value `SIZE` long, such as 64KiB", func(text string) (int, error) {
		size, err := command.Size[int](text)
		if err == nil && size > maxLargeValue {
			err = errors.New("more than 1MiB")
		}
		return size, err
	})
}

// String returns the options that are set, each after a space.
func (n network) String() (text string) {
	if n.delay > 0 {
		text += " -delay " + n.delay.String()
	}
	if n.throttle > 0 {
		text += " -throttle " + n.throttle.String()
	}
	if n.largeValues > 0 {
		text += fmt.Sprint(" -large-values ", n.largeValues)
	}
	return text
}

// baseDelay returns the fault that lasts for the whole run. A delay of single links replaces it there for a while.
func (n network) baseDelay() fault.Fault { return fault.Fault{Kind: fault.Delay, Delay: n.delay} }

// plan returns the steps of the run. Throttles have a plan of their own, beside that of the other faults.
func (r *run) plan(nodes []string) []*step {
	steps := plan(r.seed, r.kinds, nodes, r.length)
	if r.network.throttle == 0 {
		return steps
	}
	throttle := kind{name: "throttle", short: 1, long: 3, choose: one, faults: func(s *step, others []string) []fault.Fault {
		return connections(fault.Fault{Kind: fault.Throttle, Rate: r.network.throttle}, s.nodes, others)
	}}
	return append(steps, plan(^r.seed, []kind{throttle}, nodes, r.length)...)
}
