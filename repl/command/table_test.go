//go:build slow

package command

import (
	"context"
	"flag"
	"strings"
	"testing"
)

func testTable() Table {
	none := func(context.Context, *Env, []string) (any, error) { return nil, nil }
	return Table{{Commands: []*Command{
		{Name: "read", Args: "SORT [small|large|N]", New: func(f *flag.FlagSet) Run {
			f.Bool("all", false, "read all")
			f.Int("limit", 0, "at most `none|some`")
			return none
		}, Words: func(_ context.Context, _ *Env, name string) []string {
			return map[string][]string{"SORT": {"pears", "plums", "a b"}}[name]
		}},
		{Name: "lease grant", Args: "TTL", Run: none},
		{Name: "lease list", Run: none},
		{Name: "split", Args: "SORT… | SORT…", Run: none, Words: func(context.Context, *Env, string) []string { return []string{"pears"} }},
		{Name: "every", Args: "TIME COMMAND…", New: func(f *flag.FlagSet) Run { f.Int("n", 0, "`N` times"); return none }},
		{Name: "help", Args: "[COMMAND [NAME]]", Run: none},
		{Name: "set", Args: "[NAME] [VALUE|=COMMAND…]", Run: none},
	}}}
}

// TestTable: | is the cursor. What stands behind it is the hint, and then the candidates.
func TestTable(t *testing.T) {
	t.Parallel()
	common := func(f *flag.FlagSet) { f.String("o", "", "the `table|json` of the answer") }
	for line, want := range map[string][2]string{
		"":                      {"COMMAND…", "every help lease read set split"},
		"re":                    {"", "read"},
		"read ":                 {"SORT [small|large|N] [-all] [-limit none|some]", "a b pears plums"},
		"read p":                {"[small|large|N] [-all] [-limit none|some]", "pears plums"},
		"read pears ":           {"[small|large|N] [-all] [-limit none|some]", "large small"},
		"read -all pears ":      {"[small|large|N] [-limit none|some]", "large small"},
		"read -limit ":          {"none|some", "none some"},
		"read --limit=5 pears ": {"[small|large|N] [-all]", "large small"},
		"read -o ":              {"table|json", "json table"},
		"read -o json pe":       {"[small|large|N] [-all] [-limit none|some]", "pears"},
		"read -":                {"[small|large|N] [-all] [-limit none|some]", "-all -limit -o"},
		"read --a":              {"SORT [small|large|N] [-all] [-limit none|some]", "--all"},
		"read pears 5 ":         {"[-all] [-limit none|some]", ""},
		"lease ":                {"grant|list", "grant list"},
		"lease g":               {"grant|list", "grant"},
		"lease grant ":          {"TTL", ""},
		"split pears | ":        {"SORT… | SORT…", "pears"},
		"every 1s ":             {"COMMAND…", "every help lease read set split"},
		"every ":                {"[-n N] TIME COMMAND…", ""},
		"every -n 5 1s read p":  {"[small|large|N] [-all] [-limit none|some]", "pears plums"},
		"set x = ":              {"COMMAND…", "every help lease read set split"},
		"set x = lease li":      {"grant|list", "list"},
		"help ":                 {"[COMMAND [NAME]]", "every help lease read set split"},
		"help lease l":          {"grant|list", "list"},
		"nonsense a":            {"", ""},
	} {
		words := strings.Split(line, " ")
		last := len(words) - 1
		hinted := words
		if words[last] == "" {
			hinted = words[:last]
		}
		got := [2]string{testTable().Hint(hinted, common),
			strings.Join(testTable().Complete(t.Context(), new(Env), words[:last], words[last], common), " ")}
		if got != want {
			t.Errorf("%q:\n got %q\nwant %q", line, got, want)
		}
	}
}
