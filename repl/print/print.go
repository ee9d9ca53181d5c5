// Package print shows the answers of commands: tables for people, plain lines for scripts, JSON
// and CSV for programs. An answer is a struct, a slice or a sequence of structs, or a text. The
// package also turns errors into words and exit codes; nothing else in the shell does.
//
// # Fields
//
// All formats follow from the exported fields of a struct, and from their tags:
//
//	json:"name"        the name in JSON and CSV, with the options omitempty and omitzero
//	head:"name"        the title in a table; ",omitempty" leaves out a column that has no values; a title in
//	                   mixed case, such as commitIndex, keeps it
//	head:"-"           for JSON and CSV only; on an embedded struct, this holds for all its fields
//	spare:"1"          a table that is too wide for the terminal leaves the column out; the lowest number goes first
//	print:"null"       null in JSON, and an empty cell in CSV, if the field is zero
//	print:"took"       the time that the command took, null if it is not known; for a Duration that is left zero
//	csv:"3"            the rank of the column: those with a rank come first, lowest first, then the others
//	csv:"last"         the column follows those without a rank
//	csv:"-"            no column in CSV; on an embedded struct, this holds for all its fields
//
// A table cuts only fields of the type Bytes, and no key. It breaks strings and slices between words.
//
// JSON has the fields in the order of their declaration. Fields that only some answers have go into a struct that is
// embedded as a pointer, with head:"-". While it is nil, they are neither fields nor columns. Otherwise each takes the
// place of an earlier field with its name, if there is one.
//
// A client.LeaseID other than 0 is followed in JSON by its digits as a string, in a field whose name ends in _id.
//
// A struct with a method MarshalJSON and with ranks is what the method says in JSON, such as a number, and its fields
// in JSON Lines and CSV.
package print

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"iter"
	"reflect"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/internal/words"
	"kv/repl/syntax"
)

// Format is a way to print answers.
type Format string

// The formats.
const (
	Table Format = "table" // for people
	Plain Format = "plain" // for scripts: values as they are, fields with tabs between them
	JSON  Format = "json"  // for programs: an object or an array; an object a line if there is no end

	JSONLines Format = "jsonl" // an object a line
	CSV       Format = "csv"   // a header, and a line for each element
	Unquoted  Format = "raw"   // as Plain, but with keys and values byte for byte
)

// AllFormats returns the formats as the value of a flag.
func AllFormats() string { return "table|plain|json|jsonl|csv|raw" }

func init() {
	color.NoColor = false // each Printer decides for itself
}

// Texter is an answer that is a sentence to a person, without a newline at its end. It is printed as by
// Printer.Line.
type Texter interface{ Text() string }

// Plainer is an answer that means something else to a script than its fields, such as the value
// of a key. `expect` and `set` see it, too.
type Plainer interface{ Plain() string }

// Silencer is an answer that may have no plain text at all, not even an empty line.
type Silencer interface{ IsSilent() bool }

// Liner is an answer that a script sees as keys and values. AppendLine appends no newline at the end.
type Liner interface {
	AppendLine(line []byte, word AppendWord) []byte
}

// AppendWord appends a key or a value to a line, with quotes if the format demands them.
type AppendWord func(line, word []byte) []byte

func appendUnquoted(line, word []byte) []byte { return append(line, word...) }

// rawer is an answer whose text differs in the format Unquoted. Raw includes the last newline, if there is one.
type rawer interface{ Raw() Raw }

// viewer is an answer that a person sees in another form than a script. The format Table shows its View.
type viewer interface{ View() any }

// Fitter is a View whose form depends on the width of the terminal; 0 sets no limit. The format Table shows its Fit.
type Fitter interface{ Fit(width int) any }

// Drawer is an answer that is a picture, at most width columns wide; 0 sets no limit.
type Drawer interface{ Draw(width int) string }

// List is a sequence that is printed without reflection, which would take a seventh of the time of a long list.
type List[T any] iter.Seq2[T, error]

