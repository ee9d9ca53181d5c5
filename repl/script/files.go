package script

import (
	"io"
	"os"
	"runtime"
	"strings"

	"kv/repl/command"
	"kv/repl/syntax"
)

// This file has what the shell does with the names of files on Windows only.

const onWindows = runtime.GOOS == "windows"

// keepBackslashes returns a statement in which the names of files keep their backslashes. The arguments of kv itself
// have lost none.
func (s *Session) keepBackslashes(st syntax.Statement) syntax.Statement {
	if !onWindows || (s.Single && s.script == nil) {
		return st
	}
	kept, err := syntax.Parse(KeepBackslashes(st.Text, s.table, s.flags(new(call))))
	if err != nil || len(kept) != 1 {
		return st
	}
	kept[0].Line = st.Line
	return kept[0]
}

// fileReader returns a reader that writes to the file of `> FILE` or `>> FILE`. Other systems leave that to sh and cat,
// but cmd.exe has no program that copies bytes unchanged.
func (s *Session) fileReader(redirection string) (*reader, error) {
	if _, err := s.Env.Host.Shell(""); err != nil { // a guest has no files
		return nil, err
	}
	mode, target := os.O_TRUNC, redirection[1:]
	if rest, appends := strings.CutPrefix(target, ">"); appends {
		mode, target = os.O_APPEND, rest
	}
	statements, _ := syntax.Parse(target) // a part of a valid statement
	if len(statements) != 1 || len(statements[0].Words) != 1 || strings.HasPrefix(target, "&") {
		return nil, command.Misuse("write the name of one file after >; put it in quotes if it has spaces")
	}
	name, err := statements[0].Words[0].Expand(s.Value)
	if err != nil {
		return nil, err
	}
	if name, err = command.Path(name); err != nil {
		return nil, err
	}
	if name == "/dev/null" || strings.EqualFold(name, os.DevNull) { // the first is in scripts from other systems
		name, mode = os.DevNull, 0
	}
	create := func() (io.WriteCloser, error) { return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|mode, 0o666) }
	return &reader{create: create}, nil
}
