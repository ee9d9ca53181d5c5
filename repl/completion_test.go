//go:build slow

package repl

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

// TestCompletionQuotes: what the editor inserts, which is what all tails share.
func TestCompletionQuotes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		typed string
		words []string
		want  string
	}{
		{"get u", []string{"users/"}, "sers/"},
		{"get 't", []string{"two words/"}, "wo words/"},
		{"get a", []string{"a", "a/"}, ""},
		{"get a", []string{"ab c", "ab#c"}, "b"},
		{"get a", []string{"a c", "a#c"}, ""},
		{"get a", []string{"abc", "ab\xff"}, "b"},
		{"get a", []string{"a\xfe", "a\xff"}, ""},
		{"get a", []string{"a\xff1", "a\xff2"}, `"\xff"`},
		{"get a", []string{"a\xff"}, `"\xff" `},
		{"get 'i", []string{"it's/"}, `'"t's/"'`},
		{"get a", []string{"aä", "aö"}, ""},
	} {
		var lexer syntax.Lexer
		lexer.Feed(c.typed)
		if got := commonPrefix(completion(&lexer, c.words).Tails); got != c.want {
			t.Errorf("%s with %q: Tab inserts %q, want %q", c.typed, c.words, got, c.want)
		}
	}
}

// TestTabOffersWhatWorks: on each kind of cluster, Tab offers no command that is certain to fail there.
func TestTabOffersWhatWorks(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testTabOffersWhatWorks)
}

func testTabOffersWhatWorks(t *testing.T) {
	lab := transcript.Start(t, Commands, 1)
	remote := func(context.Context, command.Guest, string, []string) error { return nil }
	for name, c := range map[string]struct {
		env           command.Env
		offers, hides string
	}{
		"playground":    {command.Env{Client: lab.Env.Client, Playground: lab.Env.Playground}, "kill learn", "user"},
		"open cluster":  {command.Env{Client: lab.Env.Client}, "put join why", "kill learn chaos user token whoami"},
		"KV_PLAYGROUND": {command.Env{Client: lab.Env.Client, Remote: remote}, "put kill", "user"},
	} {
		s := script.New(&c.env, Commands, lab.Out, lab.Err)
		for _, text := range []string{"", "every 1s "} {
			found := (&completer{t.Context(), s}).complete(text)
			for word := range strings.FieldsSeq(c.offers + " " + c.hides) {
				if want := strings.Contains(c.offers, word); slices.Contains(found.Words, word) != want {
					t.Errorf("%s: after %q, %s is offered: %t", name, text, word, !want)
				}
			}
			if i := slices.Index(found.Help, ""); i >= 0 {
				t.Errorf("%s: %s has no help", name, found.Words[i])
			}
		}
	}
}

// TestTabAsksNoClusterThatIsDown: once the prompt has found that no member answers, Tab sends no request.
func TestTabAsksNoClusterThatIsDown(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 1)
		if code, _ := s.Run(t.Context(), "kill n1 -y"); code != print.ExitOK {
			t.Fatalf("exit code %d", code)
		}
		var asked bool
		probe := &command.Command{Name: "probe", Args: "KEY"}
		probe.Words = func(_ context.Context, env *command.Env, _ string) []string {
			asked = env.Client != nil
			return []string{}
		}
		s = script.New(s.Env, command.Table{{Commands: []*command.Command{probe}}}, s.Out, s.Err)
		s.Complete(t.Context(), []string{"probe"}, "")
		if !asked {
			t.Error("Tab has no client, although nothing is known about the cluster")
		}
		_, _ = condition.In(s.Env).Look(t.Context(), s.Env) // the error is that no member answers
		s.Complete(t.Context(), []string{"probe"}, "")
		if asked {
			t.Error("Tab may ask a cluster that is known to be down")
		}
	})
}

