//go:build slow

package lessons

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/lessons/lessonfile"
)

// TestWrongMoves: a student plays a step on another node, or plays only a part of it. The step must not end, unless the
// lesson says that the student is off the path. `learn skip` then leads on, and waits for no goal in vain.
func TestWrongMoves(t *testing.T) {
	t.Parallel()
	playEachStepWrongly(t, named("learner"))
}

func TestWrongMovesInAllLessons(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	for _, l := range all() {
		t.Run(l.Name, func(t *testing.T) {
			t.Parallel()
			playEachStepWrongly(t, l)
		})
	}
}

func playEachStepWrongly(t *testing.T, l *lesson) {
	for at, st := range l.Steps {
		if l.Challenge != nil || st.Prediction != nil {
			continue
		}
		t.Run(fmt.Sprint(at+1), func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) { newWanderer(t, l, 0).playsWrongly(l, at) })
		})
	}
}

// TestWrongMoveOnKeptCluster: `learn skip` also leads on where the cluster is repaired instead of replaced.
func TestWrongMoveOnKeptCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := newStudent(t)
		s.atPrompt()
		s.types("learn learner")
		s.tries("add n4")
		began := time.Now()
		s.types(`learn skip; expect members matches '^n4\slearner\sok'`)
		s.isAt(2)
		if took := time.Since(began); took > mostForSkip {
			t.Errorf("learn skip has taken %v", took)
		}
	})
}

// mostForSkip is enough to play a lesson again, and less than a lesson waits for a goal.
const mostForSkip = 28 * time.Second

// playsWrongly tries each wrong move at the step with an index.
func (w *wanderer) playsWrongly(l *lesson, at int) {
	begin := func() {
		courseOf(w.session.Env.State).firstStep = at + 1
		w.presses("learn " + l.Name)
	}
	begin()
	st := w.lesson().Steps[at]
	for i, move := range wrongMoves(commandsOf(st.With(lessonfile.Act))) {
		if i > 0 {
			begin()
		}
		p := w.progress()
		for _, line := range move {
			w.tries(line)
		}
		time.Sleep(5 * time.Second) // an election may follow
		if !w.isOf(p) {
			if !strings.Contains(w.progress().Remark, "off the path") {
				w.fails("%q has ended the step", move)
			}
			continue
		}
		if !w.enters("learn skip", mostForSkip) || w.isOf(p) || w.progress().OffPath {
			w.fails("learn skip does not lead on after %q", move)
		}
		w.verifies(st)
	}
}

var (
	nodeName = regexp.MustCompile(`\bn\d\b`)
	// droppable matches a flag with its value, except those that only answer a question.
	droppable = regexp.MustCompile(` -[a-x][a-z-]*( [^- ]\S*)?`)
	// ofSeveral matches a command for two nodes, which also works for one.
	ofSeveral = regexp.MustCompile(`^(kill|start) n\d n\d`)
)

// wrongMoves returns the commands of a step with one slip each: another node, or a command, a flag or a node left out.
func wrongMoves(commands []string) (moves [][]string) {
	for i, line := range commands {
		var slips []string
		for _, at := range nodeName.FindAllStringIndex(line, -1) {
			isFree := func(node string) bool { return !strings.Contains(line, node) }
			if other := slices.IndexFunc(nodes, isFree); other >= 0 && !strings.HasPrefix(line, "arrange") {
				slips = append(slips, line[:at[0]]+nodes[other]+line[at[1]:])
			}
			if ofSeveral.MatchString(line) {
				slips = append(slips, line[:at[0]-1]+line[at[1]:])
			}
		}
		for _, at := range droppable.FindAllStringIndex(line, -1) {
			slips = append(slips, line[:at[0]]+line[at[1]:])
		}
		for _, slip := range slips {
			moves = append(moves, slices.Replace(slices.Clone(commands), i, i+1, slip))
		}
		if len(commands) > 1 {
			moves = append(moves, slices.Delete(slices.Clone(commands), i, i+1))
		}
	}
	return moves
}
