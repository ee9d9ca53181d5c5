package main

import (
	"io"
	"log/slog"
	"os"

	"kv/cmd/kv/internal/console"

	"kv/repl"
)

// This file sets up the log of `kv node`.

// startLog makes the node independent of its terminal and of the readers of its output, and returns its logger. flush
// writes what is left.
func (n *nodeFlags) startLog() (log *slog.Logger, flush func()) {
	ignoreTerminal()
	n.cfg.AuditLog = n.logHandler(n.err) // not through an output, which would drop lines that are not read in time
	out, errs := newOutput(n.out), newOutput(n.err)
	if n.forPerson {
		n.console = console.New(errs, repl.Color("auto", n.err), n.remarks().Width)
	}
	n.out, n.err = out, errs
	log = n.logger()
	errs.report = func(lines int) { log.Warn("dropped log lines, because standard error was not read", "lines", lines) }
	for _, variable := range n.links {
		log.Info("ignoring $"+variable+": it is the address of a Kubernetes Service, not a port",
			"value", os.Getenv(variable))
	}
	for _, variable := range n.overridden {
		log.Warn("ignoring $" + variable + ": -bootstrap, -join and -token override it")
	}
	return log, func() {
		if n.console != nil {
			n.console.Close()
		}
		out.flush()
		errs.flush()
	}
}

// logger returns the logger that the flags ask for.
func (n *nodeFlags) logger() *slog.Logger {
	if n.console != nil {
		return n.console.Logger()
	}
	return slog.New(n.logHandler(n.err))
}

// logHandler returns a handler that writes to w, at the level and in the format of the flags.
func (n *nodeFlags) logHandler(w io.Writer) slog.Handler {
	var level slog.Level
	_ = level.UnmarshalText([]byte(n.logLevel)) // the flag takes known levels only
	options := &slog.HandlerOptions{Level: level}
	if n.logFormat == "json" {
		return slog.NewJSONHandler(withPriorities(w), options)
	}
	return slog.NewTextHandler(withPriorities(w), options)
}
