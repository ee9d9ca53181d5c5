package users

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"time"

	"kv/client"
	"kv/internal/pki"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
)

var token = &command.Command{
	Name: "token", Args: "[USER]", Help: "Create a token for a new member, or for a user's login.", Writes: true, Words: names,
	More:         "A token works once. Keep it secret: a member has all data and all rights.",
	Example:      "token alice -ttl 24h",
	MoreExamples: []string{"token billing -out billing.pem -valid 720h"},
	NotOnEtcd:    noUsers,
	Secret:       printsToken,
	New: func(f *flag.FlagSet) command.Run {
		t := tokenFlags(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			// An empty variable in a script must not make a token for a member.
			if t.User = command.First(args); t.User == "" && (len(args) > 0 || t.out != "" || t.Valid != 0) {
				return nil, command.Misuse("USER is missing")
			}
			return t.issue(ctx, env, func() error { return nil })
		}
	},
}

func printsToken(line *command.Parsed) bool { return line.Flags["out"] == "" }

// tokenOptions say which token to create, and whether to exchange it for a credentials file.
type tokenOptions struct {
	client.TokenRequest
	out string
}

func tokenFlags(f *flag.FlagSet) *tokenOptions {
	t := new(tokenOptions)
	command.Value(f, &t.TTL, "ttl", "make the token valid for `TIME` (default 1h)", lifetime)
	command.Value(f, &t.Valid, "valid", "make the certificate valid for `TIME`, without renewal", lifetime)
	f.StringVar(&t.out, "out", "", "write credentials to a new `FILE` instead of printing a token")
	return t
}

// lifetime reads a time span. A request would take 0 for the default.
func lifetime(text string) (time.Duration, error) {
	d, err := command.Duration(text)
	if err == nil && d < time.Millisecond {
		err = errors.New("not a time above 0, such as 24h")
	}
	return d, err
}

// issue creates the token or the file. It calls prepare first, but only once it is clear that the file can be written.
func (t *tokenOptions) issue(ctx context.Context, env *command.Env, prepare func() error) (any, error) {
	if t.out != "" && t.TTL != 0 {
		return nil, command.Misuse("-ttl is for a token, and -out prints none; to limit the file's time, use -valid")
	}
	var answer any
	var written *client.Credentials
	create := func(file io.Writer) error {
		if err := prepare(); err != nil {
			return err
		}
		text, err := env.Client.CreateToken(ctx, t.TokenRequest)
		if err != nil {
			return err
		}
		if file == nil {
			answer = created{text, t.User, publicAddress(ctx, env.Client), print.Duration(cmp.Or(t.TTL, time.Hour))}
			return nil
		}
		written, err = client.Login(ctx, env.Client.Addresses(), text)
		if err != nil {
			return err
		}
		answer = credentialsFile{t.User, t.out, written.Leaf().NotAfter, pki.IsRenewable(written.Leaf())}
		_, err = file.Write(written.Encode())
		return err
	}
	var err error
	if t.out == "" {
		err = create(nil)
	} else {
		err = env.Host.WriteFile(t.out, false, create)
	}
	if err != nil {
		return nil, err
	}
	if written != nil && !session.PrintsJSON(ctx) {
		env.Note("%s", aboutExpiry(written))
	}
	return answer, nil
}

// aboutExpiry says when a new credentials file expires, and who renews it.
func aboutExpiry(c *client.Credentials) string {
	text := "The certificate expires on " + c.Leaf().NotAfter.Local().Format("2 Jan 2006 15:04")
	if !pki.IsRenewable(c.Leaf()) {
		return text + " and is never renewed. Replace the file before then."
	}
	return text + ". kv and its Go client renew it if they can write the file. Other clients, such as etcd's, " +
		"do not: for them, choose a lifetime with -valid."
}

// publicAddress returns an address of the cluster for another machine. The client's own may be on loopback.
func publicAddress(ctx context.Context, c *client.Client) string {
	leader, _ := c.Leader(ctx)
	return cmp.Or(leader.Address, c.Addresses()[0])
}

// credentialsFile is the answer for -out.
type credentialsFile struct {
	User      string    `json:"user"`
	File      string    `json:"file"`
	Expires   time.Time `json:"expires"`
	Renewable bool      `json:"renewable"`
}

// Text implements print.Texter.
func (c credentialsFile) Text() string {
	const text = "OK  %s has the credentials of %s. Use it with -credentials or $KV_CREDENTIALS."
	return print.Visible(fmt.Sprintf(text, c.File, c.User))
}

// Plain implements print.Plainer.
func (c credentialsFile) Plain() string { return c.Text() }

// created is a new token.
type created struct {
	Token   string         `json:"token"`
	User    string         `json:"user,omitempty"`
	Address string         `json:"address"`
	TTL     print.Duration `json:"ttl_ms"`
}

// Draw implements print.Drawer. The command stays on one line, so that it can be copied.
func (c created) Draw(int) string {
	address := words.ShellWord(c.Address)
	if c.User == "" {
		return fmt.Sprintf("OK  One node can join within %s:\n%s", c.TTL, c.passTo("kv node -host HOST -join "+address))
	}
	return fmt.Sprintf("OK  %s can log in once, within %s:\n%s", c.User, c.TTL, c.passTo("kv login "+address))
}

// passTo returns a command line with the token. On Unix, other users can read the arguments of a process, but not its
// variables.
func (c created) passTo(line string) string {
	if runtime.GOOS == "windows" {
		return line + " -token " + c.Token
	}
	return "KV_TOKEN=" + c.Token + " " + line
}

// Plain implements print.Plainer.
func (c created) Plain() string { return c.Token }
