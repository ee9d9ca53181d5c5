//go:build !unix && !windows

package job

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
)

func run(context.Context, *exec.Cmd, <-chan os.Signal, Terms) (code int, err error) {
	return 0, fmt.Errorf("running a program needs Unix, and this system is %s", runtime.GOOS)
}

func endingSignals() []os.Signal { return []os.Signal{os.Interrupt} }
