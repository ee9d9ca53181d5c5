//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/internal/textfile"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// namedPipe is a named pipe that a password manager serves.
type namedPipe struct {
	path     string
	contents atomic.Pointer[[]byte]
	opened   atomic.Int64 // by readers
}

// How often a namedPipe is served.
const servedNever, servedOnce, servedAlways = 0, 1, 1 << 30

// servePipe serves a new pipe. If there are later contents, each of the next readers gets the next of them.
func servePipe(t *testing.T, contents []byte, times int64, later ...[]byte) *namedPipe {
	p := &namedPipe{path: filepath.Join(t.TempDir(), "pipe")}
	p.contents.Store(&contents)
	must(t, syscall.Mkfifo(p.path, 0o600))
	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for ; p.opened.Load() < times && t.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
			w, err := p.openIfRead()
			if err != nil {
				continue
			}
			// With a new pipe for the next reader, a slow reader cannot be served twice.
			syscall.Mkfifo(p.path+".next", 0o600)
			os.Rename(p.path+".next", p.path)
			p.opened.Add(1)
			w.Write(*p.contents.Load())
			w.Close()
			if len(later) > 0 {
				p.contents.Store(&later[0])
				later = later[1:]
			}
		}
	}()
	return p
}

// openIfRead opens the pipe for writing. It fails unless the pipe has a reader.
func (p *namedPipe) openIfRead() (*os.File, error) {
	return os.OpenFile(p.path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
}

// interrupt runs a command, and sends it a signal while it waits for the pipe.
func (p *namedPipe) interrupt(t *testing.T, cmd *exec.Cmd, signal syscall.Signal) {
	t.Helper()
	wait := launch(t, cmd)
	waitFor(t, "a reader", func() (bool, any) {
		w, err := p.openIfRead()
		if err == nil {
			t.Cleanup(func() { w.Close() })
		}
		return err == nil, err
	})
	sendSignal(t, cmd, signal)
	r := wait()
	if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != signal {
		r.expect(t, 1, "interrupted", p.path)
	}
}

// substituted is the name that bash gives to <(…).
const substituted = "/dev/fd/63"

// substitute gives a command an unnamed pipe with the name substituted.
func substitute(t *testing.T, cmd *exec.Cmd, contents []byte) *exec.Cmd {
	r, w, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() { r.Close() })
	go func() {
		w.Write(contents)
		w.Close()
	}()
	cmd.ExtraFiles = append(make([]*os.File, 60), r)
	return cmd
}

// pipeCluster is a secured node, in which the key apple is red.
type pipeCluster struct {
	admin         account
	address, file string
	pem           []byte // the credentials in file
}

func newPipeCluster(t *testing.T) pipeCluster {
	c := pipeCluster{admin: newAccount(t), file: filepath.Join(t.TempDir(), "app.pem")}
	c.address = c.admin.bootstrap(t).address()
	c.admin.kv(t, "user add app -admin -out", c.file).expect(t, 0)
	c.admin.kv(t, "put apple red").expect(t, 0)
	c.pem = readCredentials(t, c.file).Encode()
	return c
}

func TestPipeThatIsAlwaysServed(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c, app := newPipeCluster(t), newAccount(t).withKV(t)
	pipe := func() string { return servePipe(t, c.pem, servedAlways).path }
	app.prints(t, "red", "get apple -credentials", pipe())
	app.with("KV_CREDENTIALS="+pipe()).prints(t, "words\napple", "completion tab get app")
	app.kv(t, "lock l -credentials", pipe(), "-run", "kv get apple").expect(t, 0, "red")
	app.kv(t, "context add lab", c.address, "-credentials", pipe()).expect(t, 0)
	app.prints(t, "red", "get apple")
	app.kv(t, "context list -o json").expect(t, 0, `"app"`)

	// An unnamed pipe ends with the command, so a context with it is refused.
	for _, line := range []string{
		"context add lab ADDR -credentials PIPE",
		"context add lab ADDR -cacert FILE -cert FILE -key PIPE",
		"repl ADDR -credentials PIPE -c context_add_lab",
	} {
		user := newAccount(t)
		added := finish(t, substitute(t, kvCommand(t, user, c.words(line, substituted)...), c.pem))
		if added.code != 2 || !strings.Contains(added.err, "a context saves only the name "+substituted) {
			t.Errorf("%s: %v", line, added)
		}
		user.prints(t, "", "context list")
	}
}