func (l List[T]) each(f func(any) error) error {
	for element, err := range l {
		if err != nil {
			return err
		}
		if err := f(element); err != nil {
			return err
		}
	}
	return nil
}

// Live is a sequence without an end: each element is printed as soon as it comes.
type Live[T any] iter.Seq2[T, error]

func (Live[T]) live() {}

// Frames is a sequence of answers of which each replaces the one before: on a terminal it is
// drawn in the same place.
type Frames iter.Seq2[any, error]

// Raw is bytes that are printed without a newline.
type Raw []byte

// Stream writes bytes that are printed as they are, whatever the format.
type Stream func(w io.Writer) error

// Printer prints to one writer. It is for one goroutine at a time.
type Printer struct {
	Out    io.Writer
	Format Format
	// Terminal: a person reads. Control characters in keys and values are then escaped, so
	// that a value cannot change the terminal.
	Terminal bool
	// Color allows colors.
	Color bool
	// Mute keeps what is typed off the terminal, until restore is called; nil does not.
	Mute func() (restore func())
	// Size returns the columns and rows of the terminal, 0 where there is no limit; nil sets
	// none.
	Size func() (columns, rows int)
	// Reword changes the commands that an error or a hint suggests, as for a person who starts kv with `go run`; nil
	// changes nothing. It never gets keys and values that are printed as answers.
	Reword func(message string) string

	scratch []byte // empty room for one element; only the copy that prints a list in batches has some
}

var colors = words.Regexp("\x1b\\[[0-9;]*m")

// Uncolored removes the colors from a text.
func Uncolored(text string) string { return colors.ReplaceAllString(text, "") }

func (p *Printer) write(text string) error {
	if !p.Color {
		text = Uncolored(text)
	}
	_, err := io.WriteString(p.Out, text)
	return err
}

// Line prints a text for people, and a newline. On a terminal, lines that are too long are broken between words. A line
// that begins with exactly two blanks stays whole, so that a command in it can be copied. Control characters are
// escaped, apart from those of colors.
func (p *Printer) Line(text string) error {
	return p.verbatim(p.markWarning(sentences(text, p.Width())))
}

// verbatim is Line for a text whose lines must stay as they are, such as a value or a drawing.
func (p *Printer) verbatim(text string) error { return p.write(visibleStyled(text) + "\n") }

// Question returns the prompt for a question that ends with its choices, such as "Restore? [y/N]". On a terminal it is
// broken between words, and leaves room for the answer.
func (p *Printer) Question(text string) string {
	return sentences(visibleStyled(text), p.Width()-len(" yes ")) + " "
}

func (p *Printer) size() (columns, rows int) {
	if p.Size == nil {
		return 0, 0
	}
	return p.Size()
}

// Width returns the columns of the terminal, 0 where there is no limit.
func (p *Printer) Width() int {
	columns, _ := p.size()
	return columns
}

// Value prints an answer. took is the time that its command took, 0 if that is not known; it follows
// a sentence for a person. A nil answer prints nothing. Neither does the answer of a backup or an export whose data
// has gone into the printer's own pipe.
func (p *Printer) Value(v any, took time.Duration) (err error) {
	if p.wouldFollowData(v) {
		return nil
	}
	switch v := v.(type) {
	case nil:
		return nil
	case Stream:
		if p.Terminal {
			return v(visibleWriter{p})
		}
		return v(p.Out)
	case Frames:
		return p.frames(v)
	case Raw: // in any format
		return p.raw(v)
	}
	// A list of mixed answers is the course of a command, which may print between them.
	forProgram := !p.Terminal && p.Format != Table
	if forProgram && IsList(v) && !IsEndless(v) && elementOf(reflect.ValueOf(v)).Kind() != reflect.Interface {
		out := &batch{out: bufio.NewWriterSize(p.Out, batchBytes)}
		defer func() { err = cmp.Or(out.flush(), err) }()
		p = new(*p)
		p.Out, p.scratch = out, make([]byte, 0, batchBytes)
	}
	switch e := (encoder{took}); {
	case p.Format == JSON:
		return p.json(v, e)
	case p.Format == JSONLines:
		return p.jsonLines(v, e)
	case p.Format == CSV:
		return p.csv(v, e)
	case p.Format != Plain && p.Format != Unquoted:
		return p.table(p.withDocuments(v), took)
	}
	switch v.(type) {
	case Plainer, Drawer: // also of a list
		return p.plain(v)
	}
	return each(v, p.plain)
}

