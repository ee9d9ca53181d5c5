package main

import (
	"io"
	"log/slog"
	"net"
	"os"

	"kv/internal/journal"
	"kv/internal/words"
)

// This file has what a node tells systemd: that it has started, and the priority of each line of its log.

// servicesPage is the page of the manual on systemd and containers.
const servicesPage = "docs/operate/services.md"

// notifySocket returns where systemd waits for a service of Type=notify, or "" outside such a service.
func notifySocket() string { return os.Getenv("NOTIFY_SOCKET") }

// notifyReady tells systemd that the start has succeeded, if systemd waits for that. See sd_notify(3).
func notifyReady() error {
	if notifySocket() == "" {
		return nil
	}
	conn, err := net.Dial("unixgram", notifySocket())
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = io.WriteString(conn, "READY=1")
	return err
}

// withPriorities returns the writer for a text or JSON handler of package slog whose log goes to w.
func withPriorities(w io.Writer) io.Writer {
	if journal.Prefix(w, slog.LevelError) == "" {
		return w
	}
	return journalLog{w}
}

// journalLog begins each warning and error with its priority. A handler writes each record with one call.
type journalLog struct{ to io.Writer }

// levelField matches the level of a record, in text and in JSON. Only the time comes before it.
var levelField = words.Regexp(`level(?:=|":")(\w+)`)

// Write implements io.Writer.
func (j journalLog) Write(record []byte) (int, error) {
	var level slog.Level
	if field := levelField().FindSubmatch(record); field != nil {
		_ = level.UnmarshalText(field[1]) // the handler has written it
	}
	_, err := io.WriteString(j.to, journal.Prefix(j.to, level)+string(record))
	return len(record), err
}
