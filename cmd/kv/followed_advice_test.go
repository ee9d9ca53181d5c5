//go:build unix

package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl"
)

// mistake is a line that a person types into sh, and what happens when they paste the lines that kv advises.
type mistake struct {
	typed string // $B is the address of the cluster that is meant
	// keys are the changes on that cluster, which begins with the keys k and dir/x: "k=1" for a value, "k=1+" with a
	// lease, and "-k" for a key that is gone. Commas separate them.
	keys  string
	out   string // a part of what the advised lines print
	code  int    // of the last advised line
	lines int    // how many lines are advised; 0 stands for one, and none for none
	more  string // flags that the test adds to the advised line
	// words replace those of typedFor in the advised lines.
	words map[string]string
	// endless: the first advised line runs until it is killed.
	endless bool
	// inProcess: the mistake needs neither sh nor a file, so the test saves a process.
	inProcess bool
}

const none = -1

// odd is a value with all that sh or a transaction could take for syntax. $ODD has it.
const odd = `it's {"x": $5}; \ #`

// hintRows has a row for each hint. Its typed line is that of the hint, with the words of typedFor and -addr $B.
var hintRows = map[string]mistake{
	"set":                   {typed: "SET k 1 EX 100", keys: "k=v+"},
	"setex KEY TIME VALUE":  {keys: "k=v+"},
	"psetex KEY TIME VALUE": {keys: "k=v+"},
	"setnx KEY VALUE":       {code: 1, out: "exists"},
	"getset KEY VALUE":      {typed: "getset k 1 -o json", keys: "k=v", out: "of-B"},
	"getdel KEY":            {typed: "getdel k -o json", keys: "-k", out: "of-B"},
	"mset KEY VALUE":        {keys: "k=v,dir/x=v"},
	"mget KEY OTHER":        {out: "of-B"},
	"get KEY OTHER":         {lines: 2, out: "of-B"},
	"delete KEY OTHER":      {lines: 2, keys: "-k,-dir/x"},
	"rm KEY":                {keys: "-k"},
	"unlink KEY":            {keys: "-k"},
	"cat KEY":               {out: "of-B"},
	"show KEY":              {lines: 3, out: "of-B"},
	"read KEY":              {out: "of-B"},
	"write KEY VALUE":       {keys: "k=v"},
	"create KEY VALUE":      {code: 1, out: "exists"},
	"update KEY VALUE":      {keys: "k=v"},
	"exists KEY":            {out: "of-B"},
	"type KEY":              {out: "of-B"},
	"scan CURSOR":           {out: "of-B"},
	"dbsize":                {out: "2"},
	"count":                 {out: "2"},
	"flushall":              {keys: "-dir/x"},
	"flushdb":               {keys: "-dir/x"},
	"ttl KEY":               {lines: 2, out: "of-B"},
	"pttl KEY":              {lines: 2, out: "of-B"},
	"expire KEY TIME":       {keys: "k=of-B+"},
	"persist KEY":           {},
	"incr KEY":              {code: 1, out: "revision 1 was expected"},
	"decr KEY":              {code: 1, out: "revision 1 was expected"},
	"hset KEY FIELD VALUE":  {keys: "k/x=v"},
	"hget KEY FIELD":        {code: 3, out: "not found"},
	"hgetall KEY":           {},
	"lpush":                 {typed: "lpush dir 1", out: "of-B"},
	"rpush":                 {typed: "rpush dir 1", out: "of-B"},
	"sadd":                  {typed: "sadd dir 1", out: "of-B"},
	"multi":                 {keys: "k=v"},
	"begin":                 {keys: "k=v"},
	"monitor":               {more: " -from-rev $REV", endless: true, out: "of-B"},
	"subscribe PREFIX":      {more: " -from-rev $REV", endless: true, out: "of-B"},
	"publish KEY VALUE":     {lines: 2, keys: "k=v"},
	"save":                  {out: "2"},
	"bgsave":                {out: "2"},
	"snapshot save FILE":    {out: "2"},
	"snapshot restore FILE": {words: map[string]string{"FILE": "old.backup"}, keys: "k=saved,-dir/x"},
	"snapshot status FILE":  {words: map[string]string{"FILE": "old.backup"}},
	"snapshot inspect FILE": {words: map[string]string{"FILE": "old.backup"}},
	"compaction REV":        {words: map[string]string{"REV": "$REV"}},
	"lease timetolive ID":   {lines: 2, code: 3, out: "lease"},
	"lock KEY PROGRAM":      {out: "locked"},
	"diff FROM TO":          {},
	"cmp FROM TO":           {},
	"revert REV":            {lines: 2, words: map[string]string{"REV": "$REV"}, keys: "-k,-dir/x"},
	"rollback":              {lines: 2, words: map[string]string{"REV": "$REV"}, keys: "-k,-dir/x"},
	"blame KEY":             {lines: 2, out: "of-B"},
	"grep TEXT":             {lines: 2, out: "dir/x"},
	"search TEXT":           {lines: 2, out: "dir/x"},

	"info":                     {out: "n1"},
	"role":                     {lines: 3, out: "n1", code: 1},
	"config get NAME":          {out: "heartbeat"},
	"cluster nodes":            {out: "n1"},
	"cluster info":             {out: "voter"},
	"member list":              {out: "n1"},
	"member add":               {code: 1, out: "127.0.0.1:1"},
	"member remove NAME":       {code: 3, out: "n9"},
	"member promote":           {words: map[string]string{"MEMBER": "n1"}, out: "n1"},
	"endpoint health":          {out: "voter"},
	"endpoint status":          {out: "n1"},
	"endpoint hashkv":          {},
	"move-leader NAME":         {code: 1, out: "only voter"},
	"alarm":                    {out: "voter"},
	"alarm list":               {out: "voter"},
	"defrag":                   {lines: 2},
	"operator raft list-peers": {out: "n1"},
	"leave NAME":               {code: 3, out: "n9"},
	"remove node NAME":         {code: 3, out: "n9"},
	"remove member NAME":       {code: 3, out: "n9"},
	"force-leave NAME":         {code: 3, out: "n9"},
	"add node NAME":            {code: 1, out: "in a playground only"},
	"unpause NAME":             {code: 1, out: "in a playground only"},

	"user delete NAME": {code: 1, out: "the cluster is open"},
	"user get NAME":    {code: 1, out: "the cluster is open"},
	"user grant-role":  {code: 1, out: "the cluster is open"},
	"user passwd NAME": {code: 1, out: "the cluster is open"},

	"shell":             {out: "of-B"},
	"cli":               {out: "of-B"},
	"demo":              {typed: "kv -addr $B demo", more: " -free-ports -nodes 1 -c leader", out: "n1"},
	"server":            {endless: true, out: "n1"},
	"serve":             {endless: true, out: "n1"},
	"agent":             {typed: "kv agent -dev", lines: 2, endless: true, out: "n1"},
	"node bootstrap":    {typed: "kv node bootstrap", endless: true, out: "n1"},
	"node join ADDRESS": {typed: "kv node join 127.0.0.1:1", endless: true, out: "127.0.0.1:1"},

	"unwatch": {lines: none}, "unlock": {lines: none}, "commit": {lines: none}, "auth": {lines: none},
}

