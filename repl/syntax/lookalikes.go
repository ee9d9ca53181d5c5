package syntax

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file knows the characters that slides, word processors and chat programs put in the place of the shell's syntax.

const (
	doubleQuotes = "“”„＂"
	guillemets   = "«»"
	singleQuotes = "‘‚＇" // but not ’, which is mostly an apostrophe
	invisible    = "\u00ad\u200b\u200e\u200f\u2060\ufeff"
)

// FindLookalike describes the first character of a word that looks like syntax, or returns "".
func FindLookalike(word string) string {
	_, why := firstLookalike(word)
	return why
}

func firstLookalike(word string) (first rune, why string) {
	for at, r := range word {
		if r < utf8.RuneSelf {
			continue
		}
		_, size := utf8.DecodeRuneInString(word[at:])
		is := looksLike(word[:at], r, word[at+size:])
		switch {
		case is == "":
		case unicode.IsPrint(r):
			return r, fmt.Sprintf("%c (%[1]U) is %s", r, is)
		default:
			return r, fmt.Sprintf("%U is %s", r, is)
		}
	}
	return 0, ""
}

// looksLike describes a character between other parts of its word, or returns "" if it is ordinary text.
func looksLike(before string, r rune, after string) string {
	switch {
	case opensQuote(before, r, after):
		return "a curly quote, not a quote of the shell"
	case isDash(r) && (before == "" || before == "-") && beginsFlag(after):
		return "a dash, not a hyphen"
	case r == '\u00a0':
		return "a no-break space, which does not separate words"
	case unicode.Is(unicode.Z, r):
		return "a special space, which does not separate words"
	case strings.ContainsRune(invisible, r):
		return "an invisible character"
	}
	return ""
}

func opensQuote(before string, r rune, after string) bool {
	isQuote := strings.ContainsRune(doubleQuotes+singleQuotes+guillemets, r)
	return isQuote && mayOpenQuote(before) && (r != '»' || after != "")
}

// mayOpenQuote reports whether a quote after this part of a word would begin a text, as in name=“Rome”. After a letter
// or a digit it is punctuation, as in 他说“你好” and 5”.
func mayOpenQuote(before string) bool {
	return before == "" || strings.IndexByte("{[=:,/", before[len(before)-1]) >= 0
}

func isDash(r rune) bool { return unicode.Is(unicode.Pd, r) || r == '−' }

// beginsFlag reports whether a text, after any further dashes, begins with a small letter of ASCII.
func beginsFlag(text string) bool {
	text = strings.TrimLeftFunc(text, isDash)
	return text != "" && text[0] >= 'a' && text[0] <= 'z'
}

// WithoutLookalikes returns a statement in which each lookalike is replaced by what it stands for. Text between
// quotes of any kind stays as it is. Guillemets stay, too, and get quotes around them.
func WithoutLookalikes(text string) string {
	var mended strings.Builder
	var lexer Lexer
	word := "" // the part before text
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		piece, rest := text[:size], text[size:]
		after, _, _ := strings.Cut(rest, " ")
		switch {
		case lexer.OpenQuote() != 0 || looksLike(word, r, after) == "":
		case opensQuote(word, r, after):
			piece, rest = requote(r, rest)
		case isDash(r):
			piece = "-"
		case unicode.Is(unicode.Z, r):
			piece = " "
		default:
			piece = ""
		}
		lexer.Feed(piece)
		mended.WriteString(piece)
		word, text = word+piece, rest
		if piece == " " || piece == "\t" {
			word = ""
		}
	}
	return mended.String()
}

// requote returns the text from an opening curly quote to the closing one as the shell needs it, and what follows. text
// begins after the opening quote.
func requote(opening rune, text string) (quoted, rest string) {
	family := singleQuotes + "’"
	for _, other := range []string{doubleQuotes, guillemets} {
		if strings.ContainsRune(other, opening) {
			family = other
		}
	}
	inner, closing, rest := cutAtClosing(text, family)
	switch {
	case family == guillemets:
		return Quote(string(opening) + inner + closing), rest
	case family == doubleQuotes:
		return `"` + strings.ReplaceAll(inner, `"`, `\"`) + `"`, rest
	}
	return "'" + strings.ReplaceAll(inner, "'", `'\''`) + "'", rest
}

// cutAtClosing cuts a text at the quote of a family that closes it. A quote before a letter opens an inner text, or is
// an apostrophe. Without a closing quote, the text ends with its first word.
func cutAtClosing(text, family string) (inner, closing, rest string) {
	depth := 0
	for at, r := range text {
		if !strings.ContainsRune(family, r) {
			continue
		}
		end := at + utf8.RuneLen(r)
		next, _ := utf8.DecodeRuneInString(text[end:])
		switch {
		case unicode.IsLetter(next) && strings.HasSuffix(text[:at], " "):
			depth++
		case unicode.IsLetter(next):
		case depth > 0:
			depth--
		default:
			return text[:at], text[at:end], text[end:]
		}
	}
	inner, _, _ = strings.Cut(text, " ")
	return inner, "", text[len(inner):]
}
