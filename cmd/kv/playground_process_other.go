//go:build !unix

package main

import (
	"errors"
	"os"
)

type workspace struct{ dir string }

func endingSignals() []os.Signal { return []os.Signal{os.Interrupt} }

func newWorkspace() (*workspace, error) { return nil, errors.New("-run and -serve need Unix") }

func (*workspace) close() {}

func (*workspace) run(string, streams, []string, chan os.Signal) (int, error) {
	return 0, errors.ErrUnsupported
}