// promptHints are the hints about the prompt and the lessons, whose lines mean nothing in sh.
var promptHints = []string{
	"node", "init", "recover", "secret", "login", "logout", "migrate", "completion", "version", "repl", "playground",
	"bench", "context", "q", ":q", "next", "back", "again", "hint", "skip", "chaos stop", "cls", "man COMMAND",
	"sleep TIME", "record", "tutorial",
}

// otherRows are the mistakes whose advice is not that of a hint alone.
var otherRows = []mistake{
	// Each way to name the cluster.
	{typed: "kv -addr $B flushall", keys: "-dir/x"},
	{typed: "kv --endpoints=http://$B rm k", keys: "-k"},
	{typed: "kv rm -http-addr $B k", keys: "-k"},
	{typed: "kv member --endpoints $B list", out: "n1"},
	{typed: "kv rm k -context b", keys: "-k"},
	{typed: "kv -addr $B expect rm k", keys: "-k"},
	{typed: "kv show leader -addr $B", lines: 3, out: "n1"},
	{typed: "kv log dir/ -addr $B", lines: 3, out: "dir/x"},
	{typed: "kv export f.json dir/x -addr $B", out: "of-B"},
	{typed: "kv remove k -addr $B", keys: "-k"},
	{typed: "kv -context=b remove dir/", keys: "-dir/x"},
	{typed: "kv delete dir/ -prefix -addr $B"},
	{typed: "kv restore old.backup -addr $B"},
	// Flags and values.
	{typed: "kv -addr $B lock job echo hello", out: "locked"},
	{typed: "kv lock job -run echo -n a -b -addr $B", out: "a -b"},
	{typed: "kv -context b lock job -run echo --context a pods", out: "--context a pods"},
	{typed: "kv -context b lock job -run echo db:5432", out: "db:5432"},
	{typed: "kv -context b put k connect to db:5432", keys: "k=connect to db:5432"},
	{typed: "kv -addr $B put k -- two words", keys: "k=two words"},
	{typed: "kv put k two -addr $B words", keys: "k=two words"},
	{typed: "kv set k v EX 100 -addr $B", keys: "k=v+"},
	{typed: "kv txn put k 1 -addr $B", keys: "k=1"},
	// Words that kv would have to drop.
	{typed: "kv delete k $B", lines: none},
	{typed: "kv delete user:1000 $B", lines: none},
	{typed: "kv playground 1 a.kv", lines: none},
	{typed: "kv $B gte k", lines: none},
	// Programs.
	{typed: "kv $B", out: "of-B"},
	{typed: "kv $B a.kv", keys: "script=ran"},
	{typed: "kv $B put k 1 -ttl 60s", keys: "k=1+"},
	{typed: "kv $B set k two words", keys: "k=v"},
	{typed: "kv $B flushall", keys: "-dir/x"},
	{typed: "kv a.kv -addr $B", keys: "script=ran"},
	{typed: "kv a.kv $B", keys: "script=ran"},
	{typed: "kv repl a.kv $B", keys: "script=ran"},
	{typed: "kv repl a.kv -addr $B", keys: "script=ran"},
	{typed: "kv repl a.kv -context b", keys: "script=ran"},
	{typed: "kv repl $B arg.kv blue </dev/null", keys: "arg=blue"},
	{typed: `kv repl $B put k "$ODD" </dev/null`, keys: "k=" + odd},
	{typed: "kv repl $B put -- k -x </dev/null", keys: "k=-x"},
	{typed: "kv repl $B SET k 1 </dev/null", keys: "k=v"},
	{typed: "kv repl $B set k 1 </dev/null", keys: "k=v"},
	{typed: "kv repl arg.kv blue -context b", keys: "arg=blue"},
	{typed: "kv arg.kv blue -context b", keys: "arg=blue"},
	{typed: "kv repl -f arg.kv 1 -context b", lines: none},
	{typed: "kv playground $B put k 1", keys: "k=1"},
	{typed: "kv playground members.kv -nodes 1 -free-ports", out: "1 of 1"},
	{typed: "kv playground 1 -free-ports", out: "not found", code: 3},
	{typed: "kv playground kill n1 -nodes 1 -free-ports", out: "OK"},
	{typed: "kv playground -nodes 1 -- printf %s -x", out: "-x"},
}

