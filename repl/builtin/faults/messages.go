package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"time"

	"kv/node/playground"
	"kv/node/playground/faultnet"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/lab"
	"kv/repl/print"
	"kv/repl/waiting"
)

// message is a message between two nodes.
type message struct {
	ID        uint64         `json:"number" csv:"2"`
	From      string         `json:"from" csv:"3"`
	To        string         `json:"to" csv:"4"`
	Says      string         `json:"message" csv:"7"`
	Age       print.Duration `json:"age_ms" csv:"11"`
	State     faultnet.State `json:"state" csv:"12"`
	*ended    `head:"-"`
	Response  bool          `json:"answer" csv:"5" head:"-"`
	Kind      faultnet.Kind `json:"kind" csv:"6" head:"-"`
	Term      uint64        `json:"term" csv:"8" head:"-" print:"null"`
	Index     uint64        `json:"index" csv:"9" head:"-" print:"null"`
	Entries   int           `json:"entries" csv:"10" head:"-"`
	*timed    `head:"-"`    // with ended
	arguments `head:"-" csv:"-"`

	original faultnet.Message
	// whyGranted compares the logs for a person, if the message grants a vote in an arranged cluster.
	whyGranted string
}

// arguments are the fields of a message in the Raft paper, as far as it has them. The term is in message.
type arguments struct {
	RPC               string     `json:"rpc"`
	PrevLogIndex      any        `json:"prev_log_index,omitzero"`
	PrevLogTerm       any        `json:"prev_log_term,omitzero"`
	LogEntries        []logEntry `json:"log_entries,omitzero"` // the first of them
	LeaderCommit      any        `json:"leader_commit,omitzero"`
	Success           any        `json:"success,omitzero"`
	LastLogIndex      any        `json:"last_log_index,omitzero"`
	LastLogTerm       any        `json:"last_log_term,omitzero"`
	VoteGranted       any        `json:"vote_granted,omitzero"`
	LastIncludedIndex any        `json:"last_included_index,omitzero"`
	LastIncludedTerm  any        `json:"last_included_term,omitzero"`
	Offset            any        `json:"offset,omitzero"`
	Bytes             any        `json:"bytes,omitzero"`
	Reason            string     `json:"reason,omitempty"`
}

// logEntry is an entry in an append.
type logEntry struct {
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	Summary string `json:"summary"`
}

func argumentsOf(m faultnet.Message) arguments {
	values := make(map[string]any)
	for _, f := range m.Fields() {
		values[f.Name] = f.Value
	}
	a := arguments{
		RPC: m.RPC, Reason: m.Reason,
		PrevLogIndex: values["prevLogIndex"], PrevLogTerm: values["prevLogTerm"], LeaderCommit: values["leaderCommit"], Success: values["success"],
		LastLogIndex: values["lastLogIndex"], LastLogTerm: values["lastLogTerm"], VoteGranted: values["voteGranted"],
		LastIncludedIndex: values["lastIncludedIndex"], LastIncludedTerm: values["lastIncludedTerm"],
		Offset: values["offset"], Bytes: values["bytes"],
	}
	if entries, ok := values["entries"].([]faultnet.Entry); ok {
		a.LogEntries = make([]logEntry, len(entries))
		for i, e := range entries {
			a.LogEntries[i] = logEntry(e)
		}
	}
	return a
}

// ended is a part of a message that the command has delivered or discarded.
type ended struct {
	Outcome faultnet.State `json:"done" csv:"1"`
}

func messageOf(env *command.Env, m faultnet.Message) message {
	shown := message{
		ID: m.ID, From: m.From, To: m.To, Says: m.Text, Age: print.Duration(time.Since(m.Sent)), State: m.State,
		Response: m.Response, Kind: m.Kind, Term: m.Term, Index: m.Index, Entries: m.Entries,
		arguments: argumentsOf(m), original: m,
	}
	if _, isArranged := env.Playground.Arranged(); isArranged {
		shown.whyGranted = lab.WhyGranted(m)
	}
	if m.State == faultnet.Delivered || m.State == faultnet.Lost {
		shown.ended, shown.timed = &ended{m.State}, &timed{}
	}
	return shown
}

