package words

import (
	"unicode"
	"unicode/utf8"
)

// Shown returns the length of the beginning of a text that a terminal shows as it is. That part ends before a byte that
// is not UTF-8, and before a control character, a format character or one for private use.
func Shown(text string) int {
	at, before := 0, ' '
	for at < len(text) {
		r, size := utf8.DecodeRuneInString(text[at:])
		switch {
		case r >= ' ' && r <= '~': // the usual case is quick
		case r == '🏴':
			size += len(countryOfFlag.FindString(text[at+size:]))
		case r == '\u200c', r == '\u200d':
			if !joins(before) {
				return at
			}
		case r == utf8.RuneError && size == 1, r != ' ' && (!unicode.IsGraphic(r) || unicode.IsSpace(r)):
			return at
		}
		at, before = at+size, r
	}
	return at
}

// countryOfFlag matches the tag characters that make a black flag that of England, Scotland or Wales.
var countryOfFlag = Regexp(`^\x{e0067}\x{e0062}[\x{e0061}-\x{e007a}]{3}\x{e007f}`)

// joins reports whether a joiner has a meaning after a character, as in emoji, Persian and Hindi. After an ordinary
// letter it would be invisible.
func joins(r rune) bool {
	return r >= utf8.RuneSelf && !unicode.In(r, unicode.Ll, unicode.Lu, unicode.Han, unicode.Cf)
}
