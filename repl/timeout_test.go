//go:build slow

package repl

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// startImpatient causes faults in a playground of three, and returns a shell with -timeout 1s that does not know them.
func startImpatient(t *testing.T, faults string) (s *script.Session, out *strings.Builder) {
	operator := transcript.Start(t, Commands, 3)
	line := "expect health contains '1 more failure tolerated' within 30s; put a 1; " + faults
	if code, _ := operator.Run(t.Context(), line); code != print.ExitOK {
		t.Fatalf("%s: exit code %d", line, code)
	}
	time.Sleep(5 * time.Second)
	delaying := client.WithDialOptions(grpc.WithChainUnaryInterceptor(delayUnaryCalls))
	c, out := operator.Env.Client.Clone(client.WithTimeout(time.Second), delaying), new(strings.Builder)
	t.Cleanup(func() { c.Close() })
	s = New(Config{Client: c, Out: out, Err: out, Format: print.Plain})
	t.Cleanup(s.Close)
	return s, out
}

func TestCommandsEndAtTimeoutWithoutMajority(t *testing.T) {
	for _, faults := range []string{"kill n2 n3 -y", "pause n2 n3 -y", "pause n1 n3 -y"} {
		t.Run(faults, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s, out := startImpatient(t, faults)
				answers := map[string]string{
					"put a 2": "1 of 3 voters", "list": "1 of 3 voters", "explain a 2": "1 of 3 voters",
					"transfer": "1 of 3 voters", "remove n3 -y": "1 of 3 voters", "leader": "1 of 3 voters",
					"health": "1 of 3 voters", "members": "n3", "ping": "n3", "ping -write": "n3", "diff": "n3",
					"why": "did not answer", "events": "did not answer", "get a @all": "127.0.0.1:8082",
				}
				// The order is fixed, because only the first command meets a connection that is not known to be dead.
				for _, line := range slices.Sorted(maps.Keys(answers)) {
					want := answers[line]
					out.Reset()
					began := time.Now()
					s.Run(avoidEnd(t.Context(), began.Add(time.Second)), line)
					took := time.Since(began)
					if took > 1500*time.Millisecond || !strings.Contains(out.String(), want) {
						t.Errorf("%s: want %q, got after %v:\n%s", line, want, took, out)
					}
					if strings.Contains(out.String(), "within 2 s") || strings.Contains(out.String(), "cancel") {
						t.Errorf("%s does not say how it has ended:\n%s", line, out)
					}
				}
			})
		})
	}
}

func TestCommandsKeepTheirTime(t *testing.T) {
	for faults, c := range map[string]struct {
		line string
		code int
	}{
		"slow-disk n1 700ms; slow-disk n2 700ms; slow-disk n3 700ms": {"transfer n2", print.ExitOK},
		"pause n3":      {"ping -n 6", print.ExitOK},
		"kill n2 n3 -y": {"expect get a == 1 within 4s", print.ExitFailed},
	} {
		t.Run(faults, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s, out := startImpatient(t, faults)
				began := time.Now()
				code, _ := s.Run(t.Context(), c.line)
				if took := time.Since(began); code != c.code || took < 1500*time.Millisecond {
					t.Errorf("%s: exit code %d after %v:\n%s", c.line, code, took, out)
				}
			})
		})
	}
}
