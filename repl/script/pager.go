package script

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"kv/repl/job"
	"kv/repl/print"
)

// pager is the terminal for an answer that may be long. The answer is shown as it comes. Once it no longer fits on the
// screen, it is erased, and a program gets all of it.
type pager struct {
	terminal      io.Writer
	columns, rows int
	shown         string // on the terminal, before the program starts
	name          string
	program       *reader
}

// pagerProgram returns the command line of the pager, "" for none.
func pagerProgram() string {
	if line, chosen := os.LookupEnv("PAGER"); chosen {
		return strings.TrimSpace(line)
	}
	if _, err := exec.LookPath("less"); err != nil {
		return ""
	}
	return "less"
}

// lessSettings returns the variables with which less shows an answer as the terminal would. Without -R it shows colors
// as ESC[1m, and in the C locale it shows the bytes of UTF-8. A user's own options follow, and so they count more.
func lessSettings() []string {
	options, chosen := os.LookupEnv("LESS")
	if !chosen { // as git does: leave the text on the screen
		options = "-FX"
	}
	return []string{"LESS=-R " + options, "LESSCHARSET=" + cmp.Or(os.Getenv("LESSCHARSET"), "utf-8")}
}

// showsColors reports whether the pager is known to show colors. Others, such as an editor, may show their codes.
func (p *pager) showsColors() bool { return job.ProgramName(p.name) == "less" }

// pagerFor returns the pager for a call, or nil unless a person has typed it at the prompt. quit is called when they leave
// the program.
func (s *Session) pagerFor(ctx context.Context, c *call, quit func()) *pager {
	atPrompt := s.Env.Audience.Interactive() && s.script == nil && s.Out.Terminal && s.Out.Size != nil
	if !c.Paged || !atPrompt || c.redirection != "" || os.Getenv("TERM") == "dumb" {
		return nil
	}
	p := &pager{terminal: s.Out.Out, name: pagerProgram()}
	p.columns, p.rows = s.Out.Size()
	cmd, err := s.Env.Host.Shell(job.Interactive(p.name))
	if err != nil || p.name == "" || p.columns == 0 || p.rows == 0 {
		return nil
	}
	cmd.Stdout, cmd.Stderr = s.Out.Out, s.Err.Out
	cmd.Env = append(os.Environ(), lessSettings()...)
	p.program = newReader(ctx, cmd, quit)
	return p
}

func (p *pager) started() bool { return p.program.in != nil }

// Write implements io.Writer.
func (p *pager) Write(b []byte) (int, error) {
	if p.started() {
		return len(b), p.pass(string(b))
	}
	all := p.shown + string(b)
	if p.rowsAbove(all) < p.rows {
		p.shown = all
		return p.terminal.Write(b)
	}
	if n := p.rowsAbove(p.shown); n > 0 {
		fmt.Fprintf(p.terminal, "\x1b[%dA", n)
	}
	fmt.Fprint(p.terminal, "\r\x1b[J")
	return len(b), p.pass(all)
}

// pass writes to the program.
func (p *pager) pass(text string) error {
	if !p.showsColors() {
		text = print.Uncolored(text)
	}
	_, err := io.WriteString(p.program, text)
	return err
}

// rowsAbove returns how many rows of the terminal a text takes above that in which it ends.
func (p *pager) rowsAbove(text string) int {
	rows := 0
	for line := range strings.SplitSeq(text, "\n") {
		rows += max(1, (print.Width(line)+p.columns-1)/p.columns)
	}
	return rows - 1
}

// wait waits until the person has left the program. failed is what kept the answer from being written to its end.
func (p *pager) wait(failed error) error {
	if !p.started() {
		return failed
	}
	err := p.program.wait(failed)
	if p.program.err == nil {
		return err
	}
	if job.WasInterrupted(p.program.cmd.ProcessState.ExitCode()) {
		return nil
	}
	return fmt.Errorf("pager %s: %w; set $PAGER to another one, or to nothing for none", p.name, p.program.err)
}
