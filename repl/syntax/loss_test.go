package syntax

import (
	"testing"

	"pgregory.net/rapid"
)

// lossOf returns the first kind of loss in a text, or 0.
func lossOf(t interface{ Fatalf(string, ...any) }, text string) LossKind {
	statements, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	for _, w := range statements[0].Words {
		if w.Loss.Kind != 0 {
			return w.Loss.Kind
		}
	}
	return 0
}

func TestLoss(t *testing.T) {
	t.Parallel()
	for want, texts := range map[LossKind][]string{
		0: {
			`"a\n\t\r\0\"\\\$\x41"`, `'\d'`, `a\ b\;\#\$\'\"\\`, `\|`, `\>`, `\{"a"}`, `"a:\tb"`, `"C:\\new"`, `[1,2]`,
			`'{"a":'$n'}'`, `{\"a\":1}`, `[ -f "$x" ]`, `[::1]:"$port"`, `"$host":8080`, `"["$x"]"`, `"$a"x"$b"`,
			`${a}"b"`, `O’Neill`, `James’`, `Hawai‘i`, `1–2`, `–`, `−5`, `»`, `'“a”'`, `"–x"`, "'a\u00a0b'", `a="b c"`,
			`他说“你好”`, `5”`, `—Hola`, `a["$i"]`, `user:{"$id"}:name`, `"c:\n  d: 1"`, `"E:\tError"`, `"a\01"`, `"\\033"`,
		},
		LostBackslash: {
			`"shop\.example"`, `"^\d+$"`, `"it\'s"`, `a\.b`, `a\|b\d`, `"a\,b"`, `"e:\temp"`,
			`C:\me`, `"C:\new"`, `"c:\temp"`, `"Z:\new"`,
			`"\033[0m"`,
		},
		LostQuotes: {
			`{"a":1}`, `["a"]`, `x={'a':1}`, `{ "a": 1 }`, `"{"a":1}"`, `"say "hi" now"`, `"["1","2"]"`, `["$a"]`,
			`a["b"]`, `x=["$a"]`,
		},
		Lookalike: {
			`“Rome”`, `a=“b”`, `{“a”:1}`, `‘a’`, `–prefix`, `-–prefix`, "a\u00a0b", "a\u200b", "a\u3000b",
		},
		Guillemets:    {`«a»`, `»a«`},
		ForeignEscape: {`a\|b`, `a\,b\ \(c\)`, `$'a\nb'`},
		NotUTF8:       {"Z\xfcrich", "'Z\xfcrich'"},
	} {
		for _, text := range texts {
			if got := lossOf(t, "x "+text); got != want {
				t.Errorf("%s has the loss %d, want %d", text, got, want)
			}
		}
	}
}

func TestWithoutLookalikesKeepsText(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		`l’été`: `l’été`, `1–2`: `1–2`, `‘it’s’`: `'it’s'`, `––prefix`: `--prefix`, "a\u200b": "a",
		`“New York” –y`: `"New York" -y`, `{“a”:“b”}`: `{"a":"b"}`, `“a “b” «c» –d”`: `"a “b” «c» –d"`, `“a b`: `"a" b`,
		`«oui et non» –y`: `'«oui et non»' -y`, `dit«oui» 5” –y`: `dit«oui» 5” -y`, `'“a”' –y`: `'“a”' -y`,
	} {
		if got := WithoutLookalikes(word); got != want {
			t.Errorf("%s becomes %s, want %s", word, got, want)
		}
	}
}

// The format plain prints keys and values with Quote, so a needless quote or escape would change what scripts read.
func TestQuoteAddsOnlyWhatIsNeeded(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"c: 1\nd: 2": `"c: 1\nd: 2"`, "C:\new\n": `"C:\x0aew\n"`, `他说“你好”`: `他说“你好”`, `—Hola`: `—Hola`,
	} {
		if got := Quote(word); got != want {
			t.Errorf("%q is written as %s, want %s", word, got, want)
		}
	}
}

// What the shell writes itself, it does not refuse.
func TestWrittenWordsLoseNothing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		word := rapid.StringMatching(`(C:)?[a{\["'\\$:“‘–« \n\t\x{A0}\x{200B}]{0,6}`).Draw(t, "word")
		written := []string{Quote(word)}
		var l Lexer
		l.Feed("get ")
		if tail, ok := l.Tail(word); ok {
			written = append(written, tail)
		}
		for _, text := range written {
			if kind := lossOf(t, "get "+text); kind != 0 {
				t.Fatalf("%q is written as %s, which has the loss %d", word, text, kind)
			}
		}
	})
}