var (
	// typedFor has what a person types in the place of a placeholder, in a slip or in an advised line.
	typedFor = map[string]string{
		"KEY": "k", "VALUE": "v", "FROM": "k", "TO": "dir/x", "OTHER": "dir/x", "TIME": "100", "FIELD": "x",
		"PREFIX": "dir/", "FILE": "new.backup", "REV": "1", "ID": "99999", "TEXT": "of-B", "CURSOR": "0", "NAME": "n9",
		"USER": "ada", "ADDRESS": "127.0.0.1:1", "PROGRAM": "echo locked",
	}
	placeholder = regexp.MustCompile(`\b[A-Z]{2,}\b`)
	// advisedLine matches a line for sh in a message, and otherCommand a command that lacks kv and the cluster.
	advisedLine  = regexp.MustCompile("(?m)^  (kv .*)|`(kv [^`]*)`")
	otherCommand = regexp.MustCompile("`(?:kv (?:help|migrate|login|node -join HOST)|help)[^`]*`|`(remove|set|put)`")
)

func withWords(line string) string {
	return placeholder.ReplaceAllStringFunc(line, func(name string) string { return cmp.Or(typedFor[name], name) })
}

func TestEachHintHasARow(t *testing.T) {
	t.Parallel()
	hints := slices.Collect(maps.Keys(programHints))
	for _, g := range repl.Commands {
		hints = slices.AppendSeq(hints, maps.Keys(g.Hints))
	}
	rows := slices.AppendSeq(slices.Clone(promptHints), maps.Keys(hintRows))
	for _, hint := range slices.Concat(hints, rows) {
		if !slices.Contains(hints, hint) || !slices.Contains(rows, hint) {
			t.Errorf("%q is a hint without a row in hintRows, or a row without a hint", hint)
		}
	}
}

