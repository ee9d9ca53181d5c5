package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/internal/words"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

// TestNothingIsIgnoredInSilence: kv does the work or refuses, and lines that only look like those stay silent.
// No line needs a cluster behind a name that is taken for a host.
func TestNothingIsIgnoredInSilence(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr, _, _ := strings.Cut(sharedCluster(t), ",")
	dir := t.TempDir()
	for name, text := range map[string]string{"a.kv": "echo a", "b.kv": "echo b", "arg.kv": "echo $1"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600))
	}
	placeholders := strings.NewReplacer("ADDR", addr, "NUMBER", addr[strings.LastIndex(addr, ":")+1:], "_", " ",
		"DIR/", dir+string(filepath.Separator))
	for _, c := range []struct {
		stdin, args string
		code        int
		out, err    string // the whole output, and a part of the errors; "" for none
	}{
		{"", "repl ADDR put a 2", 2, "", "\n  kv -addr ADDR put a 2\n"},
		{"\n# nothing\n", "repl ADDR SET a 1", 2, "", "`kv -addr ADDR put KEY VALUE`"},
		{"", "repl ADDR demo.kv", 2, "", "-f demo.kv"},
		{"", "repl leader", 2, "", "\n  kv leader\n"},
		{"", "demo.kv -k", 2, "", "\n  kv repl -f demo.kv -k\n"},
		{"", "-addr ADDR expect list -count >500", 2, "", "compares nothing; > works only in"},
		{"", "repl ADDR put a 2 -o json", 2, "", `{"error":"\"put\" is not an address`},
		{"echo hi", "repl ADDR put a 2", 2, "", "\n  kv -addr ADDR put a 2\n"},
		{"", "repl ADDR put a 2 -c echo_1", 2, "", "is not an address"},
		{"echo hi", "repl ADDR backup", 2, "", "a host with that name needs its port"},
		{"echo hi", "repl ADDR backup:8080", 0, "hi\n", ""},
		{"echo hi", "repl server", 0, "hi\n", ""},
		{"", "repl ADDR -c echo_1 put_b_2", 2, "", "put -c before it"},
		{"", "repl ADDR -c echo_1 get_b", 2, "", "put -c before it"},
		{"", "repl ADDR -c echo_1 get_user:1000", 2, "", "put -c before it"},
		{"", "bench ADDR get", 2, "", "-mix"},
		{"", "bench ADDR GET", 2, "", "-mix"},
		{"", "bench ADDR put=1,get=9", 2, "", "-mix"},
		{"", "repl db1 db2", 0, "", ""},
		{"", "repl a:8080_b:8080", 0, "", ""},
		{"", "repl backup_db2 -c echo_1", 2, "", "put -c before it"},
		{"", "repl backup,db2 -c echo_1", 0, "1\n", ""},
		{"", "repl ADDR -c echo_1 put_a_db1:8080", 2, "", "put -c before it"},
		{"echo hi", "repl backup ADDR", 2, "", "to run backup, use -addr"},
		{"", "repl ADDR bench", 2, "", "see `kv help bench`"},
		{"", "repl localhost NUMBER", 0, "", ""},
		{"", "repl ADDR -f DIR/arg.kv put", 0, "put\n", ""},
		{"", "repl ADDR -f DIR/arg.kv put_a_1", 0, "put a 1\n", ""},
		{"", "repl leader -c echo_1", 0, "1\n", ""},

		{"", "put ignored/z 1 -addr ADDR --endpoints ADDR", 0, "*", ""},
		{"", "put ignored/z 2 -addr 127.0.0.1:1 -addr ADDR -timeout 1s", 2, "", "two clusters"},
		{"", "-addr 127.0.0.1:1 every -n 1 1s put ignored/z 2 -addr ADDR", 2, "", "two clusters"},
		{"", "put ignored/z 2 -addr ,", 2, "", "no address"},
		{"", "repl _ -c echo_1", 2, "", "an address is empty"},
		{"", "repl ADDR -echo always -c echo_1", 2, "", "needs -f"},
		{"", "token ann -ttl 0 -addr ADDR", 2, "", "above 0"},
		{"", "token ann -ttl 2h -out DIR/ann.pem -addr ADDR", 2, "", "use -valid"},
		{"", "bench _", 2, "", "an address is empty"},
		{"", "bench -playground -context app", 2, "", "its own open nodes"},
		{"", "init _", 2, "", "an address is empty"},
		{"", "login _ -token t", 2, "", "an address is empty"},
		{"", "migrate _", 2, "", "an address is empty"},
		{"", "context add app _", 2, "", "an argument is empty"},
		{"", "context use app -credentials a.pem", 2, "", "are for `context add"},
		{"", "node -join ,", 2, "", "need addresses"},
		{"", "node -join ADDR -token= -data-dir DIR/new", 2, "", "-token is empty"},

		{"", "repl ADDR -f DIR/a.kv --f=DIR/b.kv", 2, "", "-f is given twice"},
		{"", "lock ignored/l -run a -run b -addr ADDR -ttl x", 2, "", "-run is given twice"},
		{"", "-o csv -timeout 1m get ignored/z -addr ADDR -o plain -timeout 50s", 0, "1\n", ""},

		{"", "put ignored/z -h -addr ADDR", 2, "", "nothing was done"},
		{"", "repl ADDR --help", 2, "", "nothing was done"},
		{"", "put -addr ADDR -h", 0, "*", ""},

		{"", "repl -f DIR/arg.kv blue", 2, "", "write -- blue\n"},
		{"", "repl -f DIR/arg.kv x=1", 2, "", "write -- x=1\n"},
		{"", "repl -f DIR/arg.kv -- blue", 0, "blue\n", ""},
		{"", "repl ADDR -f DIR/arg.kv -- a:1", 0, "a:1\n", ""},
		{"", "repl -f DIR/arg.kv -- ADDR blue", 2, "", "write the address of the cluster before --"},

		{"", "members localhost:8081", 2, "", "use -addr"},
		{"", "delete user:1000 user:1001", 2, "", "delete KEY; delete OTHER"},
		{"", "put url see http://db1:8080", 2, "", words.ShellWord("see http://db1:8080")},
		{"", "get a -host db1", 2, "", "use -addr"},
		{"", "-port 8081 get a", 2, "", "use -addr"},
		{"", "get a --address=db1", 2, "", "use -addr"},
		{"", "node -port 1", 2, "", "-kv-port"},
	} {
		args := strings.Fields(c.args)
		for i := range args {
			args[i] = placeholders.Replace(args[i])
		}
		r, want := call(t, c.stdin, args...), placeholders.Replace(c.err)
		if r.code != c.code || (c.out != "*" && r.out != c.out) || !strings.Contains(r.err, want) ||
			(want == "" && r.err != "") {
			t.Errorf("kv %s: %+v; want %d, %q, %q", c.args, r, c.code, c.out, want)
		}
		if strings.HasPrefix(want, "{") && !json.Valid([]byte(r.err)) {
			t.Errorf("kv %s: the errors are not JSON: %s", c.args, r.err)
		}
	}
}

