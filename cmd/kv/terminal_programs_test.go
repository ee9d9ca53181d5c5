package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"

	"kv/repl/shelltest/ptytest"
)

// terminalPrograms are the programs that share a terminal with kv in these tests.
var terminalPrograms = ptytest.Programs{
	"cat":           ptytest.Cat,
	"write-blue":    func(args []string) error { return os.WriteFile(args[0], []byte("blue"), 0o600) },
	"replace-false": playReplaceFalse,
	"mistype":       playMistype,
	"with-tee":      playWithTee,
}

// playReplaceFalse is an editor that replaces the word false by a typed word.
func playReplaceFalse(args []string) error {
	text, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	fmt.Println("editing", filepath.Base(args[0]))
	return os.WriteFile(args[0], bytes.Replace(text, []byte("false"), []byte(ptytest.ReadTyped()), 1), 0o600)
}

// playMistype is an editor that adds an x to a document. If the x is there, it writes a right document, and then fails.
func playMistype(args []string) error {
	text, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	if bytes.Contains(text, []byte("x")) {
		return errors.Join(os.WriteFile(args[0], []byte("[2]\n"), 0o600), errors.New("the editor has crashed"))
	}
	fmt.Println("editing", filepath.Base(args[0]))
	return os.WriteFile(args[0], append(text, "x\n"...), 0o600)
}

// playWithTee takes the arguments FILE REDIRECTION COMMAND..., and does what a shell does for
// `COMMAND... REDIRECTION | tee FILE`. Ctrl-C ends the tee, but not the shell, which then creates FILE.ended.
func playWithTee(args []string) error {
	file, err := os.Create(args[0])
	if err != nil {
		return err
	}
	cmd := exec.Command(args[2], args[3:]...)
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stdin, cmd.Stderr = os.Stdin, os.Stderr
	if args[1] == "2>&1" {
		cmd.Stderr = cmd.Stdout
	}
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	if err := cmd.Start(); err != nil {
		return err
	}
	go io.Copy(io.MultiWriter(file, os.Stdout), pipe)
	<-interrupts
	return errors.Join(pipe.Close(), os.WriteFile(args[0]+".ended", nil, 0o600), cmd.Wait())
}
