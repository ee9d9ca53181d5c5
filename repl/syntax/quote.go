package syntax

import (
	"strings"
	"unicode/utf8"

	"kv/internal/words"
)

// Quote returns the shortest text that Parse reads back as this one word, byte for byte. It is one line of
// Printable text, whatever the word holds.
func Quote(word string) string {
	switch {
	case isBare(word):
		return word
	case Printable(word) && !strings.Contains(word, "'"):
		return "'" + word + "'"
	}
	return `"` + inDoubleQuotes(word) + `"`
}

// AppendQuote appends what Quote returns for a word.
func AppendQuote(text, word []byte) []byte {
	if isBare(word) {
		return append(text, word...)
	}
	return append(text, Quote(string(word))...)
}

// inDoubleQuotes returns what stands for a text between double quotes.
func inDoubleQuotes(word string) string {
	text := Escape(escapeDouble.Replace(word), func(hidden string) string {
		switch hidden {
		case "\n":
			return `\n`
		case "\t":
			return `\t`
		}
		return Hex(hidden)
	})
	if drivePath.MatchString(`"` + text) {
		return word[:2] + Hex(word[2:3]) + text[len(`C:\n`):]
	}
	return text
}

// isBare reports whether a word needs no quotes. It reads a word of ASCII only once, because a list has many.
func isBare[Text string | []byte](word Text) bool {
	var found byte
	for i := range len(word) {
		found |= classOf[word[i]]
	}
	if len(word) == 0 || operator(word[0]) || found&needsQuotes != 0 {
		return false
	}
	return found&beyondASCII == 0 || (Printable(string(word)) && FindLookalike(string(word)) == "")
}

// The classes of bytes.
const (
	needsQuotes = 1 << iota // a character of ASCII that is special or not printable
	beyondASCII
)

var classOf = func() (table [256]byte) {
	for c := range rune(len(table)) {
		switch {
		case c >= utf8.RuneSelf:
			table[c] = beyondASCII
		case c < ' ' || c > '~' || strings.ContainsRune(special, c):
			table[c] = needsQuotes
		}
	}
	return table
}()

// special are the characters that mean something outside quotes.
const special = " ;'\"\\#$"

// operator reports whether a character means something at the beginning of a word only.
func operator(c byte) bool { return c == '|' || c == '>' }

// Printable reports whether a text is UTF-8 that a terminal shows as it is.
func Printable(text string) bool { return words.Shown(text) == len(text) }

// escapeDouble escapes the characters that mean something between double quotes.
var escapeDouble = strings.NewReplacer(`"`, `\"`, `\`, `\\`, `$`, `\$`)

// Escape replaces each character of a text that is not Printable, and each byte that is not UTF-8.
func Escape(text string, replace func(hidden string) string) string {
	if Printable(text) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		shown := words.Shown(text)
		b.WriteString(text[:shown])
		_, size := utf8.DecodeRuneInString(text[shown:])
		if size > 0 {
			b.WriteString(replace(text[shown : shown+size]))
		}
		text = text[shown+size:]
	}
	return b.String()
}

// Hex writes each byte as \xNN.
func Hex(text string) string {
	const digits = "0123456789abcdef"
	var b strings.Builder
	for _, c := range []byte(text) {
		b.WriteString(`\x`)
		b.WriteByte(digits[c>>4])
		b.WriteByte(digits[c&15])
	}
	return b.String()
}

// Requoted returns a way to write the word without a Loss, with the same text and the same variables.
func (w Word) Requoted() string {
	if len(w.variables) == 0 {
		return Quote(w.Text)
	}
	var b strings.Builder
	end := 0
	for _, v := range w.variables {
		b.WriteString(inDoubleQuotes(w.Text[end:v.from]) + "${" + v.name + "}")
		end = v.to
	}
	return `"` + b.String() + inDoubleQuotes(w.Text[end:]) + `"`
}
