package job

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/windows"
)

// exitCode in the environment makes the test binary a program that starts a child, and then exits with that code. If
// the value is no number, the program does not exit by itself.
const exitCode = "KV_TEST_EXIT_CODE"

func TestMain(m *testing.M) {
	switch value := os.Getenv(exitCode); value {
	case "":
		m.Run()
	case "child":
		time.Sleep(time.Hour)
	default:
		if err := program("child", os.Stdout).Start(); err != nil {
			panic(err)
		}
		fmt.Println()
		if code, err := strconv.Atoi(value); err == nil {
			os.Exit(code)
		}
		time.Sleep(time.Hour)
	}
}

func program(code string, out *os.File) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stdout = append(os.Environ(), exitCode+"="+code), out
	return cmd
}

// start runs a program until it has a child. end returns the exit code once both have ended, which closes their output.
func start(ctx context.Context, t *testing.T, code string) (end func() int) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan int)
	go func() {
		code, err := Run(ctx, program(code, w), nil)
		if err != nil {
			t.Error(err)
		}
		w.Close()
		ended <- code
	}()
	_, _ = r.Read(make([]byte, 1))
	return func() int {
		_, _ = io.Copy(io.Discard, r)
		r.Close()
		return <-ended
	}
}

func TestExitCode(t *testing.T) {
	t.Parallel()
	for own, want := range map[uint32]int{0: 0, 42: 42, uint32(windows.STATUS_CONTROL_C_EXIT): 130} {
		if code := start(t.Context(), t, fmt.Sprint(int32(own)))(); code != want {
			t.Errorf("the exit code %d becomes %d, want %d", own, code, want)
		}
	}
}

func TestContextEndsTheJob(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	end := start(ctx, t, "never")
	cancel()
	if code := end(); code != 143 {
		t.Errorf("exit code %d", code)
	}
}

func TestProgramThatCannotStart(t *testing.T) {
	t.Parallel()
	if _, err := Run(t.Context(), exec.Command(t.TempDir()+`\none.exe`), nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cmd := program("0", os.Stdout)
	if _, err := Run(ctx, cmd, nil); err != context.Canceled || cmd.Process != nil {
		t.Errorf("after the end of the context: %v, and the process %v", err, cmd.Process)
	}
}
