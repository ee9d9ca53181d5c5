package script

import (
	"flag"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/syntax"
)

var fileTable = command.Table{{Commands: []*command.Command{{
	Name: "save", Args: "[FILE] [KEY]",
	New: func(f *flag.FlagSet) command.Run {
		f.String("dir", "", "save in `DIR`")
		return nil
	},
}}}}

func TestOnlyFilesKeepBackslashes(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		`save C:\users\b.kv a\b`:         `C:\users\b.kv,ab`,
		`save ..\..\_b\1.kv`:             `..\..\_b\1.kv`,
		`save "C:\new folder\to.kv"`:     `C:\new folder\to.kv`,
		`save 'C:\a b\\c'`:               `C:\a b\\c`,
		`save C:\\users\my\ b.kv`:        `C:\users\my b.kv`,
		`save \\server\share\b.kv`:       `\\server\share\b.kv`,
		`save -dir C:\a -dir=C:\b`:       `-dir,C:\a,-dir=C:\b`,
		`save a k\1 > out\a`:             `a,k1,>,out\a`,
		`save a >>out\a`:                 `a,>>out\a`,
		`save a | findstr \a`:            `a,|,findstr,a`,
		`save a "k\n"; save C:\übung\né`: `C:\übung\né`,
	} {
		statements, err := syntax.Parse(KeepBackslashes(typed, fileTable, nil))
		if err != nil {
			t.Fatalf("%s: %v", typed, err)
		}
		if got := strings.Join(syntax.Texts(statements[len(statements)-1].Words[1:]), ","); got != want {
			t.Errorf("%s has the words %s, want %s", typed, got, want)
		}
	}
}

// A statement stays one statement with as many words, and is changed only once.
func FuzzKeepInFiles(f *testing.F) {
	f.Add(`save \\a\b "c\d" '\' > e\ \f`)
	f.Fuzz(func(t *testing.T, text string) {
		statements, _ := syntax.Parse(text)
		for _, st := range statements {
			kept := KeepBackslashes(st.Text, fileTable, nil)
			after, err := syntax.Parse(kept)
			if err != nil || len(after) != 1 || len(after[0].Words) != len(st.Words) {
				t.Fatalf("%q becomes %q: %v", st.Text, kept, err)
			}
			if again := KeepBackslashes(kept, fileTable, nil); again != kept {
				t.Fatalf("%q becomes %q, and then %q", st.Text, kept, again)
			}
		}
	})
}
