package keyfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"kv/client/backup"
)

// The libraries for .env expand $x, and report neither lines nor duplicates. So this file has a parser of its own,
// for what they and the shell have in common:
//
//	export NAME = text up to a comment  # the comment
//	NAME='text as it is, '\''in'\'' several lines'
//	NAME="text with \n \r \t \" \\ \$ and \`"

// envReader reads assignments.
type envReader struct {
	in    *bufio.Reader
	lines *lines
	read  int64  // bytes
	line  int    // the number of the current one
	rest  string // of the current line, with its newline
	// backquote is the line of a value that begins with a backquote and has no second one; 0 for none.
	backquote int
}

// assignment matches a line up to the equals sign.
var assignment = regexp.MustCompile(`^[ \t]*(?:export[ \t]+)?([\pL\pN_./-]+)[ \t]*=`)

func readEnv(s *source) error {
	l := newLines(s.in, 1)
	e := &envReader{in: bufio.NewReader(l), lines: l}
	for {
		e.lines.at(e.read)
		if err := e.nextLine(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if e.backquote > 0 && strings.Contains(e.rest, "`") {
			return errBackquotes(e.backquote)
		}
		if isBlankOrComment(e.rest) {
			continue
		}
		line, match := e.line, assignment.FindStringSubmatch(e.rest)
		if match == nil && e.backquote > 0 {
			return errBackquotes(e.backquote)
		}
		if match == nil {
			return noAssignment{line, strings.TrimSpace(e.rest)}
		}
		e.rest = e.rest[len(match[0]):]
		if err := s.checkNotProperties(line, match[1], e.rest); err != nil {
			return err
		}
		if err := e.checkBackquotes(s); err != nil {
			return err
		}
		value, err := e.value()
		if err == nil {
			err = s.emit(line, match[1], value)
		}
		if err != nil {
			return err
		}
	}
}

// noAssignment is the error for a line that is something else.
type noAssignment struct {
	line int
	text string
}

func (e noAssignment) Error() string {
	return errorAt(e.line, "expected NAME=value, but found %.40q", e.text).Error()
}

// javaEscape matches what Java writes in .properties, and hardly anyone in .env.
var javaEscape = regexp.MustCompile(`\\([:=]|u[[:xdigit:]]{4})`)

// checkNotProperties looks at an assignment in a file that only its content tells from .properties.
func (s *source) checkNotProperties(line int, name, value string) error {
	if !s.guessed {
		return nil
	}
	switch text := strings.TrimSpace(value); {
	case strings.HasPrefix(text, `'`), strings.HasPrefix(text, `"`):
	case javaEscape.MatchString(text):
		return errorAt(line, "%s is an escape in .properties, but text in .env; give -format properties or -format env", javaEscape.FindString(text))
	case strings.Contains(name, ".") && (strings.Contains(text, `\`) || comment.MatchString(value)):
		s.note("The file is read as .env. With -format properties, line %d has another value.", line)
	}
	return nil
}

func isBlankOrComment(text string) bool {
	text = strings.TrimSpace(text)
	return text == "" || text[0] == '#'
}

func (e *envReader) nextLine() (err error) {
	e.rest, err = e.in.ReadString('\n')
	e.line, e.read = e.line+1, e.read+int64(len(e.rest))
	if errors.Is(err, io.EOF) && e.rest != "" {
		return nil
	}
	return err
}

var comment = regexp.MustCompile(`[ \t]#`)

// checkBackquotes looks at a value that begins with a backquote. For Node.js that is a quote, for a shell a command,
// and here text. So the value is refused if the readers disagree on where it ends: at a comment or a line end within
// the backquotes.
func (e *envReader) checkBackquotes(s *source) error {
	text, begins := strings.CutPrefix(strings.TrimLeft(e.rest, " \t"), "`")
	if !begins {
		return nil
	}
	switch end := strings.IndexByte(text, '`'); {
	case end < 0:
		e.backquote = e.line
	case comment.MatchString(text[:end]):
		return errBackquotes(e.line)
	default:
		s.note("Backquotes, as in line %d, are part of the value. Node.js would take them for quotes.", e.line)
	}
	return nil
}

func errBackquotes(line int) error {
	return errorAt(line, "only Node.js takes backquotes for quotes; put the value in single or double quotes")
}

// value reads what follows an equals sign.
func (e *envReader) value() (value []byte, err error) {
	text := strings.TrimLeft(e.rest, " \t")
	if !strings.HasPrefix(text, `'`) && !strings.HasPrefix(text, `"`) {
		if strings.Contains(strings.TrimSpace(text), "\r") {
			return nil, errorAt(e.line, "a carriage return does not end this line; save the file with one kind of line end")
		}
		return []byte(strings.Trim(comment.Split(e.rest, 2)[0], " \t\r\n")), nil
	}
	for e.rest = text; err == nil; {
		switch {
		case strings.HasPrefix(e.rest, `\'`):
			value, e.rest = append(value, '\''), e.rest[2:]
		case strings.HasPrefix(e.rest, `'`), strings.HasPrefix(e.rest, `"`):
			value, err = e.quoted(value)
		case isBlankOrComment(e.rest):
			return value, nil
		default:
			err = errorAt(e.line, "%.40q follows the closing quote; put the whole value in quotes", strings.TrimSpace(e.rest))
		}
	}
	return nil, err
}

var envEscapes = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', '"': '"', '\\': '\\', '$': '$', '`': '`'}

// quoted appends the text in the quotes that begin e.rest.
func (e *envReader) quoted(value []byte) ([]byte, error) {
	quote, first := e.rest[0], e.line
	for e.rest = e.rest[1:]; ; {
		if e.rest == "" {
			if err := e.nextLine(); errors.Is(err, io.EOF) {
				return nil, errorAt(first, "the quote is not closed")
			} else if err != nil {
				return nil, err
			}
		}
		c := e.rest[0]
		e.rest = e.rest[1:]
		if c == quote {
			return value, nil
		}
		if c == '\\' && quote == '"' && e.rest != "" && envEscapes[e.rest[0]] != 0 {
			c, e.rest = envEscapes[e.rest[0]], e.rest[1:]
		}
		value = append(value, c)
	}
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// Bash evaluates what is assigned to its integer variables, and runs the values of the others later. A command
	// in them would run, whatever the quotes.
	integerVariables = []string{"BASHPID", "EUID", "HISTCMD", "MAILCHECK", "OPTIND", "PPID", "RANDOM", "SECONDS", "SRANDOM", "UID"}
	commandVariables = []string{"BASH_ENV", "MAILPATH", "PROMPT_COMMAND", "PS0", "PS1", "PS2", "PS4"}
)

func refuseEnv(r backup.Record) string {
	switch {
	case !variableName.MatchString(r.Key):
		return "the name of a variable has only letters, digits and _, and does not begin with a digit"
	case slices.Contains(commandVariables, r.Key), slices.Contains(integerVariables, r.Key) && len(bytes.Trim(r.Value, "0123456789")) > 0:
		return "a shell would evaluate its value"
	case bytes.ContainsAny(r.Value, "\x00\r"):
		return "its value has a zero byte or a carriage return"
	}
	return refuseBinary(r)
}

// The usual readers of .env have this much in common. In single quotes, all take text as it is, but python-dotenv
// expands ${x} and unescapes \\, and it and Docker Compose take \' for an apostrophe. In double quotes, all take text
// as it is that has none of "$`\. No escape has the same meaning in a shell and in Node.js.

var escapeInQuotes = strings.NewReplacer(`"`, `\"`, `$`, `\$`, "`", "\\`", `\`, `\\`)

// quoteEnv returns a value as all of them read it or, if there is no such form, as a shell does.
func quoteEnv(value string) string {
	if strings.Contains(value, `'`) {
		return `"` + escapeInQuotes.Replace(value) + `"`
	}
	return `'` + value + `'`
}

// misreadsEnv names those that get the result of quoteEnv wrong.
func misreadsEnv(r backup.Record) string {
	value := string(r.Value)
	var node, compose, python bool
	last := strings.HasSuffix(value, `\`) // it hides the closing quote
	if strings.Contains(value, `'`) {
		node, compose, python = strings.ContainsAny(value, "\"$`\\"), strings.Contains(value, "`"), last || strings.ContainsAny(value, "$`")
	} else {
		compose, python = last, last || strings.Contains(value, `\\`) || strings.Contains(value, "${")
	}
	var readers []string
	if node {
		readers = append(readers, "Node.js")
	}
	if compose {
		readers = append(readers, "Docker Compose")
	}
	if python {
		readers = append(readers, "python-dotenv")
	}
	return strings.Join(readers, ", ")
}

func writeEnv(w io.Writer, records Records) error {
	return writeEach(w, records, func(b []byte, r backup.Record) []byte {
		return fmt.Appendf(b, "%s=%s\n", r.Key, quoteEnv(string(r.Value)))
	})
}
