//go:build unix || windows

// Package ptytest runs programs on a pseudo-terminal for tests, presses keys and reads the screen. On Windows, that
// terminal is a pseudo console.
package ptytest

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hinshun/vt10x"
)

// patience is how long a test waits for what has to happen.
const patience = time.Minute

// Terminal is a terminal with a program on it.
type Terminal struct {
	// Keys is the person's side of the terminal.
	Keys *os.File
	// Process is the program.
	Process *os.Process

	t      testing.TB
	cmd    *exec.Cmd
	screen vt10x.Terminal
	device *device
	exited chan struct{}
}

// Start runs a program on a new terminal of 40 rows. The end of the test kills it.
func Start(t testing.TB, cmd *exec.Cmd, columns int) *Terminal {
	t.Helper()
	return StartWithRows(t, cmd, columns, 40)
}

// StartWithRows is Start for a terminal of another height.
func StartWithRows(t testing.TB, cmd *exec.Cmd, columns, rows int) *Terminal {
	t.Helper()
	d := startOnDevice(t, cmd, columns, rows)
	x := &Terminal{Keys: d.keys, Process: cmd.Process, t: t, cmd: cmd, device: &d, exited: make(chan struct{}),
		screen: vt10x.New(vt10x.WithWriter(d.keys), vt10x.WithSize(columns, rows))}
	drawn := make(chan struct{})
	go func() {
		defer close(drawn)
		for in := bufio.NewReader(d.output); x.screen.Parse(in) == nil; { // until both sides are closed
		}
	}()
	go func() {
		defer close(x.exited)
		d.wait()
	}()
	t.Cleanup(func() {
		d.kill()
		<-x.exited
		_ = d.hangUp()
		<-drawn
	})
	return x
}

// device is a terminal of the operating system, on which a program has been started.
type device struct {
	keys   *os.File
	output io.Reader
	wait   func()       // waits for the program, and sets the ProcessState of its command
	kill   func()       // ends the program, and the programs that it has started
	hangUp func() error // closes the terminal
}

// HangUp closes the terminal, as a person does who closes its window.
func (x *Terminal) HangUp() {
	x.t.Helper()
	if err := x.device.hangUp(); err != nil {
		x.t.Fatal(err)
	}
}

// Press presses keys.
func (x *Terminal) Press(keys string) {
	x.t.Helper()
	if _, err := x.Keys.WriteString(keys); err != nil {
		x.t.Fatal(err)
	}
}

// Screen returns the rows of the screen without the blanks at their ends.
func (x *Terminal) Screen() string {
	rows := strings.Split(x.screen.String(), "\n")
	for i := range rows {
		rows[i] = strings.TrimRight(rows[i], " \x00")
	}
	return strings.TrimRight(strings.Join(rows, "\n"), "\n")
}

// Until waits until the screen is as ok wants it.
func (x *Terminal) Until(what string, ok func(screen string) bool) {
	x.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(5 * time.Millisecond) {
		screen := x.Screen()
		if ok(screen) {
			return
		}
		if time.Now().After(deadline) {
			x.t.Fatalf("no %s on the screen:\n%s", what, screen)
		}
	}
}

// Wait waits until the screen matches a pattern, and returns its last match, or the first group of
// it. ^ and $ match at the ends of rows.
func (x *Terminal) Wait(pattern string) (match string) {
	x.t.Helper()
	want := regexp.MustCompile("(?m)" + pattern)
	x.Until(pattern, func(screen string) bool {
		all := want.FindAllStringSubmatch(screen, -1)
		if len(all) == 0 {
			return false
		}
		last := all[len(all)-1]
		match = last[min(1, len(last)-1)]
		return true
	})
	return match
}

// PressUntil presses keys, and again every 3 s, until the screen matches a pattern: the program may not
// be ready for the first ones.
func (x *Terminal) PressUntil(keys, pattern string) {
	x.t.Helper()
	var pressed time.Time
	want := regexp.MustCompile("(?m)" + pattern)
	x.Until(pattern, func(screen string) bool {
		if want.MatchString(screen) {
			return true
		}
		if time.Since(pressed) > 3*time.Second {
			pressed = time.Now()
			x.Press(keys)
		}
		return false
	})
}

// Exit waits for the end of the program and returns its exit code.
func (x *Terminal) Exit() int {
	x.t.Helper()
	select {
	case <-x.exited:
		return x.cmd.ProcessState.ExitCode()
	case <-time.After(patience):
		x.t.Fatalf("the program goes on:\n%s", x.Screen())
		return 0
	}
}

// Colored reports whether the first row of the screen has a color.
func (x *Terminal) Colored() bool {
	x.screen.Lock()
	defer x.screen.Unlock()
	return x.screen.Cell(0, 0).FG != vt10x.DefaultFG
}