// Virtual time stands still while the pipe is read, so a busy machine cannot make the pipe late.
func TestPipeGivesNewKey(t *testing.T) {
	t.Parallel()
	pipe := servePipe(t, nil, servedAlways)
	testsched.Virtual(t, func(t *testing.T) {
		n1, bob := startWithLogin(t)
		network := client.WithDialOptions(testsched.DialOption(t))
		pipe.contents.Store(new(bob.Encode()))
		c, err := client.Dial([]string{n1.KVAddress()}, client.WithCredentials(pipe.path), network)
		must(t, err)
		defer c.Close()
		serveUser := func(name string) {
			must(t, c.AddUser(t.Context(), name, client.Grants{Admin: true}))
			token, err := c.CreateToken(t.Context(), client.TokenRequest{User: name})
			must(t, err)
			next, err := client.Login(t.Context(), c.Addresses(), token, network)
			must(t, err)
			pipe.contents.Store(new(next.Encode()))
		}
		serveUser("carol")
		must(t, c.RemoveUser(t.Context(), "bob"))
		put(t, c, "apple", "red")

		time.Sleep(2 * time.Second)
		serveUser("dave")
		if name := c.SavedCredentials().Identity().Name; name != "dave" {
			t.Errorf("the client has the credentials of %s, want those of dave", name)
		}
	})
}

func TestPipeOfRemovedUserIsReadOnce(t *testing.T) {
	t.Parallel()
	pipe := servePipe(t, nil, servedAlways)
	testsched.Virtual(t, func(t *testing.T) {
		_, bob := startWithLogin(t)
		pipe.contents.Store(new(bob.Encode()))
		network := client.WithDialOptions(testsched.DialOption(t))
		dial := func() *client.Client {
			c, err := client.Dial(bob.Addresses, client.WithCredentials(pipe.path), network)
			must(t, err)
			return c
		}
		first := dial()
		must(t, first.AddUser(t.Context(), "carol", client.Grants{Admin: true}))
		time.Sleep(100 * time.Millisecond) // for its question for the members
		must(t, first.RemoveUser(t.Context(), "bob"))
		first.Close()
		second := dial()
		defer second.Close()
		_, err := second.Get(t.Context(), "apple")
		if !errors.Is(err, client.ErrUnauthenticated) || pipe.opened.Load() != 2 {
			t.Errorf("two clients have read the pipe %d times: %v", pipe.opened.Load(), err)
		}
	})
}

// A password manager restarts, and creates its pipe again while a read waits for the old pipe.
func TestPipeThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	path := servePipe(t, nil, servedNever).path
	pipe := textfile.PipeAt(path)
	pipe.Reread(t.Context())
	next := servePipe(t, []byte("new"), servedAlways)
	must(t, os.Remove(path))
	must(t, os.Symlink(next.path, path))
	pipe.Reread(t.Context())
	waitFor(t, "a read of the new pipe", func() (bool, any) { return next.opened.Load() > 0, "none" })
}

func TestPipeThatIsRemoved(t *testing.T) {
	t.Parallel()
	path := servePipe(t, nil, servedNever).path
	hold := func(patience time.Duration) error {
		command, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return textfile.HoldPipes(command, path)
	}
	hold(100 * time.Millisecond) // its read goes on
	must(t, os.Remove(path))
	must(t, hold(mostWait))
	if _, err := textfile.ReadFile(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the removed pipe gives the error %v", err)
	}
}

func TestPipeIsReadOnceByEachCommand(t *testing.T) {
	t.Parallel()
	pipe := servePipe(t, []byte("first"), servedAlways)
	testsched.Virtual(t, func(t *testing.T) {
		expect := func(command context.Context, want, next string) {
			t.Helper()
			must(t, textfile.HoldPipes(command, pipe.path))
			if got, err := textfile.ReadFile(pipe.path); string(got) != want {
				t.Errorf("the pipe gave %q, %v; want %q", got, err, want)
			}
			pipe.contents.Store(new([]byte(next)))
		}
		expect(t.Context(), "first", "second")
		expect(t.Context(), "first", "second")
		expect(context.WithoutCancel(t.Context()), "second", "")
		expect(context.Background(), "", "third")
		expect(t.Context(), "third", "")
	})
}

