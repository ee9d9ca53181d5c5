package faults

import (
	"context"
	"flag"

	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/print"
)

// node is a node in the list of `nodes`.
type node struct {
	Name    string      `json:"name" csv:"1"`
	State   print.State `json:"state" csv:"2"`
	Reason  string      `json:"reason" csv:"3" print:"null" head:"-"` // why it failed or was removed
	Clients string      `json:"address" csv:"4"`
	Raft    string      `json:"raft_address" csv:"5" spare:"2"`
	Data    string      `json:"data_dir" csv:"6" spare:"1"`
}

var moods = map[playground.State]print.Mood{
	playground.Running: print.Good, playground.Paused: print.Warning, playground.Joining: print.Warning,
	playground.Starting: print.Warning, playground.Killed: print.Bad,
	playground.Failed: print.Bad, playground.Diverged: print.Bad,
}

var nodes = &command.Command{
	Name: "nodes", Playground: true, Changes: never, Help: "List the nodes of the playground.",
	Run: func(_ context.Context, env *command.Env, _ []string) (any, error) {
		var all []node
		for _, n := range env.Playground.Nodes() {
			state := print.State{Word: string(n.State), Mood: moods[n.State]}
			row := node{n.Name, state, "", n.KVAddress, n.RaftAddress, n.DataDir}
			if n.State == playground.Diverged || n.State == playground.Removed {
				row.Reason = explainState(n)
				env.Note("%s.", row.Reason)
			} else if n.Err != nil {
				row.Reason = n.Err.Error()
				env.Note("%s: %v", n.Name, n.Err)
			}
			all = append(all, row)
		}
		return all, nil
	},
}

// explainState replaces the error of a diverged or removed node. It says which commands of the playground help.
func explainState(n playground.NodeInfo) string {
	return (&playground.StateError{Node: n.Name, State: n.State}).Error()
}

var wipe = &command.Command{
	Name: "wipe", Args: "NODE", Playground: true, Help: "Delete the data of a stopped node.",
	More: "The node is a new one afterwards: `remove` the old one, then `add` it again.\n" +
		"NODE is a name, an address or a port. Only a running node is a `leader` or a `follower`.",
	Example:      "wipe n3",
	MoreExamples: []string{"kill n3; wipe n3 -y"},
	New: func(f *flag.FlagSet) command.Run {
		yes := f.Bool("y", false, "do not ask")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if command.IsRole(args[0]) {
				return nil, errNoRole
			}
			names, err := findNodes(ctx, env, args)
			if err != nil {
				return nil, err
			}
			name := names[0]
			if err := env.Playground.CheckWipe(name); err != nil { // so that a person is not asked in vain
				return nil, err
			}
			if !*yes && !env.Confirm("Delete the data of "+name+"?") {
				return command.Unchanged, nil
			}
			return acted{Node: name, Outcome: "wiped"}, env.Playground.Wipe(ctx, name)
		}
	},
}