// TestAdviceIsFollowed makes each mistake, and pastes what kv advises into sh. The cluster that was meant must change
// as it was meant to, and the default cluster must not even be asked.
func TestAdviceIsFollowed(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	followAllAdvice(t, false)
}

func TestAdviceIsFollowedOnOldCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	followAllAdvice(t, true)
}

// followAllAdvice follows the advice on each mistake. With compacted, the history has only the last two writes.
func followAllAdvice(t *testing.T, compacted bool) {
	rows := slices.Clone(otherRows)
	for _, hint := range slices.Sorted(maps.Keys(hintRows)) {
		row := hintRows[hint]
		if !strings.HasPrefix(row.typed, "kv ") {
			row.typed = "kv " + cmp.Or(row.typed, withWords(hint)) + " -addr $B"
		}
		row.inProcess = true
		rows = append(rows, row)
	}
	var followed atomic.Int64
	t.Cleanup(func() { t.Logf("%d mistakes, %d advised lines", len(rows), followed.Load()) })
	for part := range slices.Chunk(rows, len(rows)/4+1) {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			w := newTwoClusters(t)
			w.isCompacted = compacted
			for _, row := range part {
				t.Run(row.typed, func(t *testing.T) { followed.Add(w.follow(t, row)) })
			}
		})
	}
}

// twoClusters is a person's folder and environment, with a default cluster A and another cluster B.
type twoClusters struct {
	a, b     *client.Client
	askedA   atomic.Int64
	dir      string
	env      []string
	addressB string
	// isCompacted: the history of B is compacted before each mistake.
	isCompacted bool
}

func newTwoClusters(t *testing.T) *twoClusters {
	w := &twoClusters{dir: t.TempDir()}
	open := func() (*client.Client, string) {
		cluster, err := playground.Open(t.Context(), playground.Config{Nodes: 1, FreePorts: true})
		must(t, err)
		t.Cleanup(func() { cluster.Close() })
		return dialEtcd(t, cluster.Addresses()), cluster.Addresses()[0]
	}
	var addressA string
	w.a, addressA = open()
	w.b, w.addressB = open()
	w.env = append(newAccount(t).withKV(t), "KV_ADDR="+w.counted(t, addressA), "B="+w.addressB, "ODD="+odd)
	scripts := map[string]string{"a.kv": "put script ran", "arg.kv": "put arg $1", "members.kv": "health"}
	for name, text := range scripts {
		must(t, os.WriteFile(filepath.Join(w.dir, name), []byte(text+"\n"), 0o600))
	}
	const prepare = "kv context add b $B && kv repl $B -c 'put k saved; backup old.backup' && kv put k of-A"
	w.sh(t, prepare, "").expect(t, 0)
	return w
}

