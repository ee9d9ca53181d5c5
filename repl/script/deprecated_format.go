package script

import (
	"cmp"
	"context"
	"flag"

	"kv/repl/command"
	"kv/repl/print"
)

// This file has the flag -hex and the command `format` of release e01555d.

// hexFlag defines -hex, unless the command has a flag of that name.
func hexFlag(f *flag.FlagSet, hex *bool) {
	if f.Lookup("hex") == nil {
		f.BoolVar(hex, "hex", false, command.Hidden)
	}
}

// formatCommand sets the format of the following answers, or shows it.
func (s *Session) formatCommand() *command.Command {
	return &command.Command{Name: "format", Args: "[FORMAT]", Hidden: true, Help: "Set the format of the following answers.", New: func(f *flag.FlagSet) command.Run {
		hex := f.Bool("hex", false, command.Hidden)
		return func(_ context.Context, _ *command.Env, args []string) (any, error) {
			if len(args) == 0 && !*hex {
				return chosenFormat{s.Out.Format, s.Out.Hex}, nil
			}
			if len(args) > 0 {
				var format print.Format
				parser := new(flag.FlagSet)
				command.Choice(parser, &format, "o", "`"+print.AllFormats()+"`")
				if err := parser.Set("o", args[0]); err != nil {
					return nil, command.Misuse("%q is %v", args[0], err)
				}
				s.Out.Format, s.Err.Format = format, format
				s.formatted.Store(true)
			}
			s.Out.Hex = *hex
			return nil, nil
		}
	}}
}

// chosenFormat is the answer of `format`.
type chosenFormat struct {
	Format print.Format `json:"format"`
	Hex    bool         `json:"hex"`
}

// Draw implements print.Drawer.
func (c chosenFormat) Draw(int) string {
	if c.Hex {
		return string(c.Format) + " -hex"
	}
	return string(c.Format)
}

// pipeFormat returns the format of an answer behind | or >. That of the session counts, as in e01555d, except where
// b749f9c prints plain text: if it is table or json, and `format` has not set it.
func (s *Session) pipeFormat(c *call) print.Format {
	if f := s.Out.Format; f != print.Table && f != print.JSON || s.formatted.Load() {
		return cmp.Or(c.format, f, print.Plain)
	}
	return cmp.Or(c.format, print.Plain)
}