// A shell that returns to a context must not use the key that the pipe gave before.
func TestPipeIsReadAgainForSwitch(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	for name, second := range map[string][][]byte{"empty": {nil}, "late": nil} {
		t.Run(name, func(t *testing.T) {
			app, link := newAccount(t), filepath.Join(t.TempDir(), "link")
			must(t, os.Symlink(c.file, link))
			flags := " ADDR -cacert FILE -cert FILE -key PIPE" // no client reads a -key in the background
			kv(t, app, c.words("context add lab"+flags, link)...).expect(t, 0)
			pipe := servePipe(t, c.pem, int64(1+len(second)), second...)
			must(t, os.Remove(link))
			must(t, os.Symlink(pipe.path, link))
			wait := launch(t, kvCommand(t, app, "repl", "-c", "context use lab; put apple green"))
			if second == nil {
				waitFor(t, "the first read", func() (bool, any) { return pipe.opened.Load() == 1, "none" })
				time.Sleep(time.Second) // the writer is late, and then gives nothing
				waitFor(t, "the second read", func() (bool, any) {
					w, err := pipe.openIfRead()
					return err == nil && w.Close() == nil, err
				})
			}
			wait().expect(t, 1, "the pipe is empty")
			c.admin.prints(t, "red", "get apple")
		})
	}
}

// Two readers at a time would share what the writer gives, and a program of -run reads soon after its parent.
func TestPipeIsLeftAloneAtFirst(t *testing.T) {
	t.Parallel()
	pipe := servePipe(t, nil, servedAlways)
	testsched.Virtual(t, func(t *testing.T) {
		_, bob := startWithLogin(t)
		pipe.contents.Store(new(bob.Encode()))
		network := client.WithDialOptions(testsched.DialOption(t))
		c, err := client.Dial(bob.Addresses, client.WithCredentials(pipe.path), network)
		must(t, err)
		defer c.Close()
		for _, want := range []int64{1, 2} { // the checks for a renewal come after 1 s and 7 s
			time.Sleep(5 * time.Second)
			if got := pipe.opened.Load(); got != want {
				t.Errorf("the pipe was read %d times, want %d", got, want)
			}
		}
	})
}

func TestPipeTakesNoRenewal(t *testing.T) {
	t.Parallel()
	pipe := servePipe(t, nil, servedAlways)
	testsched.Virtual(t, func(t *testing.T) {
		n1, bob := startWithLogin(t)
		pipe.contents.Store(new(bob.Encode()))
		time.Sleep(30 * time.Second)
		var warning strings.Builder
		cluster, err := target.Target{Addr: n1.KVAddress(), Credentials: pipe.path}.Resolve(0, &warning)
		must(t, err)
		c, err := cluster.Dial(client.WithDialOptions(testsched.DialOption(t)))
		must(t, err)
		put(t, c, "apple", "red")
		c.Close()
		if !strings.Contains(warning.String(), "not a regular file") || pipe.opened.Load() != 1 {
			t.Errorf("%d reads and the warning %q, want one read and a warning", pipe.opened.Load(), &warning)
		}
	})
}

func TestPipedCredentials(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	for _, way := range []string{"-credentials", "KV_CREDENTIALS"} {
		command := func(t *testing.T, line, file string) *exec.Cmd {
			if way == "-credentials" {
				return kvCommand(t, newAccount(t), append(strings.Fields(line), way, file)...)
			}
			return kvCommand(t, newAccount(t).with(way+"="+file), strings.Fields(line)...)
		}
		for _, test := range []struct {
			name     string
			contents []byte
			line     string
			code     int
			want     string
		}{
			{"whole", c.pem, "get apple", 0, "red"},
			{"empty", nil, "put apple green -addr " + c.address, 2, "the pipe is empty"},
			{"damaged", c.pem[:len(c.pem)/2], "put apple green -addr " + c.address, 2, "expected a certificate"},
		} {
			for _, kind := range []string{"unnamed", "stdin", "once", "always"} {
				t.Run(way+"/"+test.name+"/"+kind, func(t *testing.T) {
					t.Parallel()
					var cmd *exec.Cmd
					switch kind {
					case "unnamed":
						cmd = substitute(t, command(t, test.line, substituted), test.contents)
					case "stdin":
						cmd = command(t, test.line, "/dev/stdin")
						cmd.Stdin = bytes.NewReader(test.contents)
					case "once":
						cmd = command(t, test.line, servePipe(t, test.contents, servedOnce).path)
					case "always":
						cmd = command(t, test.line, servePipe(t, test.contents, servedAlways).path)
					}
					finish(t, cmd).expect(t, test.code, test.want)
					call(t, "", "get", "apple", "-credentials", c.file).expect(t, 0, "red")
				})
			}
		}
		for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
			t.Run(fmt.Sprint(way, "/never/", signal), func(t *testing.T) {
				t.Parallel()
				pipe := servePipe(t, nil, servedNever)
				pipe.interrupt(t, command(t, "get apple -addr "+c.address, pipe.path), signal)
			})
		}
	}
}

