//go:build unix && !linux

package job

import "os"

// This file stands in for system_linux.go, which describes the functions.

func executable() (string, error) { return os.Executable() }

func setName(string) {}

func adoptOrphans() bool { return false }

func marked(string) []int { return nil }

func descendants() []process { return nil }

// catchStop leaves SIGTSTP alone, because its default action could not be restored.
func catchStop(chan<- os.Signal) (release func()) { return func() {} }