var messages = &command.Command{
	Name: "messages", Playground: true, Changes: never, Help: "List the messages in flight.",
	Run: func(_ context.Context, env *command.Env, _ []string) (any, error) {
		all := messageList{}
		for _, m := range env.Playground.Network().InFlight() {
			all = append(all, messageOf(env, m))
		}
		return all, nil
	},
}

var release = &command.Command{
	Name: "release", Args: "[NODE] [NODE]", Playground: true, Help: "Stop holding messages, and deliver them.", Example: "release",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		args, err := findNodes(ctx, env, args)
		if err != nil {
			return nil, err
		}
		released, err := env.Playground.Release(args...)
		if err == nil && !released {
			err = errors.New("no message is held")
		}
		return repairedOf("released", args, done{}), err
	},
}

var deliver = &command.Command{
	Name: "deliver", Args: "[ID|NODE…]", Playground: true, Help: "Deliver held messages; without an ID the oldest.",
	More:    twoNodes + "\nWith -n, only the oldest of those are delivered. A message to a node that is down is lost.",
	Example: "deliver -n 4", MoreExamples: []string{"deliver n1 n2", "deliver n1 n2 -n 1"},
	New: func(f *flag.FlagSet) command.Run {
		n := uint64(1)
		command.Value(f, &n, "n", "deliver the `N` oldest, one after the other", command.Uint)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if len(args) > 0 && command.Given(f, "n") {
				return deliverOldest(ctx, env, args, n)
			}
			if len(args) > 0 {
				return byID(ctx, env, args, env.Playground.Network().Deliver)
			}
			step := func(uint64) (faultnet.Message, error) { return env.Playground.Network().Step(ctx) }
			return collect(env, n, step)
		}
	},
	Words: heldMessages,
}

// deliverOldest delivers the n oldest messages from one node to another. Those that slow motion is about to deliver by
// itself do not count.
func deliverOldest(ctx context.Context, env *command.Env, words []string, n uint64) (any, error) {
	if _, err := command.Uint[uint64](words[0]); err == nil {
		return nil, command.Misuse("name the messages, or give -n, not both")
	}
	nodes, err := findNodes(ctx, env, words)
	if err != nil {
		return nil, err
	}
	return collect(env, n, func(uint64) (faultnet.Message, error) {
		if _, err := heldBetween(env, nodes); err != nil {
			return faultnet.Message{}, err
		}
		first, waits := lab.MotionOf(env).FirstOn(env.Playground, nodes[0], nodes[1])
		if !waits {
			return first, errPassed
		}
		return env.Playground.Network().Deliver(ctx, first.ID)
	})
}

var discard = &command.Command{
	Name: "discard", Args: "ID|NODE…", Playground: true, Help: "Discard held messages.", More: twoNodes, Example: "discard 3",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		return byID(ctx, env, args, env.Playground.Network().Lose)
	},
	Words: heldMessages,
}

const twoNodes = "Two nodes in place of IDs stand for all messages that are held from the first to the second."

// byID does something to the messages that words name.
func byID(ctx context.Context, env *command.Env, words []string, do func(context.Context, uint64) (faultnet.Message, error)) (any, error) {
	ids, err := idsOf(ctx, env, words)
	if err != nil {
		return nil, err
	}
	return collect(env, uint64(len(ids)), func(i uint64) (faultnet.Message, error) {
		m, err := do(ctx, ids[i])
		isNamed := slices.Contains(words, strconv.FormatUint(ids[i], 10))
		if err != nil && !isNamed && lab.MotionOf(env).WasRoutine(ids[i]) {
			return m, errPassed
		}
		return m, err
	})
}

// errPassed says that a routine message between two nodes, such as a heartbeat, was gone when its turn came.
var errPassed = errors.New("slow motion has already delivered the message")

// idsOf returns the IDs that words are, or those of the messages that are held from one node to another.
func idsOf(ctx context.Context, env *command.Env, words []string) ([]uint64, error) {
	_, err := command.Uint[uint64](words[0])
	if err != nil { // a number is an ID here, and no port
		words, err = findNodes(ctx, env, words)
	}
	if err != nil {
		return nil, err
	}
	if slices.Contains(env.Playground.Names(), words[0]) {
		return heldBetween(env, words)
	}
	ids := make([]uint64, len(words))
	for i, text := range words {
		if ids[i], err = command.Uint[uint64](text); err != nil {
			return nil, command.Misuse("%q is not the ID of a message; `messages` lists them", text)
		}
	}
	return ids, nil
}

