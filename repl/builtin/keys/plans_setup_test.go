//go:build slow

package keys_test

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// This file has what plans_test.go needs: a secured node with a shell, and the commands that run a plan.

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// shop is a secured node on which the user deploy causes accidents in the folder p/, and an admin repairs them.
type shop struct {
	t             *testing.T
	cluster       *testcluster.Cluster
	admin, deploy *client.Client
	shell         *script.Session
	// beforeWrite, if it is set, is called before each transaction of the shell that may change keys.
	beforeWrite atomic.Pointer[func()]
}

func openShop(t *testing.T, tune func(*node.Config)) *shop {
	c := testcluster.StartPeers(t, 1, testcluster.WriteSecret(t.TempDir()), tune)
	orPanic(c.Init().Run(t.Context()))
	s := &shop{t: t, cluster: c, admin: c.Admin()}
	s.deploy = s.user("deploy", client.Grants{Admin: true})
	s.shell = s.shellOf(c.Admin(client.WithDialOptions(grpc.WithChainStreamInterceptor(s.intercept))))
	return s
}

// user adds a user, and returns a client that has logged in.
func (s *shop) user(name string, grants client.Grants) *client.Client {
	return s.cluster.AddUser(name, grants).Dial()
}

func (s *shop) shellOf(c *client.Client) *script.Session {
	env := &command.Env{Client: c, Host: new(command.Host)}
	shell := script.New(env, table, &print.Printer{Format: print.Table}, &print.Printer{Format: print.Table})
	s.t.Cleanup(shell.Close)
	return shell
}

func (s *shop) intercept(
	ctx context.Context, d *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer,
	options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := next(ctx, d, conn, method, options...)
	for _, o := range slices.Backward(options) {
		if forced, ok := o.(grpc.ForceCodecV2CallOption); ok && method == kvv1.KV_Stream_FullMethodName {
			return watchedStream{stream, forced.CodecV2, s}, err
		}
	}
	return stream, err
}

type watchedStream struct {
	grpc.ClientStream
	codec encoding.CodecV2 // the client sends a type of its own
	shop  *shop
}

func (w watchedStream) SendMsg(m any) error {
	req := new(kvv1.StreamRequest)
	orPanic(0, proto.Unmarshal(orPanic(w.codec.Marshal(m)).Materialize(), req))
	for _, call := range req.GetCalls() {
		conditions := call.GetTxn().GetCompare()
		isProbe := len(conditions) == 0 || conditions[0].GetNumber() == math.MaxInt64
		if before := w.shop.beforeWrite.Load(); before != nil && !isProbe {
			(*before)()
		}
	}
	return w.ClientStream.SendMsg(m)
}

// atWrite calls f before the nth transaction of the shell from now on.
func (s *shop) atWrite(n int32, f func()) {
	var writes atomic.Int32
	s.beforeWrite.Store(new(func() {
		if writes.Add(1) == n {
			f()
		}
	}))
}

// keys describes the keys with a prefix, by the rest of their names: each has its value, and its lease if it has one.
// That is "lease ID" for a granted one, and the minutes that are left for a TTL.
func (s *shop) keys(prefix string) map[string]string {
	ctx, all := s.t.Context(), make(map[string]string)
	for kv, err := range orPanic(s.admin.List(ctx, prefix)).All() {
		text := string(orPanic(kv, err).Value)
		if kv.Granted {
			text += fmt.Sprint(" lease ", kv.Lease)
		} else if kv.Lease != 0 {
			left := orPanic(s.admin.TimeToLive(ctx, kv.Lease)).Remaining
			text += fmt.Sprint(" ", left.Round(time.Minute).Minutes(), "m")
		}
		all[strings.TrimPrefix(kv.Key, prefix)] = text
	}
	return all
}

// advised returns the commands in backquotes that an output has.
func advised(output string) (lines []string) {
	for _, match := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(output, -1) {
		lines = append(lines, match[1])
	}
	return lines
}

// planCommand is a command that makes the folder p/ equal to a source.
type planCommand struct {
	name string
	// source is the folder in which a test writes the source.
	source string
	// line is called once the source is written, and before the accident. It returns the command.
	line func(s *shop, revision uint64) string
	// prunes: it deletes the keys that the source lacks. undoes: it follows the rule of `undo`.
	prunes, undoes bool
	// onlyPlain: its source cannot have a lease.
	onlyPlain bool
	// allOrNothing: as one transaction, it changes nothing if another client writes one of its keys.
	allOrNothing bool
}

