package job

import (
	"cmp"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

// The daemon has left the job's process group. It kills the supervisor, and prints a word if it sees its input end.
func TestNoDaemonOutlivesTheLockOfAKilledSupervisor(t *testing.T) {
	t.Parallel()
	stdin, input, inErr := os.Pipe()
	output, stdout, outErr := os.Pipe()
	if err := cmp.Or(inErr, outErr); err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	defer output.Close()
	const line = `exec 3<&0; setsid sh -c "kill -s KILL $PPID; read -r line <&3; echo alive" & wait`
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Stdin, cmd.Stdout = stdin, stdout
	if _, err := Supervise(t.Context(), cmd, Terms{LockTTL: time.Hour}); err == nil {
		t.Error("the supervisor was killed, but there is no error")
	}
	input.Close()
	stdout.Close()
	if text, err := io.ReadAll(output); len(text) > 0 || err != nil {
		t.Errorf("a daemon of the job still runs when the lock is released: %q, %v", text, err)
	}
}
