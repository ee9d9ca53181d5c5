//go:build slow

package trace_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/builtin/faults"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
	"kv/repl/waiting"
)

// TestAnswersInTrouble breaks three nodes, of which n1 leads, and reads what a person is told 20 s after each step.
func TestAnswersInTrouble(t *testing.T) {
	all := append(slices.Clone(table), command.Group{Title: "Playground", Commands: faults.Commands})
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"all is well": {nil, `^Now: All is well: n1 leads`},
		"a slow write": {[]string{"slow-disk n1 100ms; put a 2"},
			"^Now: n1 leads.* `slow-disk n1 100ms` is active. Your last put took \\d+ ms. `explain"},
		"a fast write after a slow one": {[]string{"slow-disk n1 100ms; put a 2; heal; put a 3"}, `^Now: All is well`},
		"a write in slow motion":        {[]string{"hold -pace 1.5s; put a 2; release"}, `^Now: All is well`},
		"a slow write after slow motion": {[]string{"hold -pace 1.5s; put a 2; release; slow-disk n1 100ms; put a 3"},
			`Your last put took \d+ ms`},
		"slow disks": {[]string{"slow-disk n2 8s; slow-disk n3 8s; kill n1"},
			`elections are slow: n2 and n3 have slow disks: a sync takes 8.00 s. .* .heal. ends`},
		"a slow link": {[]string{"delay n2 n3 1400ms; kill n1"},
			`a round trip between n2 and n3 takes 2.80 s. .* .heal. ends`},
		"a cut":       {[]string{"cut n2 n3; kill n1 -y"}, `only 1, because no other answer reaches it in time`},
		"dead voters": {[]string{"kill n2 n3 -y"}, `no leader for 20.* because the other voters do not answer`},
		"the leader dies last": {[]string{"kill n2 n3 -y", "kill n1 -y; start n2 n3"},
			`stopped leading. There was no leader for at least 2\d`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := transcript.Start(t, all, 3)
				var out strings.Builder
				s.Out.Out, s.Err.Out = &out, &out
				setup := []string{"expect events -o plain contains 'made n3 a voter' within 10s; put a 1"}
				for _, line := range append(setup, c.steps...) {
					code, _ := s.Run(t.Context(), line)
					if code != print.ExitOK {
						t.Fatalf("%s: exit code %d\n%s", line, code, &out)
					}
					time.Sleep(20 * time.Second)
				}
				got := whyForPerson(t, s.Env)
				if !regexp.MustCompile(c.want).MatchString(strings.Join(strings.Fields(got), " ")) {
					t.Errorf("want %s in\n%s", c.want, got)
				}
			})
		})
	}
}

// TestWhyOnPageBeginsWithNews: the page shows only the first rows of an answer, so these have what has happened last.
func TestWhyOnPageBeginsWithNews(t *testing.T) {
	all := append(slices.Clone(table), command.Group{Title: "Playground", Commands: faults.Commands})
	const elected = `^n[23] became leader in term \d+ because n1, the leader of term 2, was killed\. `
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"nothing":           {nil, `^Now: All is well`},
		"an election":       {[]string{"kill n1"}, elected + `.* Now: n1 is not running`},
		"a repair after it": {[]string{"kill n1", "start n1"}, elected + `.* Now: All is well`},
		"a pause after it":  {[]string{"kill n1", "hold -pace step"}, elected},
		"a fault after it":  {[]string{"kill n1", "start n1", "isolate n1"}, `^Now: n1`},
		"a kill after it":   {[]string{"kill n1", "start n1", "kill n1"}, `^Now: n1 is not running`},
		"no leader":         {[]string{"kill n2", "kill n1 -y"}, `^There has been no leader .* was killed`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := transcript.Start(t, all, 3)
				serve := func(line string) string {
					var out strings.Builder
					page := command.Guest{
						Out: &out, Columns: 70, Audience: command.OnPage, Person: command.Nobody{},
					}
					code := s.Env.Serve(t.Context(), page, line)
					if code != print.ExitOK {
						t.Fatalf("%s: exit code %d\n%s", line, code, &out)
					}
					return strings.Join(strings.Fields(out.String()), " ")
				}
				serve("expect events -o plain contains 'made n3 a voter' within 10s")
				for _, line := range c.steps {
					serve(line)
					time.Sleep(5 * time.Second)
				}
				got := serve("why")
				if !regexp.MustCompile(c.want).MatchString(got) {
					t.Errorf("want %s in\n%s", c.want, got)
				}
			})
		})
	}
}

// whyForPerson returns the answer of `why` as a person sees it.
func whyForPerson(t *testing.T, env *command.Env) string {
	env.Screen, env.Audience = true, command.Typed
	ctx, line := waiting.Begin(t.Context(), env, &print.Printer{Out: new(strings.Builder)}, 0)
	defer line.End()
	commands := table[1].Commands
	why := commands[slices.IndexFunc(commands, func(c *command.Command) bool { return c.Name == "why" })]
	answer, err := why.Run(ctx, env, nil)
	if err != nil {
		t.Fatal(err)
	}
	return print.Uncolored(answer.(print.Drawer).Draw(120))
}
