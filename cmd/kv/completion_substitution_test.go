//go:build unix

package main

import (
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// TestTabInSubstitutions presses Tab within backquotes, which remove one level of quoting, and within $(…).
func TestTabInSubstitutions(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	cases := []tabCase{
		// The typed words stay as they are.
		{typed: "x=`kv get \"tick\"`" + left + left + "\t", want: "get|tick", only: "bash zsh"},
		{typed: "x=`kv get \"tick\t\"`", want: "get|tick", only: "bash zsh"},
		{typed: "x=`kv get 'tick\t'`", want: "get|tick", only: "bash zsh"},
		{typed: "x=`kv get tick\t`", want: "get|tick", only: "bash zsh"},
		{typed: "x=`kv get \"run.\t\"`", want: "get|run.", only: "bash zsh"},
		{typed: "x=`kv get \"run.\"`" + left + left + "\t", want: "get|run.", only: "bash zsh"},
		{typed: ": `true; kv get \"run.\t\"`", want: "get|run.", only: "bash zsh"},
		{typed: ": \"`kv get run.\t`\"", want: "get|run.", only: "bash zsh"},
		{typed: ": `: $(kv get \"run.\t\")`", want: "get|run.", only: "bash zsh"},
		{typed: ": '`'; x=`kv get \"run.\t\"`", want: "get|run.", only: "bash zsh"},
		{typed: ": '`\\'; x=`kv get \"run.\t\"`", want: "get|run.", only: "bash zsh"},
		{typed: ": \\` \\\\`kv get \"run.\t\"`", want: "get|run.", only: "bash zsh"},
		{typed: "x=`\rkv get \"run.\t\"`", want: "get|run.", only: "bash zsh"},
		{typed: "x=`kv get \"two\\`\\`\"`" + strings.Repeat(left, 7) + "\t", want: "get|two", only: "zsh"},
		{typed: "{ : <<\\E\r`\rE\rx=`kv get \"run.\t\"` }", want: "get|run.", only: "zsh"},

		// These names need no quoting.
		{typed: "x=`kv get col\t`", want: "get|color", only: "zsh"},
		{typed: "x=`kv get \"col\t`", want: "get|color", only: "zsh"},
		{typed: "x=`kv get mail\t\t`", want: "get|mail/zoë+1@example.com", only: "zsh"},
		{typed: "x=`kv mem\t`", want: "members", only: "zsh"},
		{typed: "x=`kv get -o=ta\t`", want: "get|-o=table", only: "zsh"},

		// Outside backquotes, all names are offered.
		{typed: "x=`true`; kv get run.\t", want: "get|run.$(touch ran)", only: "bash zsh"},
		{typed: ": '`a`' \\`; kv get run.\t", want: "get|run.$(touch ran)", only: "bash zsh"},
		{typed: "kv get 'tick`\t", want: "get|tick`touch ran`", only: otherShells},
		{typed: "x=$(kv get \"tick\t)", want: "get|tick`touch ran`", only: "zsh"},
		{typed: "x=\"$(kv get run.\t)\"", want: "get|run.$(touch ran)", only: "zsh"},
		{typed: "set x (kv get run.\t)", want: "get|run.$(touch ran)", only: "fish"},
		{typed: "set x (kv get \"run.\t)", want: "get|run.$(touch ran)", only: "fish"},
	}
	for shell := range strings.FieldsSeq(otherShells) {
		t.Run(shell, func(t *testing.T) {
			t.Parallel()
			k := newKeyboard(t, shell, anyUTF8)
			k.store("color", "mail/zoë+1@example.com", "tick`touch ran`", "two``$(touch ran)", "run.$(touch ran)")
			k.startCompleting()
			for _, c := range cases {
				if !c.isFor(shell) {
					continue
				}
				if got := k.enter(c.typed); strings.Join(got, "|") != c.want {
					t.Errorf("%q gives %q, want %s", c.typed, got, c.want)
				}
				k.expectNoEffect("%q", c.typed)
			}
		})
	}
}