// counted returns an address that leads to another one, and counts its connections in askedA.
func (w *twoClusters) counted(t *testing.T, address string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	forward := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			w.askedA.Add(1)
			if out, err := net.Dial("tcp", address); err == nil {
				go forward(in, out)
				go forward(out, in)
			}
		}
	}()
	return l.Addr().String()
}

func (w *twoClusters) command(t *testing.T, line string) *exec.Cmd {
	cmd := kvCommand(t, w.env)
	cmd.Path, cmd.Args, cmd.Dir = "/bin/sh", []string{"sh", "-c", line}, w.dir
	return cmd
}

func (w *twoClusters) sh(t *testing.T, line, input string) result {
	cmd := w.command(t, line)
	cmd.Stdin = strings.NewReader(input)
	return finish(t, cmd)
}

// keysOf returns the keys of a cluster with their values, and with a + after the value of a key that has a lease.
func keysOf(t *testing.T, c *client.Client) map[string]string {
	list, err := c.List(t.Context(), "")
	must(t, err)
	keys := make(map[string]string)
	for kv, err := range list.All() {
		must(t, err)
		keys[kv.Key] = string(kv.Value)
		if kv.Lease != 0 {
			keys[kv.Key] += "+"
		}
	}
	return keys
}

// makeMistake returns what kv says about a mistake.
func (w *twoClusters) makeMistake(t *testing.T, m mistake) string {
	if !m.inProcess {
		return w.sh(t, m.typed, "").err
	}
	args := strings.Fields(m.typed)[1:]
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "$B", w.addressB)
	}
	return call(t, "", args...).err
}

// follow makes a mistake, and returns how many advised lines it has run.
func (w *twoClusters) follow(t *testing.T, m mistake) (followed int64) {
	want := map[string]string{"k": "of-B", "dir/x": "of-B"}
	_, err := w.b.Txn(t.Context(), client.Txn{Then: []client.Op{client.OpDeleteRange(client.Prefix(""))}})
	must(t, err)
	reset, err := w.b.Txn(t.Context(), client.Txn{Then: []client.Op{
		client.OpPut("k", []byte("of-B")), client.OpPut("dir/x", []byte("of-B")),
	}})
	must(t, err)
	if w.isCompacted {
		_, err = w.b.Compact(t.Context(), reset.Revision-1) // `compaction $REV` must have something to do
		must(t, err)
	}
	os.Remove(filepath.Join(w.dir, "new.backup"))

	said := w.makeMistake(t, m)
	message := otherCommand.ReplaceAllString(said, "")
	lines := advisedLine.FindAllStringSubmatch(message, -1)
	if len(lines) != max(cmp.Or(m.lines, 1), 0) || strings.Contains(advisedLine.ReplaceAllString(message, ""), "`") {
		t.Fatalf("kv advises %d whole lines:\n%s", len(lines), said)
	}
	asked := w.askedA.Load()
	var all result
	for i, match := range lines {
		line := match[1] + match[2]
		for name, word := range m.words {
			line = strings.ReplaceAll(line, name, word)
		}
		line = withWords(strings.ReplaceAll(line+m.more, "$REV", fmt.Sprint(reset.Revision)))
		if m.endless {
			cmd := w.command(t, "exec "+line)
			cmd.Env = append(cmd.Env, newMember(t, "n1").environment()...)
			startCommand(t, cmd).waitWritten(t, m.out)
			all.out, followed = m.out, 1
			break
		}
		if i > 0 && strings.Contains(line, " watch ") { // it would wait for the next write
			break
		}
		r := w.sh(t, line, "get k\n")
		all = result{r.code, all.out + r.out, all.err + r.err}
		followed++
	}
	all.expect(t, m.code, m.out)
	for change := range strings.SplitSeq(m.keys, ",") {
		if key, value, isPut := strings.Cut(change, "="); isPut {
			want[key] = value
		} else {
			delete(want, strings.TrimPrefix(key, "-"))
		}
	}
	if got := keysOf(t, w.b); !maps.Equal(got, want) {
		t.Errorf("the cluster that was meant has %q, want %q", got, want)
	}
	if got := keysOf(t, w.a); !maps.Equal(got, map[string]string{"k": "of-A"}) || w.askedA.Load() != asked {
		t.Errorf("the default cluster was asked %d times, and has %q", w.askedA.Load()-asked, got)
	}
	if t.Failed() {
		t.Logf("kv said:\n%s", said)
	}
	return followed
}