// heldBetween returns the IDs of the messages that are held from one node to another, the oldest first.
func heldBetween(env *command.Env, nodes []string) ([]uint64, error) {
	if len(nodes) != 2 {
		return nil, command.Misuse("name two nodes: the sender and the receiver")
	}
	if _, err := env.Playground.Describe(nodes[1]); err != nil {
		return nil, err
	}
	var ids []uint64
	for _, m := range env.Playground.Network().InFlight() {
		if m.State == faultnet.Held && m.From == nodes[0] && m.To == nodes[1] {
			ids = append(ids, m.ID)
		}
	}
	if ids == nil {
		return nil, fmt.Errorf("no message from %s to %s is held; `messages` lists them", nodes[0], nodes[1])
	}
	return ids, nil
}

// gone are the states of a node that gets no message. A paused node reads its messages when it resumes.
var gone = append([]playground.State{playground.Wiped, playground.Removed, playground.Diverged}, down...)

// collect returns n messages or, beside an error, those before it.
func collect(env *command.Env, n uint64, next func(i uint64) (faultnet.Message, error)) (any, error) {
	var all messageList
	for i := range n {
		states := condition.FaultsOf(env.Playground).States // a message can make its receiver stop
		m, err := next(i)
		if m.State == faultnet.Delivered && slices.Contains(gone, states[m.To]) {
			m.State = faultnet.Lost
		}
		switch {
		case err == nil:
			all = append(all, messageOf(env, m))
		case errors.Is(err, errPassed) && (all != nil || i+1 < n): // it is an error only if no message was left
		case all == nil:
			return nil, err
		default:
			return all, err
		}
	}
	return all, nil
}

// heldMessages offers the IDs of the messages in flight, and the nodes, to the Tab key.
func heldMessages(_ context.Context, env *command.Env, name string) []string {
	if name != "ID|NODE" || env.Playground == nil {
		return nil
	}
	ids := env.Playground.Names()
	for _, m := range env.Playground.Network().InFlight() {
		ids = append(ids, strconv.FormatUint(m.ID, 10))
	}
	return ids
}

// electWait bounds the wait for a node to start an election, which takes up to two seconds.
var electWait = 10 * time.Second

var elect = &command.Command{
	Name: "elect", Args: "[NODE]", Playground: true, Help: "Make a node start an election.",
	More: "Messages must be held, and the node must have no contact with a leader. " +
		"Then `deliver` its vote requests.\n\n" +
		"Without a node, it starts the election that would begin in real time after a majority has lost\n" +
		"the leader: a node with the longest log asks for votes, without a pre-vote. It can still lose, because\n" +
		"voters compare the terms of the last entries first.",
	Example: "hold; elect n2; messages",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		args, err := findNodes(ctx, env, args)
		if err != nil {
			return nil, err
		}
		if leader := lab.MotionOf(env).HeardBy(env.Playground, command.First(args)); leader != "" {
			return nil, fmt.Errorf("%s gets the heartbeats of the leader %s, so it starts no election. "+
				"First block them: `cut %[2]s %[1]s`", args[0], leader)
		}
		defer waiting.For(ctx, "until the node asks for votes")()
		if len(args) == 0 {
			return electNext(ctx, env)
		}
		electing, cancel := context.WithTimeout(ctx, electWait)
		defer cancel()
		err = env.Playground.ExpireElectionTimer(electing, args[0])
		if err != nil && electing.Err() != nil && ctx.Err() == nil {
			err = fmt.Errorf("%s is in contact with a leader, so it starts no election: hold or cut that connection, too", args[0])
		}
		return acted{Node: args[0], Outcome: "timed out"}, err
	},
}

// electNext starts the election that slow motion would start next.
func electNext(ctx context.Context, env *command.Env) (any, error) {
	motion := lab.MotionOf(env)
	name := motion.NextCandidate(env.Playground)
	if name == "" {
		return nil, errors.New("no election is due, because no majority has lost the leader. " +
			"To let the timer of one node run out, name it: `elect n2`")
	}
	err := motion.Campaign(ctx, env.Playground, name)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = fmt.Errorf("%s could not start an election. Run `elect` again to try the next node", name)
	}
	return acted{Node: name, Outcome: "timed out"}, err
}