// words returns the words of a line, with the node's address for ADDR, the credentials for FILE, and pipe for PIPE.
// An underscore is a space within a word.
func (c pipeCluster) words(line, pipe string) (words []string) {
	names := strings.NewReplacer("ADDR", c.address, "FILE", c.file, "PIPE", pipe, "_", " ")
	for word := range strings.FieldsSeq(line) {
		words = append(words, names.Replace(word))
	}
	return words
}

func TestPipeServesWholeCommand(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	for _, line := range []string{
		"repl ADDR -credentials PIPE -c lock_l_-run_'sleep_1';whoami;context;get_apple",
		"bench ADDR -credentials PIPE -connections 3 -clients 3 -mix get -rate 20 -warmup 0s -duration 1s",
		"backup copy.kv -addr ADDR -credentials PIPE",
		"get apple -addr ADDR -cacert PIPE -cert PIPE -key PIPE",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			finish(t, substitute(t, kvCommand(t, newAccount(t), c.words(line, substituted)...), c.pem)).expect(t, 0)
			kv(t, newAccount(t), c.words(line, servePipe(t, c.pem, servedOnce).path)...).expect(t, 0)
		})
	}
}

const endOfPaste = "\x04"

// openForPaste runs a command on a terminal on which Ctrl-D ends the input.
func openForPaste(t *testing.T, cmd *exec.Cmd) *ptytest.Terminal {
	sh := exec.Command("sh", append([]string{"-c", `stty eof ^D; echo paste; exec "$@"`, "sh"}, cmd.Args...)...)
	sh.Env = append(cmd.Env, "TERM=xterm")
	x := ptytest.Start(t, sh, 120)
	x.Wait("paste")
	return x
}

func TestPipeOnTerminalLeavesThePromptAlone(t *testing.T) {
	testsched.Slow(t)
	if runtime.GOOS == "darwin" {
		t.Skip("on macOS, opening /dev/stdin duplicates the descriptor, so the prompt shares its blocking mode")
	}
	t.Parallel()
	c := newPipeCluster(t)
	x := openForPaste(t, kvCommand(t, newAccount(t).with("KV_CREDENTIALS=/dev/stdin"), "repl", c.address))
	x.Press(string(c.pem) + endOfPaste)
	x.Wait(">")
	x.Press("get apple; context use " + c.address + "\r") // which waits for the credentials
	x.Wait(`\bred\b`)
	x.Press("\x03")
	x.Wait(`(?s)\bred\b.*>`)
	for i := range 5 {
		x.Press(fmt.Sprintf("put pear green%d; get pear\r", i))
		x.Wait(fmt.Sprint("^green", i))
	}
}

// The shell's own pipe is empty for a while, and then works again.
func TestPipeOfShellRecovers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	pipe := servePipe(t, c.pem, servedAlways, []byte{})
	x := open(t, newAccount(t), c.words("repl ADDR -credentials PIPE", pipe.path)...)
	round := 0
	waitFor(t, "the empty read", func() (bool, any) {
		round++
		x.Press(fmt.Sprintf("whoami; put pear green%d; get pear\r", round))
		x.Wait(fmt.Sprint("^green", round))
		return pipe.opened.Load() > 1, "none"
	})
	pipe.contents.Store(&c.pem)
	x.PressUntil("context add lab\r", "lab is added")
}

func TestPipeGivesFilesInTurn(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	credentials := readCredentials(t, c.file)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: credentials.CAs[0].Raw})
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: credentials.Leaf().Raw})
	key := regexp.MustCompile(`(?s)-----BEGIN PRIVATE KEY.*END PRIVATE KEY-----\n`).Find(c.pem)
	for flags, files := range map[string][][]byte{
		"-cacert FILE -cert PIPE -key PIPE": {cert, key},
		"-cacert PIPE -cert PIPE -key FILE": {ca, cert},
		"-cacert PIPE -cert FILE -key PIPE": {ca, key},
		"-cacert PIPE -cert PIPE -key PIPE": {ca, cert, key},
	} {
		t.Run(flags, func(t *testing.T) {
			pipe := servePipe(t, files[0], int64(len(files)), files[1:]...)
			kv(t, newAccount(t), c.words("get apple -addr ADDR "+flags, pipe.path)...).expect(t, 0, "red")
		})
	}
	t.Run("terminal", func(t *testing.T) {
		line := c.words("get apple -addr ADDR -cacert FILE -cert PIPE -key PIPE", "/dev/stdin")
		x := openForPaste(t, kvCommand(t, newAccount(t), line...))
		x.Press(string(cert) + endOfPaste + string(key) + endOfPaste)
		x.Wait(`\bred\b`)
	})
}

