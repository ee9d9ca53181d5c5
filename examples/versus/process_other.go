//go:build !linux

package main

import (
	"context"
	"errors"
	"os/exec"
	"time"
)

// endWithParent does nothing: there is no portable way.
func endWithParent(*exec.Cmd) {}

// cpuOf returns 0: there is no portable way.
func cpuOf(int) time.Duration { return 0 }

// memoryDisk returns false: there is no portable way.
func memoryDisk(string) bool { return false }

func runLine(context.Context, string, []string, string) (cost, error) {
	return cost{}, errors.New("the group width needs Linux")
}
