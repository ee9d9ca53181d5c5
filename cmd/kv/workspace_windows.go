package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"kv/repl/job"
)

// This file is about the temporary directory of -run and -serve.

// defaultPath stands in for an empty $PATH.
const defaultPath = ""

// startRemover does nothing. If this process is killed, the next playground removes the directory.
func startRemover(string) (stop func(), _ error) { return func() {}, nil }

// installPrograms copies this program into a directory as kv. A symbolic link needs a privilege, and a hard link cannot
// be removed while the program runs.
func installPrograms(bin string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	original, err := os.Open(self)
	if err != nil {
		return err
	}
	defer original.Close()
	copied, err := os.Create(filepath.Join(bin, "kv.exe"))
	if err != nil {
		return err
	}
	_, err = io.Copy(copied, original)
	return errors.Join(err, copied.Close())
}

// shellCommand returns the call that runs the line of -run.
func shellCommand(line string) *exec.Cmd { return job.ShellCommand(line) }