func TestAdviceKeepsCredentials(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	n1 := newAccount(t).bootstrap(t)
	w := &twoClusters{dir: n1.dir, env: append(newAccount(t).withKV(t), "B="+n1.address())}
	for _, typed := range []string{
		"kv -credentials member.pem setnx k 1 -addr $B", "kv $B get k --credentials=member.pem",
	} {
		said := w.sh(t, typed, "").err
		match := advisedLine.FindStringSubmatch(said)
		if match == nil {
			t.Fatalf("%s: %s", typed, said)
		}
		w.sh(t, withWords(match[1]+match[2]), "").expect(t, 0)
	}

	const addr = "-addr 127.0.0.1:1"
	for flags, want := range map[string]string{
		"-secret s":                               "-secret s",
		"-cacert=a --cert b -key c":               "-cacert=a --cert b -key c",
		"-insecure-skip-tls-verify":               "-insecure-skip-tls-verify",
		"-endpoints=http://root:hidden@db1":       "-endpoints=http://root:PASSWORD@db1",
		"--user root:hidden":                      "--user root:PASSWORD",
		"-user=root --password hidden -cacert ca": "-user=root --password PASSWORD -cacert ca",
	} {
		for _, typed := range []string{
			"FLAGS rm k", "rm k FLAGS", "show leader FLAGS", "put k a b FLAGS", "repl a.kv FLAGS", "lock k FLAGS true",
			"txn put k 1 FLAGS",
		} {
			said := call(t, "", strings.Fields(strings.Replace(typed, "FLAGS", addr+" "+flags, 1))...).err
			if !strings.Contains(said, addr+" "+want) || strings.Contains(said, "hidden") {
				t.Errorf("kv %s with %s: %s", typed, flags, said)
			}
		}
	}
}

// TestAdvisedLineIsNotBroken: the first row of a broken line could run by itself, and do something else.
func TestAdvisedLineIsNotBroken(t *testing.T) {
	t.Parallel()
	flags := "-addr " + strings.Repeat("127.0.0.1:1,", 30) + "127.0.0.1:2"
	for typed, want := range map[string]string{
		"flushall FLAGS":     "kv FLAGS delete PREFIX -prefix -y",
		"set FLAGS k v EX 9": "kv FLAGS put KEY VALUE -ttl 9s",
	} {
		var said strings.Builder
		s := streams{strings.NewReader(""), io.Discard, &said}
		session, _ := s.newSession("help")
		session.Single, session.Err.Size = true, func() (int, int) { return 60, 24 }
		session.Run(t.Context(), strings.Replace(typed, "FLAGS", flags, 1))
		session.Close()
		if !strings.Contains(said.String(), strings.Replace(want, "FLAGS", flags, 1)) {
			t.Errorf("%s:\n%s", typed, &said)
		}
	}
}
