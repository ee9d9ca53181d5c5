//go:build unix

package job

import (
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/words"
)

// withExec returns the arguments of a program. If they are sh -c LINE, the last command of LINE gets an exec, where
// that is sure to keep its meaning. bash does the same by itself, but dash stays as the parent of the command. It then
// dies of a signal that the command handles, which would end the job.
func withExec(path string, args []string) []string {
	if filepath.Base(path) != "sh" || len(args) < 3 || args[1] != "-c" {
		return args
	}
	line := args[2]
	at := execOffset(line)
	if at < 0 {
		return args
	}
	return slices.Concat(args[:2], []string{line[:at] + "exec " + line[at:]}, args[3:])
}

// The part of sh's grammar in which the end of a command is plain to see. It has no subshells, command substitutions,
// pipes, background commands, here-documents or comments.
const (
	// braced is ${NAME}, or a form such as ${NAME:-8080} with plain text in it.
	braced    = `\$\{\w+(?:(?::?[-+=?]|[#%])(?:[\w./:@,%#+=*-]|\$\w)*)?\}`
	parameter = `\$[\w@*#?$!]|` + braced
	quoted    = `'[^']*'|"(?:[^"\\$\x60]|\\.|\\\n|` + parameter + `)*"`
	piece     = `[^\s;&|()<>{}'"\\$#\x60]|\{\}|\\.|` + quoted + `|` + parameter
	wordRest  = `(?:#|` + piece + `)*` // only at the start of a word does # begin a comment
	word      = `(?:` + piece + `)` + wordRest
	// A backslash and a newline join two lines, so only with a blank are they a gap between words.
	blanks     = `(?:[ \t]|\\\n)*`
	gap        = blanks + `[ \t]` + blanks
	assignment = `[A-Za-z_]\w*=` + wordRest
	redirect   = `(?:>>|[<>]&?)` + blanks + word
	// simpleCommand has the name of the command as its group.
	simpleCommand = `^(?:\s|\\\n)*(?:(?:` + assignment + `|\d?` + redirect + `)` + gap + `)*(` + word + `)` +
		`(?:` + gap + word + `|` + blanks + redirect + `)*` + blanks + `(?:&&|\|\||;|\n|$)`
)

var (
	// trapSetters are the commands after which the shell may have work to do at its end, or may read a name as another
	// command. The keywords among them begin a compound command, in which a trap could hide.
	trapSetters = strings.Fields("trap . source eval command builtin alias time ! [[ if while until for select case")
	// builtins are the commands of a shell that also exist as files on some systems.
	builtins = strings.Fields(": [ alias bg cd command echo exec false fc fg getopts hash jobs kill printf pwd read " +
		"test time true type ulimit umask unalias wait")

	commandPattern = words.Regexp(simpleCommand)
	bracedPattern  = words.Regexp(braced)
	quotedPattern  = words.Regexp(`^(?:"([\w.+-]+)"|'([\w.+-]+)')$`)
)

// execOffset returns where the name of the last command of a line begins, or -1 if exec must not stand there.
func execOffset(line string) int {
	next, expansion, plainQuoted := commandPattern(), bracedPattern(), quotedPattern()
	for from := 0; ; {
		m := next.FindStringSubmatchIndex(line[from:])
		if m == nil {
			return -1
		}
		at, name := from+m[2], line[from+m[2]:from+m[3]]
		name = expansion.ReplaceAllLiteralString(name, "$X") // a slash in ${X:-/a} does not make the name a path
		name = plainQuoted.ReplaceAllString(name, "$1$2")
		isPath := strings.Contains(name, "/") && !strings.Contains(name, "=")
		from += m[1]
		if strings.TrimSpace(line[from:]) == "" {
			_, errno := findProgram(name)
			if isPath || (errno == 0 && !strings.Contains(name, "/") && !slices.Contains(builtins, name)) {
				return at
			}
			return -1
		}
		disguised := !strings.ContainsAny(name, "/=") && strings.ContainsAny(name, `'"\$`)
		if disguised || slices.Contains(trapSetters, name) {
			return -1
		}
	}
}