// With a slow cluster, the Tab key gives up after 100 ms. Only TabWait changes that, and no deadline does.
func TestCompletionOfASlowCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		probe := &command.Command{Name: "probe", Args: "USER"}
		probe.Words = func(ctx context.Context, _ *command.Env, _ string) []string {
			<-ctx.Done()
			return nil
		}
		s := script.New(new(command.Env), command.Table{{Commands: []*command.Command{probe}}}, nil, nil)
		s.Single = true
		for wait, want := range map[time.Duration]time.Duration{0: 100 * time.Millisecond, time.Second: time.Second} {
			s.Env.TabWait = wait
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			began := time.Now()
			s.Complete(ctx, []string{"probe"}, "")
			cancel()
			if took := time.Since(began); took != want {
				t.Errorf("with TabWait %s, the completion took %s, want %s", wait, took, want)
			}
		}
	})
}

func TestHelpOfCandidates(t *testing.T) {
	t.Parallel()
	c := &completer{t.Context(), New(Config{Out: io.Discard, Err: io.Discard})}
	for text, want := range map[string]string{
		"memb":           "List the members and how far behind they are.",
		"expect memb":    "List the members and how far behind they are.",
		"leas":           "Followed by grant, renew, revoke, list.",
		"lease g":        "Create a lease.",
		"ping -wr":       "commit an entry that changes nothing, through the member",
		"why wr":         "",
		"members -o tab": "",
	} {
		if found := c.complete(text); !slices.Equal(found.Help, []string{want}) {
			t.Errorf("%q offers %q with the help %q, want %q", text, found.Words, found.Help, want)
		}
	}
}

// lessonWord knows the word zz, as a lesson does while it asks a question.
type lessonWord struct{}

func (lessonWord) Expand(word string) string { return map[string]string{"zz": "echo answered"}[word] }

// TestUnknownCommand has brackets around what is red.
func TestUnknownCommand(t *testing.T) {
	t.Parallel()
	s := New(Config{Out: io.Discard, Err: io.Discard})
	s.Env.State.Course.Get[lessonWord]()
	check := func(cases ...string) {
		t.Helper()
		for _, want := range cases {
			text := strings.NewReplacer("<", "", ">", "").Replace(want)
			got := text
			if from, to := (&completer{t.Context(), s}).unknown(text); from < to {
				got = text[:from] + "<" + text[from:to] + ">" + text[to:]
			}
			if got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
	check("", " ", "m", "memb", "<memb> ", "<membr>", "members", "MEMBERS ", " <gte> a", "del a", "?", "# gte",
		"lease", "lease ", "lease gr", "<lease gr> 1s", "<lease x>", "lease grant 1s", "lease $x",
		"keys *", "kv", "kv ", "kv get a", "kv <gte> a", "-o json members",
		"$x", "'get' a", "zz", "<zz> a", "<kill> n1", "<commit> ", "<größe> a",
		"get a; <gte> a", "get a; memb", "<memb>; get a", "get a | gte", "<gte> 'open",
		"put a 'b; gte", "put a {\"b; gte",
		`put a {"b": "; gte"}`, `put a {"b": 1}; <gte> a`, `<ptu> a {"b": 1}`, `<ptu> a {"b":`,
		"every 1s memb", "every 1s <membr>", "expect <gte> a", "expect get a == b", "set a = <gte> a", "set a gte")
	s.Env.Audience = command.AtPrompt // only a person can leave a transaction open
	if code, _ := s.Run(t.Context(), "txn"); code != print.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	check("comm", "commit ", "if absent a", "put a 1", "set a 1", "<members>")
}

func FuzzUnknownCommand(f *testing.F) {
	f.Add(`put a {"b": 1}; kv 3 every 1s lease x`)
	f.Add("# gte\ngte \\\n a")
	c := &completer{context.Background(), New(Config{Out: io.Discard, Err: io.Discard})}
	f.Fuzz(func(t *testing.T, text string) {
		if from, to := c.unknown(text); from < 0 || from > to || to > len(text) {
			t.Errorf("bytes %d to %d of %q", from, to, text)
		}
	})
}
