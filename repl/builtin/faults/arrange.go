package faults

import (
	"context"
	"flag"
	"fmt"
	"slices"

	"kv/internal/words"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/lab"
	"kv/repl/lessons/fresh"
	"kv/repl/waiting"
)

var arrange = &command.Command{
	Name: "arrange", Args: "[LOG…]", Playground: true, Help: "Start a new cluster whose nodes have these logs.",
	More: "A LOG names a node, and the terms of its entries from index 1: n1=1,1,4 or \"n1=1 1 4\". S1 stands\n" +
		fmt.Sprintf("for n1. The limits are %d nodes, %d entries in a log, and terms from 1 to %d. ",
			playground.MaxArrangedNodes, playground.MaxArrangedEntries, playground.MaxArrangedTerm) +
		"The old cluster is\ndeleted with its keys, and a load or slow motion ends.\n" +
		"\n" +
		"You can paste logs such as `S1: 1, 1, 4` or `P1 [1 1 4]`, and then write S1 or P1 in other commands, too.\n" +
		"Leave out indexes and commands, and put no `;` or `|` between two logs.\n" +
		"\n" +
		"All nodes begin as followers in the highest term of any log, and messages are held. `elect n2` lets\n" +
		"the timer of n2 run out. `deliver` passes messages one by one, and `release` passes all of them and\n" +
		"lets the timers run. `messages`, `why` and `log` show who votes for whom, and what becomes of the logs.\n" +
		"\n" +
		"Logs that break a rule of Raft are refused with the reason. If no leader can have won a term, kv\n" +
		"warns, and says if more nodes make the logs possible. Logs without a warning may still be impossible.\n" +
		"\n" +
		"Entry 1 names the members, so all logs must begin with the same term, and entry 1 is committed\n" +
		"from the start. Entry 7 of term 5 is `put e7 t5`. Each new leader adds two entries.\n" +
		"\n" +
		"With -paper, the nodes elect as in figure 2 of the Raft paper: they ask for no pre-votes, wait for their\n" +
		"timers even if the leader was killed, and vote although they know a leader. Unlike in the paper, a\n" +
		"leader without a majority still steps down, unless messages are held, and `transfer` and `stop` still\n" +
		"hand over. Without logs, -paper keeps the number of nodes, and gives each of them one entry.\n" +
		"`learn stop` brings back an ordinary cluster.",
	Example:      "arrange n1=1,1,4,4 n2=1,1,4 n3=1,1,2",
	MoreExamples: []string{`arrange -paper -y "n1=1 2" "n2=1 2" "n3=1 3"`},
	Words:        func(context.Context, *command.Env, string) []string { return []string{} },
	CheckRest:    lab.CheckCutLogs,
	New: func(f *flag.FlagSet) command.Run {
		paper := f.Bool("paper", false, "elect by the rules of the Raft paper, without pre-votes")
		yes := f.Bool("y", false, "do not ask before keys are deleted")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			a, err := arrangementOf(env.Playground, args, *paper)
			if err != nil {
				return nil, err
			}
			if !*yes && !fresh.MayReplace(ctx, env, "`arrange` starts a new cluster.", nil) {
				return command.Unchanged, context.Cause(ctx)
			}
			if err := startArranged(ctx, env, a); err != nil {
				return nil, err
			}
			answer := arrangedOf(a)
			if answer.Warning != "" && !env.Screen { // on a screen, the answer begins with the warning
				env.Note("%s.", answer.Warning)
			}
			return answer, nil
		}
	},
}

// arrangementOf returns the arrangement that the command line asks for, if the playground accepts it.
func arrangementOf(p *playground.Cluster, args []string, paper bool) (a playground.Arrangement, err error) {
	a.PaperRules = paper
	if len(args) == 0 && paper {
		nodes := len(slices.DeleteFunc(p.Nodes(), isGone))
		a.Logs = slices.Repeat([][]uint64{{1}}, min(max(nodes, 1), playground.MaxArrangedNodes))
		return a, p.CheckArrangement(a)
	}
	a.Logs, err = lab.ParseLogs(args)
	if err != nil {
		return a, err
	}
	return a, p.CheckArrangement(a)
}

func isGone(n playground.NodeInfo) bool {
	return n.State == playground.Wiped || n.State == playground.Removed
}

func startArranged(ctx context.Context, env *command.Env, a playground.Arrangement) error {
	defer waiting.For(ctx, "until the nodes have started")()
	if err := fresh.Replace(ctx, env, func() error { return env.Playground.Arrange(a) }); err != nil {
		return err
	}
	// The client knows only the addresses with which the playground began. It has to learn the others now, or it would
	// be cut off when those nodes are killed. If this fails, the next command learns them.
	_, _ = env.Client.Members(ctx)
	return nil
}

// arranged is the answer to `arrange`.
type arranged struct {
	done
	Nodes   int    `json:"nodes" csv:"1"`
	Term    uint64 `json:"term" csv:"2"` // of all nodes
	Paper   bool   `json:"paper" csv:"3"`
	Warning string `json:"warning" csv:"4" print:"null"`
	timed
	verdict string // the warning in one short sentence
}

// Text implements print.Texter.
func (a arranged) Text() string {
	if a.Warning == "" {
		return a.done.Text()
	}
	return fmt.Sprintf("%s.\n%s.\nkv has started the nodes anyway. %s.", a.verdict, a.Warning, a.what)
}

func arrangedOf(a playground.Arrangement) arranged {
	term, rules := slices.Max(slices.Concat(a.Logs...)), ""
	if a.PaperRules {
		rules = ", under the paper's rules"
	}
	what := fmt.Sprintf("A new cluster of %s is in term %d%s. Messages are held: `elect n1` starts an election, "+
		"`deliver` passes a message, and `release` lets all run", words.Count(len(a.Logs), "node"), term, rules)
	answer := arranged{what: what, Nodes: len(a.Logs), Term: term, Paper: a.PaperRules}
	answer.verdict, answer.Warning = warningOf(a)
	return answer
}

// warningOf says in short and in full why the logs cannot exist, and with which further nodes they can. Both texts are
// "" if the arrangement has no warning.
func warningOf(a playground.Arrangement) (verdict, warning string) {
	warning = a.Warning()
	if warning == "" {
		return "", ""
	}
	verdict = fmt.Sprintf("These logs cannot exist with %d nodes", len(a.Logs))
	enough := lab.LogsPossibleWith(a.Logs)
	if enough == 0 {
		return verdict, warning
	}
	further := words.Count(enough-len(a.Logs), "more node")
	if enough == 3 {
		further = "a third node"
	}
	warning += ". These logs are possible with " + further + ", such as"
	for number := len(a.Logs) + 1; number <= enough; number++ {
		warning += fmt.Sprintf(" n%d=%d", number, a.Logs[0][0])
	}
	return fmt.Sprintf("%s, but they can with %d", verdict, enough), warning
}
