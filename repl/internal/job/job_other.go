//go:build !unix

package job

import (
	"context"
	"errors"
	"os"
	"os/exec"
)

// Run returns an error.
func Run(context.Context, *exec.Cmd, <-chan os.Signal) (code int, err error) {
	return 0, errors.New("running a program needs Unix")
}