// TestHelpNamesAddr: the help of a single command names -addr, on a terminal and in a pipe.
func TestHelpNamesAddr(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{
		"help": true, "help get": true, "get -h": true, "help node": false, "help -o json": false,
	} {
		for _, format := range []print.Format{print.Table, print.Plain} {
			var out strings.Builder
			session, _ := streams{nil, &out, io.Discard}.newSession("help")
			session.Single, session.Out.Format, session.Out.Terminal = true, format, format == print.Table
			session.Run(t.Context(), line)
			session.Close()
			if strings.Contains(out.String(), "add -addr HOST:PORT") != want {
				t.Errorf("kv %s, as %s:\n%s", line, format, &out)
			}
		}
	}
}

func TestJoinedOperator(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr := sharedCluster(t)
	const refused = "compares nothing"
	for line, want := range map[string]string{
		"expect get joined/n >5":               "For a file, write >./5",
		"expect get joined/n >=5 within 1s":    "write >= 5",
		"set max 5; expect get joined/n >$max": refused,
		`set n 5; expect get joined/n >"$n"`:   refused,
		"expect list -count <1":                "write < 1",
		"expect list -count ==0":               refused,
		"expect list -count !=-1.5":            refused,
		"expect get joined/n < 5":              "",
		"expect list '<1'":                     "",
		"expect list <1 -count == 0":           "",
		"expect list joined/ >keys.txt":        "",
		"expect put joined/heart <3":           "",
		"put <3 1; expect get <3":              "",
		"expect echo <3":                       "",
		"expect snapshot >1":                   "",
	} {
		cmd := kvCommand(t, nil, "repl", addr, "-c", "put joined/n 1", "-c", line)
		r := finish(t, cmd)
		_, err := os.Stat(filepath.Join(cmd.Dir, "5"))
		isRefused := r.code == 2 && want != "" && strings.Contains(r.err, want)
		if err == nil || (!isRefused && (want != "" || r.code != 0)) {
			t.Errorf("%s: %+v, want %q; the file 5 exists: %t", line, r, want, err == nil)
		}
	}
}
