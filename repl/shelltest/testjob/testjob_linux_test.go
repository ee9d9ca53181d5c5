package testjob

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

// actAsTests in the environment makes this binary act as tests that leave a process behind.
const actAsTests = "KV_TEST_LEAVE_A_PROCESS"

func TestMain(m *testing.M) {
	Supervise()
	if os.Getenv(actAsTests) != "" {
		leaveProcessAndPanic()
	}
	m.Run()
}

// leaveProcessAndPanic starts a process that has only its output in common with this one. It panics at the end of its
// input.
func leaveProcessAndPanic() {
	left := exec.Command("sleep", "600")
	left.Env, left.Stdout, left.SysProcAttr = []string{}, os.Stdout, &syscall.SysProcAttr{Setsid: true}
	fmt.Println(left.Start())
	_, _ = io.Copy(io.Discard, os.Stdin)
	panic("test timed out")
}

func TestNoProcessIsLeft(t *testing.T) {
	testsched.Slow(t)
	for _, c := range []struct {
		name, want string
		end        func(tests *os.Process, input io.Closer) error
	}{
		{"panic", "exit status 2", func(_ *os.Process, input io.Closer) error { return input.Close() }},
		{"kill", "signal: killed", func(tests *os.Process, _ io.Closer) error { return tests.Kill() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			tests := exec.Command(os.Args[0])
			tests.Env = append(os.Environ(), supervised+"=", actAsTests+"=1")
			input, err := tests.StdinPipe()
			must.NoError(t, err)
			output, err := tests.StdoutPipe()
			must.NoError(t, err, tests.Start())
			must.NoError(t, output.(*os.File).SetReadDeadline(time.Now().Add(time.Minute)))
			started, err := bufio.NewReader(output).ReadString('\n')
			if strings.TrimSpace(started) != "<nil>" {
				t.Fatalf("the process has not started: %q, %v", started, err)
			}

			must.NoError(t, c.end(tests.Process, input))
			_, err = io.ReadAll(output)
			if err != nil {
				t.Errorf("a process still has the output open: %v", err)
			}
			got := fmt.Sprint(tests.Wait())
			if got != c.want {
				t.Errorf("the tests have ended with %q, want %q", got, c.want)
			}
		})
	}
}
