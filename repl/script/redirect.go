package script

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"kv/repl/print"
)

// redirect returns a function that hands the answer of a command to the operating system's shell. The program finds
// the variables in its environment, and the arguments of the script as its own. exited is called when it has ended.
func (s *Session) redirect(ctx context.Context, c *call, exited func()) (show func(answer any) error, err error) {
	line, isPipe := strings.CutPrefix(c.reader, "|")
	if !isPipe {
		line = "cat " + c.reader
	}
	cmd, err := s.Env.Host.Shell(line, s.script.arguments()...)
	if err != nil {
		return nil, err
	}
	cmd.Env = append(os.Environ(), s.environment()...)
	cmd.Stdout, cmd.Stderr = s.Out.Out, s.Err.Out
	return func(answer any) error {
		r := &reader{cmd: cmd, exited: make(chan struct{}), onExit: exited}
		err := r.wait(c.print(print.Printer{Out: r, Format: s.pipeFormat(c), Hex: s.Out.Hex}, answer))
		if r.err != nil && ctx.Err() != nil { // Ctrl-C ends the program, too
			return ctx.Err()
		}
		return err
	}, nil
}

// pipeFormat returns the format of an answer behind | or >: that of the call, or else that of the session. In place of
// table and json it is plain text, unless a command has chosen them.
func (s *Session) pipeFormat(c *call) print.Format {
	if f := s.Out.Format; f != print.Table && f != print.JSON || s.formatted.Load() {
		return cmp.Or(c.format, f, print.Plain)
	}
	return cmp.Or(c.format, print.Plain)
}

// reader is a program that reads an answer. It starts with the first byte, so that a command that fails
// does not empty the file that its answer was to go to.
type reader struct {
	cmd    *exec.Cmd
	in     io.WriteCloser // nil until the program has started
	closed bool           // the program reads no more
	exited chan struct{}
	onExit func()
	err    error // of the program, once it has exited
}

func (r *reader) start() error {
	in, err := r.cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := r.cmd.Start(); err != nil {
		return err
	}
	r.in = in
	go func() {
		r.err = r.cmd.Wait()
		close(r.exited)
		r.onExit()
	}()
	return nil
}

// Write implements io.Writer.
func (r *reader) Write(b []byte) (int, error) {
	if r.in == nil {
		if err := r.start(); err != nil {
			return 0, err
		}
	}
	n, err := r.in.Write(b)
	r.closed = err != nil
	return n, err
}

// wait ends the input and waits for the program. failed is what kept the answer from being written to its
// end. It is no error that the program has read enough.
func (r *reader) wait(failed error) error {
	if r.in == nil && failed == nil { // the answer is empty
		failed = r.start()
	}
	if r.in == nil {
		return failed
	}
	select {
	case <-r.exited:
		r.closed = true
	default:
	}
	r.in.Close()
	<-r.exited
	if failed != nil && !r.closed {
		return failed
	}
	if r.err != nil {
		return fmt.Errorf("the program that reads the answer: %w", r.err)
	}
	return nil
}
