package keyfile

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/textfile"
	"kv/internal/words"
)

// signatureBytes is how much of a file holds the magic of any foreign format.
const signatureBytes = 512

// foreign is a known format that Read does not read. Package textfile names gzip, ZIP, Excel and some more.
type foreign struct {
	title, advice string
	extensions    []string
	offset        int // of magic
	magic         string
	firstLine     words.LazyRegexp // of a text, after comments with #
}

const (
	convertAdvice = "convert it to JSON, YAML or CSV"
	unpackAdvice  = "unpack it first"
	iniAdvice     = "put its values in quotes and give -format toml, or " + convertAdvice
)

var foreigners = []foreign{
	{
		title: "an etcd snapshot or another bbolt database", offset: 16, magic: "\xed\xda\x0c\xed",
		advice: "restore it with `etcdutl snapshot restore`, start an etcd on the result, and copy its keys with `kv migrate`",
	},
	{
		title: "an SQLite database", magic: "SQLite format 3\x00",
		advice: "import the output of `sqlite3 -json FILE 'select * from TABLE'` with -key-field",
	},
	{title: "a dump of Redis", magic: "REDIS00", advice: "load it into Redis, and save its strings as JSON or CSV"},
	{title: "a tar archive", offset: 257, magic: "ustar", advice: "unpack it, and import the folder"},
	{title: "compressed with bzip2", offset: 4, magic: "1AY&SY", advice: unpackAdvice},
	{title: "compressed with xz", magic: "\xfd7zXZ\x00", advice: unpackAdvice},
	{title: "a 7-Zip archive", magic: "7z\xbc\xaf\x27\x1c", advice: unpackAdvice},
	{title: "Parquet", magic: "PAR1\x15", advice: convertAdvice},
	{title: "a PDF document", magic: "%PDF-", advice: "save its table as CSV"},
	{title: "a binary property list", magic: "bplist0", advice: "convert it with `plutil -convert json`"},
	{
		title: "XML or HTML", extensions: []string{".xml", ".plist", ".html"}, firstLine: words.Regexp(`^<[?!\pL]`),
		advice: convertAdvice + ", as with `yq -p xml -o json`",
	},
	{
		title: "HCL", extensions: []string{".hcl", ".tf", ".tfvars", ".nomad"},
		firstLine: words.Regexp(`^\w+( +"[^"]*")* +\{$`),
		advice:    "convert it to JSON, as with hcl2json",
	},
	{title: "INI", extensions: []string{".ini"}, firstLine: words.Regexp(`^;\s*[^;\s][^;]*$`), advice: iniAdvice},
	{
		title: "JSON5 or JSON with comments", extensions: []string{".json5", ".jsonc"},
		advice: "convert it to JSON, as with `npx json5`",
	},
}

func (f *foreign) refusal() error {
	return fmt.Errorf("the file is %s, which `import` does not read; %s", f.title, f.advice)
}

// namedAs returns the foreign format that the name of the file stands for, or nil.
func (s *source) namedAs() *foreign {
	extension := strings.ToLower(filepath.Ext(s.Name))
	i := slices.IndexFunc(foreigners, func(f foreign) bool { return slices.Contains(f.extensions, extension) })
	if i < 0 || !s.guessed {
		return nil
	}
	return &foreigners[i]
}

// refusal returns an error that names the foreign format of a file, or nil. It is asked only about a file that cannot
// be read, so a signature that a good file has by chance does no harm. signature is its first bytes, undecoded.
func (s *source) refusal(signature []byte) error {
	if err := textfile.Identify(signature); err != nil {
		return err
	}
	first := firstContent(s.head)
	for _, f := range foreigners {
		hasMagic := f.magic != "" && strings.HasPrefix(string(signature[min(f.offset, len(signature)):]), f.magic)
		if hasMagic || s.guessed && f.firstLine != nil && f.firstLine.Match(first) {
			return f.refusal()
		}
	}
	if f := s.namedAs(); f != nil {
		return f.refusal()
	}
	return nil
}