// raw prints bytes as they are or, to a person, with control characters escaped.
func (p *Printer) raw(v Raw) error {
	if p.Terminal {
		return p.verbatim(Visible(string(v)))
	}
	_, err := p.Out.Write(v)
	return err
}

// visibleWriter escapes control characters.
type visibleWriter struct{ *Printer }

// Write implements io.Writer.
func (w visibleWriter) Write(b []byte) (int, error) { return len(b), w.write(Visible(string(b))) }

func (p *Printer) plain(v any) error {
	if s, ok := v.(Silencer); ok && s.IsSilent() {
		return nil
	}
	var line []byte
	if r, ok := v.(rawer); ok && p.Format == Unquoted {
		line = r.Raw()
	} else {
		line = append(appendPlain(p.scratch, v, p.Format == Unquoted), '\n')
	}
	if p.Terminal {
		line = []byte(Visible(strings.TrimSuffix(string(line), "\n")) + "\n")
	}
	_, err := p.Out.Write(line)
	return err
}

// isList reports whether an answer is a list: a slice of other things than bytes, or a sequence.
func isList(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 || v.Kind() == reflect.Func
}

// IsList reports whether an answer is a slice or a sequence.
func IsList(v any) bool { return v != nil && isList(reflect.ValueOf(v)) }

// elementOf returns the type of the elements of a list.
func elementOf(list reflect.Value) reflect.Type {
	if list.Kind() == reflect.Slice {
		return list.Type().Elem()
	}
	return list.Type().In(0).In(0)
}

// each calls f for each element of a list, or for a value alone.
func each(answer any, f func(any) error) error {
	if list, ok := answer.(interface{ each(func(any) error) error }); ok {
		return list.each(f)
	}
	switch v := reflect.ValueOf(answer); {
	case !isList(v):
		return f(answer)
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			if err := f(v.Index(i).Interface()); err != nil {
				return err
			}
		}
	default: // iter.Seq2[T, error]
		for v, err := range v.Seq2() {
			if !err.IsNil() {
				return err.Interface().(error)
			}
			if err := f(v.Interface()); err != nil {
				return err
			}
		}
	}
	return nil
}

// IsEndless reports whether an answer goes on until it is stopped.
func IsEndless(v any) bool {
	_, live := v.(interface{ live() })
	_, frames := v.(Frames)
	return live || frames
}

// appendPlain appends one thing as a script sees it, with keys and values unquoted or not.
func appendPlain(line []byte, v any, unquoted bool) []byte {
	switch liner, ok := v.(Liner); {
	case !ok:
		return append(line, plainText(v, unquoted)...)
	case unquoted:
		return liner.AppendLine(line, appendUnquoted)
	default:
		return liner.AppendLine(line, syntax.AppendQuote)
	}
}

// plainText is the text of appendPlain for a thing that is no Liner.
func plainText(v any, unquoted bool) string {
	switch v := v.(type) {
	case Plainer:
		return v.Plain()
	case Drawer:
		return Uncolored(strings.TrimSuffix(v.Draw(0), "\n"))
	case string:
		return v
	}
	rv := reflect.ValueOf(v)
	if rv.Kind() != reflect.Struct {
		return Uncolored(fmt.Sprint(v))
	}
	var cells []string
	for _, c := range columns(rv.Type()) {
		cells = append(cells, plainCell(rv.FieldByIndex(c.index), unquoted))
	}
	return strings.Join(cells, "\t")
}
