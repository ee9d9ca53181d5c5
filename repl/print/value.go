package print

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/fatih/color"

	"kv/internal/words"
	"kv/repl/syntax"
)

// Bytes is a key or a value; nil stands for none. In JSON it is a string if it is valid UTF-8, and
// else an object with the field base64.
type Bytes []byte

// MarshalJSON implements json.Marshaler.
func (b Bytes) MarshalJSON() ([]byte, error) {
	if utf8.Valid(b) {
		return marshal(string(b))
	}
	return marshal(map[string][]byte{"base64": b})
}

// Duration is a time span. In JSON it is a number of milliseconds, so that the name of its field
// ends in _ms.
type Duration time.Duration

// MarshalJSON implements json.Marshaler.
func (d Duration) MarshalJSON() ([]byte, error) {
	return json.Marshal(float64(d) / float64(time.Millisecond))
}

// String rounds the duration to what a person needs.
func (d Duration) String() string { return words.Duration(time.Duration(d)) }

// Size is a number of bytes.
type Size uint64

// String writes the size with a unit.
func (s Size) String() string { return words.Size(uint64(s)) }

// State is a word about how something is, in the color of what it means for the cluster.
type State struct {
	Word string
	Mood Mood // 0 for none
}

// Mood is what a State means for the cluster.
type Mood = color.Attribute

// The moods.
const (
	Good    = color.FgGreen
	Warning = color.FgYellow
	Bad     = color.FgRed
)

// String colors the word.
func (s State) String() string {
	if s.Mood == 0 {
		return s.Word
	}
	return color.New(s.Mood).Sprint(s.Word)
}

// MarshalJSON implements json.Marshaler.
func (s State) MarshalJSON() ([]byte, error) { return json.Marshal(s.Word) }

// clock is how tables show a moment.
const clock = "15:04:05.000"

// empty stands for a field without a value.
const empty = "-"

// cell is a field as a person sees it, "" if it has no value. Zero numbers are values; other zero values are not.
func cell(v reflect.Value) string {
	if v.Kind() == reflect.Pointer { // first, since a nil pointer to a Stringer is one, too
		if v.IsNil() {
			return ""
		}
		return cell(v.Elem())
	}
	switch x := v.Interface().(type) {
	case Duration:
		if x == 0 {
			return ""
		}
		return x.String()
	case time.Time:
		if x.IsZero() {
			return ""
		}
		return x.Format(clock)
	case Bytes:
		if x == nil {
			return ""
		}
		return syntax.Quote(string(x))
	case fmt.Stringer:
		return x.String()
	}
	switch v.Kind() {
	case reflect.Bool:
		return map[bool]string{true: "yes", false: "no"}[v.Bool()]
	case reflect.String:
		return Visible(v.String())
	case reflect.Slice:
		all := make([]string, v.Len())
		for i := range all {
			all[i] = cell(v.Index(i))
		}
		return strings.Join(all, ", ")
	}
	return fmt.Sprint(v.Interface())
}

// plainCell is a field as a script sees it: one word, quoted where the shell needs it. A key or value
// may stay unquoted.
func plainCell(v reflect.Value, unquoted bool) string {
	if v.Kind() == reflect.Pointer && !v.IsNil() {
		return plainCell(v.Elem(), unquoted)
	}
	switch x := v.Interface().(type) {
	case Bytes:
		if unquoted {
			return string(x)
		}
		return syntax.Quote(string(x))
	case time.Time:
		return x.Format(time.RFC3339Nano)
	case Duration:
		return time.Duration(x).String()
	case Size:
		return fmt.Sprint(uint64(x))
	}
	return syntax.Quote(cmp.Or(Uncolored(cell(v)), empty))
}

// Visible escapes what a terminal would not show as text: control and format characters, and bytes that are not
// UTF-8. Newlines and tabs stay.
func Visible(text string) string { return visibleExcept(text, "\n", "\t") }

func visibleExcept(text string, kept ...string) string {
	return syntax.Escape(text, func(hidden string) string {
		if slices.Contains(kept, hidden) {
			return hidden
		}
		return syntax.Hex(hidden)
	})
}

// visibleStyled is Visible for a text that a command has put together, and which may have a name that somebody else has
// chosen. Colors and non-breaking spaces stay, because they may be the command's own.
func visibleStyled(text string) string {
	var b strings.Builder
	from := 0
	for _, at := range colors().FindAllStringIndex(text, -1) {
		b.WriteString(visibleExcept(text[from:at[0]], "\n", "\t", nonBreaking) + text[at[0]:at[1]])
		from = at[1]
	}
	return b.String() + visibleExcept(text[from:], "\n", "\t", nonBreaking)
}

// marshal returns v as JSON. Unlike json.Marshal, it leaves <, > and & readable.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// escapeJSON does what Visible does in a JSON text, whose meaning stays the same.
func escapeJSON(text []byte) []byte {
	return []byte(syntax.Escape(string(text), func(hidden string) string {
		var escaped strings.Builder
		for _, unit := range utf16.Encode([]rune(hidden)) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
		return escaped.String()
	}))
}
