package job

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
)

// newSeries returns a function that runs a line as the next job of a series, and returns what it has printed.
func newSeries(t *testing.T) (series *Series, next func(line, input string) string) {
	series = new(Series)
	t.Cleanup(series.Close)
	out := filepath.Join(t.TempDir(), "out")
	return series, func(line, input string) string {
		t.Helper()
		cmd := exec.Command("/bin/sh", "-c", `exec >"$1"; `+line, "sh", out)
		cmd.Stdin, cmd.Env = strings.NewReader(input), append(os.Environ(), "SIZE="+strconv.Itoa(len(input)))
		if code, err := run(t.Context(), cmd, nil, Terms{Series: series, linger: lingerTime}); code != 0 || err != nil {
			t.Fatalf("%s: exit code %d, %v", line, code, err)
		}
		text, _ := os.ReadFile(out)
		return strings.TrimSpace(string(text))
	}
}

func TestSeriesSharesHelpersButNothingElse(t *testing.T) {
	t.Parallel()
	_, next := newSeries(t)
	const helpersAndSignals = `echo $PPID; cut -d ' ' -f 5 /proc/$$/stat; grep SigIgn /proc/$$/status`
	first := next(helpersAndSignals, strings.Repeat("unread", 1<<20))
	for _, input := range []string{"abc", "", strings.Repeat("x", 1<<20)} {
		size := strconv.Itoa(len(input))
		if got := next(`echo $SIZE $(wc -c)`, input); got != size+" "+size {
			t.Errorf("a job with %s bytes of input printed %q", size, got)
		}
	}
	if last := next(helpersAndSignals, ""); last != first {
		t.Errorf("the first job printed %q, and the last %q", first, last)
	}
}

func TestInputThatBreaksOffReachesNoJob(t *testing.T) {
	t.Parallel()
	series, next := newSeries(t)
	cmd := exec.Command("true")
	cmd.Stdin = io.MultiReader(strings.NewReader("part"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if _, err := run(t.Context(), cmd, nil, Terms{Series: series}); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("the job ended with the error %v", err)
	}
	if got := next("cat", "whole"); got != "whole" {
		t.Errorf("the next job read %q", got)
	}
}

func TestDaemonIsNoPartOfTheNextJob(t *testing.T) {
	t.Parallel()
	_, next := newSeries(t)
	supervisor := next(`echo $PPID`, "")
	daemon, err := strconv.Atoi(next(`setsid sleep 3600 >/dev/null & echo $!`, ""))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(daemon, syscall.SIGKILL)
	if got := next(`kill -0 `+strconv.Itoa(daemon)+` && echo $PPID`, ""); got == supervisor {
		t.Error("the next job has the supervisor that has adopted the daemon")
	}
}

func TestCloseEndsTheHelpers(t *testing.T) {
	t.Parallel()
	series, next := newSeries(t)
	ids := strings.Fields(next(`echo $PPID; cut -d ' ' -f 5 /proc/$$/stat`, ""))
	series.Close()
	for _, id := range ids {
		if _, err := os.Stat("/proc/" + id); err == nil {
			t.Errorf("process %s still runs", id)
		}
	}
}
