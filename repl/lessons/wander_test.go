//go:build slow

package lessons

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

var (
	seeds     = flag.Int("seeds", 0, "how many wandering students take each lesson; 0 runs a sample")
	firstSeed = flag.Int("first-seed", 1, "the seed of the first wandering student")
)

// TestWanderingStudent: at a random step, a student does one to three things that the lesson has not asked for. Then
// they use only what the lesson offers. They have to reach the end, with each expectation of the lesson true.
// `make wander` runs it for all lessons.
func TestWanderingStudent(t *testing.T) {
	t.Parallel()
	sample := []string{"write", "election", "race"}
	for _, l := range all() {
		if *seeds == 0 && !slices.Contains(sample, l.Name) {
			continue
		}
		for seed := *firstSeed; seed < *firstSeed+max(*seeds, 1); seed++ {
			t.Run(fmt.Sprintf("%s/%d", l.Name, seed), func(t *testing.T) {
				t.Parallel()
				testsched.Virtual(t, func(t *testing.T) { newWanderer(t, l, seed).takes(l) })
			})
		}
	}
}

// wanderer is a student who leaves the recipe. They fail the test if kv lets them wait without a word, or shows them an
// expectation.
type wanderer struct {
	*student
	random *rand.Rand

	mu       sync.Mutex
	screen   strings.Builder // guarded by mu; what they have typed and read
	watching bool            // guarded by mu; they run `watch`, which has said that it waits for changes
	told     time.Time       // guarded by mu; when they have last typed or read something
}

func newWanderer(t *testing.T, l *lesson, seed int) *wanderer {
	w := &wanderer{student: newPerson(t), random: rand.New(rand.NewPCG(uint64(seed), uint64(l.number)))}
	w.session.Out.Out, w.session.Err.Out = w, w
	w.session.Err.Terminal = true // only a terminal shows what a command is waiting for
	w.changeEnv(func(env *command.Env) {
		env.Audience = command.AtPrompt
		transcript.PersonIn(env).Hears = func(text string) { fmt.Fprint(w, text) }
		transcript.PersonIn(env).Confirms = func(question string) bool {
			fmt.Fprintln(w, question, "y")
			return true
		}
	})
	return w
}

// rawExpectation matches what only the author of a lesson should see.
var rawExpectation = regexp.MustCompile(`(?m)^(error: )?expected |^found  | within \d+s| matches '|\\[sAz]`)

func (w *wanderer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rawExpectation.Match(p) {
		w.t.Errorf("the student sees an expectation: %s", p)
	}
	w.told = time.Now()
	return w.screen.Write(p)
}

func (w *wanderer) fails(format string, args ...any) {
	w.t.Helper()
	p := w.progress()
	w.mu.Lock()
	screen := print.Uncolored(w.screen.String())
	w.mu.Unlock()
	w.t.Fatalf("%s\n%+v\n%s", fmt.Sprintf(format, args...), p, screen)
}

// mostSilence is how long a student waits without being told for what.
const mostSilence = 3 * time.Second

// waitsFor returns once a condition holds, and reports whether that was within some time.
func (w *wanderer) waitsFor(limit time.Duration, condition func() bool) bool {
	w.t.Helper()
	for began := time.Now(); !condition(); time.Sleep(100 * time.Millisecond) {
		p := w.progress()
		w.mu.Lock()
		if p == nil || p.Done || p.Waiting != "" || p.Remark != "" || w.watching {
			w.told = time.Now()
		}
		silence := time.Since(w.told)
		w.mu.Unlock()
		if silence > mostSilence {
			w.t.Errorf("the student has waited for %v without a word", silence)
			fmt.Fprintln(w, "(silence)")
		}
		if time.Since(began) > limit {
			return false
		}
	}
	return true
}

// enters runs a line, presses Ctrl-C after some time, and reports whether the line has succeeded.
func (w *wanderer) enters(line string, limit time.Duration) bool {
	w.t.Helper()
	fmt.Fprintf(w, "%s> %s\n", time.Now().Format("04:05.0"), line)
	w.mu.Lock()
	w.watching = strings.HasPrefix(line, "watch ")
	w.mu.Unlock()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	ended := make(chan int, 1)
	go func() {
		code, _ := w.session.Run(ctx, line)
		ended <- code
	}()
	w.waitsFor(limit, func() bool { return len(ended) > 0 })
	cancel()
	return <-ended == print.ExitOK
}

// tries runs a line that may fail, or wait for ever.
func (w *wanderer) tries(line string) bool { return w.enters(line, 12*time.Second) }

// presses runs a command that the lesson offers, which has to succeed.
func (w *wanderer) presses(line string) {
	w.t.Helper()
	if !w.enters(line, 5*time.Minute) {
		w.fails("%s has failed", line)
	}
}

func (w *wanderer) takes(l *lesson) {
	w.presses("learn " + l.Name)
	for at := w.random.IntN(len(l.Steps)); w.progress().Step <= at; {
		w.goesOn()
	}
	if !w.progress().Done {
		for range 1 + w.random.IntN(3) {
			w.wanders()
		}
	}
	time.Sleep(2 * time.Second) // they look at the result
	if w.progress().CanBack && w.random.IntN(5) == 0 {
		before := w.progress().Step
		w.presses("learn back")
		time.Sleep(time.Second)
		if p := w.progress(); p.Step != before-1 || p.OffPath {
			w.fails("learn back has not returned from step %d to the one before", before)
		}
	}
	for !w.progress().Done {
		w.goesOn()
	}
	if w.t.Failed() {
		w.fails("the student has reached the end, but not as they should")
	}
}

