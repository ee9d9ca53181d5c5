package keyfile_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"kv/repl/keyfile"
)

var asProperties = keyfile.Options{Name: "app.properties"}

func TestProperties(t *testing.T) {
	t.Parallel()
	checkAs(t, asProperties, map[string]string{
		"# c\\\n ! c\nurl=jdbc\\:h2\ncolor=dark #102030\ndir=C:\\\\x": `url=jdbc:h2 color=dark #102030 dir=C:\x`,
		"a 1\nb:2\nc = = 3\nd\ne\\ f\\=g\t\"${x}\"":                   `a=1 b=2 c== 3 d= e f=g="${x}"`,
		"a=1,\\\r\n   #2,\\\r\n\r\nke\\\n y=\\\\\nb=\\":               `a=1,#2, key=\ b=`,

		"a=\\u00e9\\ud83d\\uDE00\\t\\z\\ü": "a=é😀\tzü",
		"a=1\nb=2\rc=3":                    "a=1 b=2 c=3",
		"a=1 ":                             "a=1  note: Spaces at the end of a value, as in line 1, are part of it, as in Java.",
		"a=é\nb=\xe9":                      "error: line 2: byte 0xe9 is not UTF-8…",
		"a=\\\n1\nb=C:\\users":             `error: line 3: \u needs four hexadecimal digits…`,
		"a=\\ud83d":                        `error: line 1: \u needs four hexadecimal digits…`,
		"=1":                               "error: line 1: the key is empty",
		"[db]\na=1":                        `error: line 1: "[db]" is a section…`,
	})
}

// A key and a value are read as they were escaped, also with a line that is continued at any place.
func FuzzProperties(f *testing.F) {
	f.Add("a b=", " é😀\\", uint(5))
	f.Fuzz(func(t *testing.T, key, value string, cut uint) {
		if key == "" || !utf8.ValidString(key) || !utf8.ValidString(value) {
			return
		}
		escape := func(text string) (units []string) {
			for _, unit := range utf16.Encode([]rune(text)) {
				switch {
				case unit >= 'a' && unit <= 'z':
					units = append(units, string(rune(unit)))
				case strings.ContainsRune(`\:=# `, rune(unit)):
					units = append(units, `\`+string(rune(unit)))
				default:
					units = append(units, fmt.Sprintf(`\u%04x`, unit))
				}
			}
			return units
		}
		units := append(append(escape(key), "="), escape(value)...)
		units[cut%uint(len(units))] += "\\\n  "
		checkAs(t, asProperties, map[string]string{strings.Join(units, ""): key + "=" + value})
	})
}
