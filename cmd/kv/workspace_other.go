//go:build !unix

package main

import "errors"

type workspace struct{ dir string }

func newWorkspace() (*workspace, error) { return nil, errors.New("-run and -serve need Unix") }

func (*workspace) close() {}

func (*workspace) environment(variables) ([]string, error) { return nil, errors.ErrUnsupported }