// goesOn takes the current step with what the lesson offers: its button, or its commands.
func (w *wanderer) goesOn() {
	w.t.Helper()
	p := w.progress()
	st := w.lesson().Steps[p.Step-1]
	switch {
	case p.Choices != nil:
		w.presses((*p.Choices)[w.random.IntN(len(*p.Choices))].Command)
	case w.random.IntN(2) == 0:
		w.presses("learn skip")
	case p.Challenge:
		w.presses("learn again")
		for _, in := range st.Script {
			w.typesOrAwaits(in)
		}
		if !w.waitsFor(time.Minute, func() bool { return w.progress().Solved || !w.isOf(p) }) {
			w.fails("the solution is not accepted")
		}
	case p.OffPath || !w.typesStep(p, st):
		w.presses("learn again")
		if !w.typesStep(p, w.lesson().Steps[p.Step-1]) {
			w.fails("the commands of step %d do not do it after learn again", p.Step)
		}
	}
	if w.isOf(p) {
		w.fails("step %d has not ended", p.Step)
	}
	w.verifies(w.lesson().Steps[p.Step-1])
	time.Sleep(500 * time.Millisecond) // they read
}

// isOf reports whether the lesson is still at the step of p.
func (w *wanderer) isOf(p *Progress) bool { return w.progress().Step == p.Step }

// typesOrAwaits types an instruction of a solution. In place of an expectation, the student looks at the nodes.
func (w *wanderer) typesOrAwaits(in lessonfile.Instruction) {
	if in.Role == lessonfile.Act || in.Action.Writes() {
		w.tries(in.Command)
		return
	}
	_, _ = w.session.Ask(w.t.Context(), in.Text) // the challenge judges the result
	fmt.Fprintln(w, "(the student has looked)")
}

// typesStep types the commands of a step, and reports whether that ends it.
func (w *wanderer) typesStep(p *Progress, st lessonfile.Step) bool {
	for _, in := range st.With(lessonfile.Act) {
		for end := time.Now().Add(in.Within); w.isOf(p); {
			w.tries(in.Command)
			time.Sleep(time.Second)
			if !time.Now().Before(end) {
				break
			}
		}
	}
	return w.waitsFor(30*time.Second, func() bool { return !w.isOf(p) || w.progress().OffPath }) && !w.isOf(p)
}

// verifies fails unless the expectations of a step that has just ended are true.
func (w *wanderer) verifies(st lessonfile.Step) {
	w.t.Helper()
	for _, in := range st.Script {
		if !in.Expects || in.Role == lessonfile.Wait || in.Action.Changes() || w.lesson().Challenge != nil {
			continue
		}
		if _, err := w.session.Ask(w.t.Context(), in.Text); err != nil {
			w.fails("the step has ended, but: %v", err)
		}
	}
}

// wanders does one thing that the lesson has not asked for.
func (w *wanderer) wanders() {
	l, p := w.lesson(), w.progress()
	var own, later []string
	for i, st := range l.Steps[min(p.Step, len(l.Steps))-1:] {
		commands := commandsOf(st.With(lessonfile.Act))
		if len(own) == 0 {
			own = commands
		}
		if i > 0 || l.Challenge != nil {
			later = append(later, commands...)
		}
	}
	node := func() string { return w.oneOf(nodes[:l.Nodes]...) }
	switch kind := w.random.IntN(7); {
	case kind == 0 && len(own) > 0:
		w.tries(w.nearMiss(w.oneOf(own...)))
	case kind == 1 && len(own) > 0:
		anyNode := regexp.MustCompile(`\bn\d\b`)
		w.tries(anyNode.ReplaceAllStringFunc(w.oneOf(own...), func(string) string { return node() }))
	case kind == 2 && len(later) > 0:
		w.tries(w.oneOf(later...))
	case kind == 3:
		w.tries(w.oneOf("hold -pace step", "hold -pace step", "hold -pace 1.5s", "hold", "release", "deliver"))
	case kind == 4:
		fmt.Fprintln(w, "(a long wait)")
		time.Sleep(35 * time.Second)
	case kind == 5:
		w.tries(w.oneOf("log", "why", "put mine 1", "put city Paris", "delete city", "get city", "heal", "add"))
	default:
		fault := w.oneOf("kill %s", "kill %s", "stop %s", "restart %s", "pause %s", "isolate %s", "transfer %s",
			"fail-disk %s", "remove %s", "lie %s disk")
		w.tries(fmt.Sprintf(fault, node()))
	}
	time.Sleep(time.Duration(w.random.IntN(3)) * time.Second)
}

// nearMiss returns a command with a slip.
func (w *wanderer) nearMiss(line string) string {
	statements, _ := syntax.Parse(line)
	words := statements[0].Words
	last := len(words) - 1
	misses := []string{"help " + words[0].Text, line + "; " + line, line + "x", strings.ToLower(line)}
	if flag := slices.IndexFunc(words, func(w syntax.Word) bool { return strings.HasPrefix(w.Text, "-") }); flag > 0 {
		misses = append(misses, line[:words[flag].At])
	}
	if last >= 2 {
		before, second := line[:words[last-1].At], line[words[last-1].At:words[last].At]
		misses = append(misses, before+line[words[last].At:]+" "+second)
	}
	return w.oneOf(misses...)
}

func (w *wanderer) oneOf(words ...string) string { return words[w.random.IntN(len(words))] }
