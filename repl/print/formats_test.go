package print

import (
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"
)

// aged has the tags of this package.
type aged struct {
	Key    Bytes    `json:"key" csv:"2"`
	Note   string   `json:"note" print:"null"`
	Total  int      `json:"total" head:"-" csv:"1"`
	Took   Duration `json:"took_ms" head:"-" print:"took"`
	*since `head:"-"`
}

// since is what only some answers have.
type since struct {
	Note   string `json:"note" csv:"3"`
	Before *aged  `json:"before"`
}

func printed(t testing.TB, p Printer, answer any) string {
	t.Helper()
	var out bytes.Buffer
	p.Out = &out
	if err := p.Value(answer, 0); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestFormats(t *testing.T) {
	t.Parallel()
	spaced, binary := thing{Key: Bytes("a b"), Note: `say "hi"`, Count: 1}, thing{Key: Bytes("\xff")}
	old := aged{Key: Bytes("a"), Total: 2}
	newer := aged{Key: Bytes("b"), since: &since{Before: &old}}
	for _, c := range []struct {
		format Format
		answer any
		want   string
	}{
		{JSONLines, sequence(nil, spaced, binary),
			`{"key":"a b","note":"say \"hi\"","count":1,"took_ms":0}` + "\n" +
				`{"key":{"base64":"/w=="},"count":0,"took_ms":0}` + "\n"},
		{JSONLines, []thing{}, ""},
		{JSONLines, "hi", `{"text":"hi"}` + "\n"},
		{CSV, []thing{spaced, binary}, "key,key_base64,note,count,took_ms\na b,,\"say \"\"hi\"\"\",1,0\n,/w==,,0,0\n"},
		{CSV, sequence(nil), "key,key_base64,note,count,took_ms\n"},
		{CSV, thing{Key: Bytes("=1+1"), Note: "@x", Count: -5},
			"key,key_base64,note,count,took_ms\n'=1+1,PTErMQ==,'@x,-5,0\n"},
		{CSV, []any{7, 8, "a"}, "value\n7\n8\ntext,text_base64\na,\n"},
		{Unquoted, spaced, "a b\t'say \"hi\"'\t1\t0s\n"},
		{JSON, old, `{"key":"a","note":null,"total":2,"took_ms":null}` + "\n"},
		{JSON, newer, `{"key":"b","note":"","total":0,"took_ms":null,` +
			`"before":{"key":"a","note":null,"total":2,"took_ms":null}}` + "\n"},
		{JSON, struct{ All []*aged }{[]*aged{&old, nil}},
			`{"All":[{"key":"a","note":null,"total":2,"took_ms":null},null]}` + "\n"},
		{CSV, old, "total,key,key_base64,note,took_ms\n2,a,,,\n"},
		{CSV, aged{since: &since{Note: "x"}}, "total,key,key_base64,note,took_ms,before\n0,,,x,,\n"},
		{Plain, old, "a\t-\n"},
		{JSON, "hi", `{"text":"hi"}` + "\n"},
	} {
		if got := printed(t, Printer{Format: c.format}, c.answer); got != c.want {
			t.Errorf("%+v as %s:\n%q, want\n%q", c.answer, c.format, got, c.want)
		}
	}
	for _, format := range []Format{JSONLines, CSV, Unquoted} {
		if got := printed(t, Printer{Format: format, Terminal: true}, thing{Key: Bytes("\x1b[2J")}); strings.Contains(got, "\x1b") {
			t.Errorf("%s sends %q to a terminal", format, got)
		}
	}
}

// TestFieldsAreThoseOfPackageJSON: JSON Lines and CSV name the fields of a struct as JSON does.
func TestFieldsAreThoseOfPackageJSON(t *testing.T) {
	t.Parallel()
	type inner struct {
		Count int `json:"count"`
		Kept  bool
	}
	answer := struct {
		inner
		Shadow string    `json:"count"`
		Never  int       `json:"-"`
		Empty  []int     `json:"empty,omitempty"`
		Zero   []int     `json:"zero,omitzero"`
		When   time.Time `json:"when,omitzero"`
		None   *int      `json:"none"`
	}{inner: inner{1, true}, Shadow: "outer", Empty: []int{}, Zero: []int{}}
	want, err := json.Marshal(answer)
	if got := printed(t, Printer{Format: JSONLines}, answer); err != nil || got != string(want)+"\n" {
		t.Errorf("got %s, want %s (%v)", got, want, err)
	}
}

// FuzzCSV: a program gets the exact bytes back, and a spreadsheet gets no formula.
func FuzzCSV(f *testing.F) {
	for _, seed := range []string{"", "a,\"b\"\n", "a\r\n", "=1+1", " =1", "\t1", "\v+", "\u0085=", "-5", "-5+1", "@x", "'=1", "\xf8\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, key []byte) {
		rows, err := csv.NewReader(strings.NewReader(printed(t, Printer{Format: CSV}, thing{Key: key, Note: string(key)}))).ReadAll()
		if err != nil || len(rows) != 2 {
			t.Fatalf("%q, %v", rows, err)
		}
		got := []byte(rows[1][0])
		if exact := rows[1][1]; exact != "" {
			got, err = base64.StdEncoding.DecodeString(strings.TrimPrefix(exact, "'"))
		}
		if err != nil || !bytes.Equal(got, key) {
			t.Errorf("%q comes back as %q, %v", key, got, err)
		}
		for _, cell := range rows[1] {
			if strings.IndexAny(strings.TrimSpace(cell), "=+-@") == 0 && !negative.MatchString(cell) {
				t.Errorf("%q is a formula", cell)
			}
		}
	})
}

func BenchmarkList(b *testing.B) {
	rows := make([]aged, 1000)
	for i := range rows {
		rows[i] = aged{Key: Bytes("user/0123456789"), Note: "a short note", Total: i}
	}
	for _, format := range []Format{Plain, JSON, CSV} {
		b.Run(string(format), func(b *testing.B) {
			for b.Loop() {
				if err := (&Printer{Out: io.Discard, Format: format}).Value(rows, 0); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
