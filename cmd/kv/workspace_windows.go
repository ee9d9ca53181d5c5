package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"kv/cmd/kv/internal/target"
	"kv/internal/safefile"
	"kv/repl/command"
)

// workspace is the temporary directory of -run and -serve. If this process is killed, the next playground removes it.
type workspace struct {
	dir  string
	temp *safefile.Temp // of dir
}

func newWorkspace() (*workspace, error) {
	temp, err := safefile.TempDir("kv-playground-")
	if err != nil {
		return nil, fmt.Errorf("create the directory of the playground: %w", err)
	}
	return &workspace{dir: temp.Path, temp: temp}, nil
}

func (w *workspace) close() { _ = w.temp.Remove() }

// environment returns that of the program. In it, `kv` is a copy of this program, and has no credentials for another
// cluster.
func (w *workspace) environment(v variables) ([]string, error) {
	bin, err := filepath.Abs(filepath.Join(w.dir, "bin"))
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(bin, 0o700); err != nil {
		return nil, err
	}
	if err := copySelf(filepath.Join(bin, "kv.exe")); err != nil {
		return nil, fmt.Errorf("copy kv for the program: %w", err)
	}
	path := "PATH=" + bin + ";" + os.Getenv("PATH")
	return slices.Concat(target.PlaygroundEnvironment(v.Endpoints), v.environment(), []string{path}), nil
}

// copySelf copies this executable. A symbolic link needs a privilege, and a hard link cannot be removed while the
// executable runs.
func copySelf(to string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	original, err := os.Open(self)
	if err != nil {
		return err
	}
	defer original.Close()
	copied, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(copied, original)
	return errors.Join(err, copied.Close())
}

// shellCommand returns the call that runs the line of -run.
func shellCommand(line string) (*exec.Cmd, error) { return new(command.Host).Shell(line) }