func TestPipeWaitEndsWithSignal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := pipeCluster{address: newMember(t, "n1").address()}
	for _, line := range []string{
		"get a -addr ADDR -secret PIPE", "get a -addr ADDR -cert PIPE -key PIPE", "repl ADDR -credentials PIPE",
		"bench ADDR -credentials PIPE", "migrate ADDR -addr ADDR -credentials PIPE", "init ADDR -secret PIPE",
		"context add lab ADDR -credentials PIPE", "secret -from PIPE",
		"node -peers ADDR -secret PIPE",
	} {
		for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
			t.Run(fmt.Sprint(line, "/", signal), func(t *testing.T) {
				t.Parallel()
				pipe := servePipe(t, nil, servedNever)
				pipe.interrupt(t, kvCommand(t, newAccount(t), c.words(line, pipe.path)...), signal)
			})
		}
	}
}

func TestPipeDoesNotHoldUpTab(t *testing.T) { // not parallel: it sets completionWait
	defer func(old time.Duration) { completionWait = old }(completionWait)
	completionWait = 10 * time.Millisecond
	pipe, address := servePipe(t, nil, servedNever), newMember(t, "n1").address()
	args := []string{"completion", "tab", "--", "get", "-addr", address, "-credentials", pipe.path, "a"}
	code := make(chan int, 1)
	go func() { code <- run(context.Background(), args, streams{nil, t.Output(), t.Output()}) }()
	waitFor(t, "the end of Tab", func() (bool, any) { return len(code) > 0, "it waits" })
	result{code: <-code}.expect(t, 0)
}

func TestPipedKeyIsNoInput(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	command := func(line string) *exec.Cmd {
		cmd := kvCommand(t, newAccount(t).with("KV_ADDR="+c.address), c.words(line, "/dev/stdin")...)
		cmd.Stdin = bytes.NewReader(c.pem)
		return cmd
	}
	const key, refusal = " -cacert FILE -cert FILE -key PIPE", "cannot also"
	for _, line := range []string{
		"put apple -" + key, "put apple" + key, "put apple -file /dev/fd/0" + key, "import -" + key,
		"restore - -y" + key, "source PIPE" + key, "repl" + key, "repl -f PIPE" + key,
		"repl -c put_apple_-file_-" + key, "put apple - -credentials PIPE",
	} {
		t.Run(line, func(t *testing.T) { finish(t, command(line)).expect(t, 1, refusal) })
	}
	secret, err := node.NewSecret("", false)
	must(t, err)
	cmd := command("put apple - -secret PIPE")
	cmd.Stdin = bytes.NewReader(secret)
	finish(t, cmd).expect(t, 1, refusal)
	cmd = command("put apple -file " + substituted + " -credentials " + substituted)
	finish(t, substitute(t, cmd, c.pem)).expect(t, 1, refusal)

	redirected := func(line string) result { // as by < FILE, or by a here-string
		file, err := os.Open(c.file)
		must(t, err)
		defer file.Close()
		cmd := command(line)
		cmd.Stdin = file
		return finish(t, cmd)
	}
	redirected("put apple -"+key).expect(t, 1, refusal)
	// On macOS, opening /dev/stdin duplicates the descriptor with its offset, so a second read finds no credentials.
	if runtime.GOOS != "darwin" {
		redirected("put apple - -credentials /dev/./stdin").expect(t, 1, refusal)
	}
	c.admin.prints(t, "red", "get apple")

	redirected("put copy - -credentials FILE").expect(t, 0)
	finish(t, command("put pear green"+key)).expect(t, 0)
	finish(t, substitute(t, command("put copy - -credentials "+substituted), c.pem)).expect(t, 0)
}

func TestPipeIsEmptyForChild(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := newPipeCluster(t)
	line := c.words("lock l -addr ADDR -credentials PIPE -run env;kv_get_apple", substituted)
	r := finish(t, substitute(t, kvCommand(t, newAccount(t).withKV(t), line...), c.pem))
	if !strings.Contains(r.out, "KV_CREDENTIALS="+substituted) || strings.Contains(r.out, "PRIVATE KEY") {
		t.Error("the environment must have the name of the pipe, and no key")
	}
	result{code: r.code, err: r.err}.expect(t, 2, "the pipe is empty")
}

func TestPipedSecretIsNotAdvised(t *testing.T) {
	t.Parallel()
	secret, err := node.NewSecret("", false)
	must(t, err)
	n1 := newMember(t, "n1")
	cmd := kvCommand(t, n1.environment(), "node", "-peers", fmt.Sprint("127.0.0.1:", n1.raft), "-secret", substituted)
	p := startCommand(t, substitute(t, cmd, secret))
	p.waitWritten(t, "and run: kv init")
	result{out: p.text()}.expect(t, 0, "-secret FILE")
}