var planCommands = []planCommand{
	{name: "import", onlyPlain: true, allOrNothing: true, line: func(s *shop, _ uint64) string {
		return "import " + s.saved("export", "f.jsonl", "-expiring skip") + " p/"
	}},
	{name: "import -prune", onlyPlain: true, allOrNothing: true, prunes: true, line: func(s *shop, _ uint64) string {
		return "import " + s.saved("export", "f.jsonl", "-expiring skip") + " p/ -prune -y"
	}},
	{name: "restore", prunes: true, line: func(s *shop, _ uint64) string {
		return "restore " + s.saved("backup", "f.kv", "") + " p/"
	}},
	{name: "revert", prunes: true, line: func(_ *shop, revision uint64) string {
		return fmt.Sprint("revert p/ -prefix ", revision)
	}},
	{name: "revert -by", prunes: true, undoes: true, line: func(_ *shop, revision uint64) string {
		return fmt.Sprint("revert p/ -prefix -by deploy ", revision)
	}},
	{name: "undo", prunes: true, undoes: true, allOrNothing: true, line: func(_ *shop, revision uint64) string {
		return fmt.Sprint("undo ", revision+1)
	}},
	{name: "copy", source: "s/", allOrNothing: true,
		line: func(*shop, uint64) string { return "copy s/ p/ -prefix -force" }},
	{name: "move", source: "s/", allOrNothing: true,
		line: func(*shop, uint64) string { return "move s/ p/ -prefix -force" }},
}

// saved runs a command that saves p/ in a new file, and returns the file's name as a word.
func (s *shop) saved(verb, name, flags string) string {
	file := syntax.Quote(filepath.Join(s.t.TempDir(), name))
	must(s.t, s.shell, verb+" "+file+" p/ "+flags)
	return file
}

// folder returns the folder of the source.
func (c planCommand) folder() string { return cmp.Or(c.source, "p/") }

// fewOps is the limit of a node on which the plans of the tests need several transactions.
const fewOps = 40

// forEachPlan runs a test for each command, on a node that takes the plan as one transaction and on one that does not.
func forEachPlan(t *testing.T, test func(t *testing.T, s *shop, c planCommand, isAtomic bool)) {
	t.Parallel()
	for _, c := range planCommands {
		for _, limit := range []int{0, fewOps} {
			t.Run(fmt.Sprint(c.name, ", limit ", limit), func(t *testing.T) {
				t.Parallel()
				testsched.Virtual(t, func(t *testing.T) {
					test(t, openShop(t, func(cfg *node.Config) { cfg.Limits.MaxTxnOps = limit }), c, limit == 0)
				})
			})
		}
	}
}

// fillers is the number of the keys fill/N that each source has, and that each accident deletes.
const fillers = 3 * fewOps

// accident writes the source, and then changes p/ in one transaction of the user deploy. It returns the line that
// repairs p/, and the revision of the accident.
func (s *shop) accident(c planCommand, source, damage []client.Op) (line string, revision uint64) {
	ctx := s.t.Context()
	for i := range fillers {
		source = append(source, client.OpPut(fmt.Sprintf("%sfill/%03d", c.folder(), i), []byte("old")))
	}
	for len(source) > 0 {
		n := min(len(source), fewOps)
		revision = orPanic(s.admin.Txn(ctx, client.Txn{Then: source[:n]})).Revision
		source = source[n:]
	}
	line = c.line(s, revision)
	damage = append(damage, client.OpDeleteRange(client.Prefix("p/fill/")), client.OpPut("elsewhere", nil))
	if c.name == "undo" { // which would take back the key elsewhere, too
		damage = damage[:len(damage)-1]
	}
	return line, orPanic(s.deploy.Txn(ctx, client.Txn{Then: damage})).Revision
}

// withFillers adds the keys that accident writes to the description of a folder.
func withFillers(keys map[string]string) map[string]string {
	for i := range fillers {
		keys[fmt.Sprintf("fill/%03d", i)] = "old"
	}
	return keys
}
