package keyfile

import (
	"bufio"
	"errors"
	"io"
	"strings"

	"kv/internal/textfile"
	"kv/internal/words"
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
}

// assignment matches a line up to the equals sign.
var assignment = words.Regexp(`^[ \t]*(?:export[ \t]+)?([\pL\pN_./-]+)[ \t]*=`)

func readEnv(s *source) error {
	l := s.newLines(1)
	e := &envReader{in: bufio.NewReader(l), lines: l}
	other := s.namedAs()
	for {
		e.lines.at(e.read)
		if err := e.nextLine(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if isBlankOrComment(e.rest) {
			if err := e.checkRest(); err != nil {
				return err
			}
			continue
		}
		line, match := e.line, assignment.FindStringSubmatch(e.rest)
		if match == nil {
			return noAssignment{line, strings.TrimSpace(e.rest)}
		}
		e.rest = e.rest[len(match[0]):]
		if other != nil && !plainValue.MatchString(strings.TrimSpace(e.rest)) {
			return other.refusal()
		}
		if s.guessed && !strings.HasPrefix(match[0], "export ") {
			rivals := rivalsOfEnv(match[1], e.rest)
			if rivals != nil {
				return errGuess(line, Env, rivals...)
			}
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

// withoutComment returns a value that is not in quotes up to its comment.
func withoutComment(value string) string {
	value, _, _ = strings.Cut(value, " #")
	value, _, _ = strings.Cut(value, "\t#")
	return value
}

// checkRest returns an error if another line may hide in the rest of the current one, which is not in quotes.
func (e *envReader) checkRest() error {
	switch {
	case strings.Contains(strings.TrimSpace(e.rest), "\r"):
		return errorAt(e.line, "a carriage return does not end this line; "+
			"save the file with one kind of line end")
	case strings.Contains(e.rest, textfile.ByteOrderMark):
		return errMark(e.line)
	}
	return nil
}

// value reads what follows an equals sign.
func (e *envReader) value() (value []byte, err error) {
	text := strings.TrimLeft(e.rest, " \t")
	if !strings.HasPrefix(text, `'`) && !strings.HasPrefix(text, `"`) {
		if strings.HasPrefix(text, "`") {
			return nil, errorAt(e.line, "backquotes are quotes for Node.js, and a command for a shell; "+
				"put the value in single or double quotes")
		}
		return []byte(strings.Trim(withoutComment(e.rest), " \t\r\n")), e.checkRest()
	}
	for e.rest = text; err == nil; {
		switch {
		case strings.HasPrefix(e.rest, `\'`):
			value, e.rest = append(value, '\''), e.rest[2:]
		case strings.HasPrefix(e.rest, `'`), strings.HasPrefix(e.rest, `"`):
			value, err = e.quoted(value)
		case isBlankOrComment(e.rest):
			return value, e.checkRest()
		default:
			err = errorAt(e.line, "%.40q follows the closing quote; put the whole value in quotes",
				strings.TrimSpace(e.rest))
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
