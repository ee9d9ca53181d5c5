//go:build slow

package target

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"slices"
	"strings"
	"testing"

	"kv/cmd/kv/internal/profile"
	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/repl/command"
	"kv/repl/print"
)

// world is all that choose can see. Each host is a cluster of its own, whatever the port.
type world struct {
	sources
	words   []string // of the command line
	chosen  string   // the current context
	servers map[string]answer
	own     []string
}

var contexts = map[string]profile.Context{
	"cflag":   {Addresses: []string{"cflag:1"}, Credentials: absolute("cflag.pem")},
	"cvar":    {Addresses: []string{"cvar:1"}, Credentials: absolute("cvar.pem")},
	"current": {Addresses: []string{"current:1"}, Credentials: absolute("current.pem")},
	"open":    {Addresses: []string{"open:1"}},
	"etcd":    {Addresses: []string{"etcd:1"}, User: "root", TLSFiles: profile.TLSFiles{CA: "ca.crt"}},
	"local":   {Addresses: []string{"localhost:8080"}},
}

func caOf(name string) []*x509.Certificate { return []*x509.Certificate{{Raw: []byte(name)}} }

// add adds sources. Each is a flag with its value after =, a variable, or one of the words of the switch.
func (w *world) add(words ...string) {
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		variables := map[string]*string{
			"KV_ADDR": &w.addr, "KV_CONTEXT": &w.context, "KV_CREDENTIALS": &w.credentials, "KV_SECRET_FILE": &w.secret,
			"current": &w.chosen,
		}
		address, ca, _ := strings.Cut(value, "/")
		switch {
		case variables[name] != nil:
			*variables[name] = value
		case name == "login": // ADDRESS/CA; the first is the latest
			c := &pki.Credentials{Addresses: []string{address}, CAs: caOf(ca)}
			w.logins = append(w.logins, profile.Login{Credentials: c, File: "login-" + address, Name: "ann@" + address})
		case name == "secured": // ADDRESS/CA
			w.servers[address] = answer{chain: caOf(ca)}
		case name == "own":
			w.own = append(w.own, address)
			w.servers[address] = answer{err: tls.RecordHeaderError{}}
		case name == "stranger":
			w.servers[address] = answer{err: tls.RecordHeaderError{}}
		case name == "script":
			w.script = []string{address}
		default:
			w.words = append(w.words, word)
		}
	}
}

// outcome returns the addresses and the identity that the sources lead to, or "refused".
func outcome(t *testing.T, words ...string) string {
	t.Helper()
	w := &world{servers: make(map[string]answer)}
	w.add(words...)
	w.current = func() (string, error) { return w.chosen, nil }
	w.find = func(name string) (profile.Context, error) { return contexts[name], nil }
	w.addressesIn = func(file string) ([]string, error) {
		return map[string][]string{"fflag.pem": {"fflag:1"}, "fvar.pem": {"fvar:1"}}[file], nil
	}
	w.isOwn = func(address string) bool { return overlap(w.own, []string{address}) }
	w.clusterID = func(c Cluster) string {
		host, _, _ := strings.Cut(c.Addresses[0], ":")
		return strings.TrimPrefix(host, "down")
	}
	w.ask = func(addresses []string, _ bool) answers {
		var all []answer
		for _, address := range addresses {
			a := w.servers[address]
			a.address = address
			all = append(all, a)
		}
		return slices.Values(all)
	}
	line := &command.Command{Name: "get", New: func(f *flag.FlagSet) command.Run {
		w.flags.Define(f)
		return nil
	}}
	_, _, err := line.Parse(w.words, nil)
	var c Cluster
	if err == nil {
		c, err = choose(w.sources)
	}
	if errors.As(err, new(*print.UsageError)) {
		return "refused"
	}
	must.NoError(t, err)
	identity := cmp.Or(c.Credentials+c.secret+c.Target.etcd.user, "nobody")
	return strings.Join(c.Addresses, ",") + " " + strings.TrimPrefix(identity, strings.TrimSuffix(absolute("x"), "x"))
}

// TestEachPairOfSources gives each source another cluster and another identity.
func TestEachPairOfSources(t *testing.T) {
	t.Parallel()
	const (
		addr, context, file, secret, user = "-addr=aflag:1", "-context=cflag", "-credentials=fflag.pem",
			"-secret=flag.secret", "-user=root:pw"
		addrVar, contextVar, fileVar, secretVar = "KV_ADDR=avar:1", "KV_CONTEXT=cvar", "KV_CREDENTIALS=fvar.pem",
			"KV_SECRET_FILE=var.secret"
		current, login = "current=current", "login=login:1/ca"
	)
	all := []string{addr, context, file, secret, user, addrVar, contextVar, fileVar, secretVar, current, login}
	want := map[[2]string]string{
		{addr, addr}:       "aflag:1 nobody",
		{addr, context}:    "refused",
		{addr, file}:       "aflag:1 fflag.pem",
		{addr, secret}:     "aflag:1 flag.secret",
		{addr, user}:       "aflag:1 root:pw",
		{addr, addrVar}:    "aflag:1 nobody",
		{addr, contextVar}: "aflag:1 nobody",
		{addr, fileVar}:    "aflag:1 fvar.pem",
		{addr, secretVar}:  "aflag:1 var.secret",
		{addr, current}:    "aflag:1 nobody",
		{addr, login}:      "aflag:1 nobody",

		{context, context}:    "cflag:1 cflag.pem",
		{context, file}:       "cflag:1 fflag.pem",
		{context, secret}:     "cflag:1 flag.secret",
		{context, user}:       "refused",
		{context, addrVar}:    "cflag:1 cflag.pem",
		{context, contextVar}: "cflag:1 cflag.pem",
		{context, fileVar}:    "cflag:1 cflag.pem",
		{context, secretVar}:  "cflag:1 cflag.pem",
		{context, current}:    "cflag:1 cflag.pem",
		{context, login}:      "cflag:1 cflag.pem",

		{file, file}:       "fflag:1 fflag.pem",
		{file, secret}:     "refused",
		{file, user}:       "refused",
		{file, addrVar}:    "avar:1 fflag.pem",
		{file, contextVar}: "cvar:1 fflag.pem",
		{file, fileVar}:    "fflag:1 fflag.pem",
		{file, secretVar}:  "fflag:1 fflag.pem",
		{file, current}:    "fflag:1 fflag.pem",
		{file, login}:      "fflag:1 fflag.pem",

		{secret, secret}:     "localhost:8080 flag.secret",
		{secret, user}:       "refused",
		{secret, addrVar}:    "avar:1 flag.secret",
		{secret, contextVar}: "cvar:1 flag.secret",
		{secret, fileVar}:    "fvar:1 flag.secret",
		{secret, secretVar}:  "localhost:8080 flag.secret",
		{secret, current}:    "current:1 flag.secret",
		{secret, login}:      "login:1 flag.secret",

		{user, user}:       "localhost:8080 root:pw",
		{user, addrVar}:    "avar:1 root:pw",
		{user, contextVar}: "refused",
		{user, fileVar}:    "refused",
		{user, secretVar}:  "localhost:8080 root:pw",
		{user, current}:    "refused",
		{user, login}:      "refused",

		{addrVar, addrVar}:    "avar:1 nobody",
		{addrVar, contextVar}: "refused",
		{addrVar, fileVar}:    "avar:1 fvar.pem",
		{addrVar, secretVar}:  "avar:1 var.secret",
		{addrVar, current}:    "avar:1 nobody",
		{addrVar, login}:      "avar:1 nobody",

		{contextVar, contextVar}: "cvar:1 cvar.pem",
		{contextVar, fileVar}:    "refused",
		{contextVar, secretVar}:  "cvar:1 cvar.pem",
		{contextVar, current}:    "cvar:1 cvar.pem",
		{contextVar, login}:      "cvar:1 cvar.pem",

		{fileVar, fileVar}:   "fvar:1 fvar.pem",
		{fileVar, secretVar}: "fvar:1 fvar.pem",
		{fileVar, current}:   "fvar:1 fvar.pem",
		{fileVar, login}:     "fvar:1 fvar.pem",

		{secretVar, secretVar}: "localhost:8080 var.secret",
		{secretVar, current}:   "current:1 current.pem",
		{secretVar, login}:     "login:1 login-login:1",

		{current, current}: "current:1 current.pem",
		{current, login}:   "current:1 current.pem", // a later login makes no context current
		{login, login}:     "login:1 login-login:1",
	}
	for i, a := range all {
		for _, b := range all[i:] {
			for _, got := range []string{outcome(t, a, b), outcome(t, b, a)} {
				if got != want[[2]string{a, b}] {
					t.Errorf("%s and %s: %s, want %s", a, b, got, want[[2]string{a, b}])
				}
			}
		}
		// An empty flag is refused. Any other empty source is not there.
		for _, b := range all {
			name, _, _ := strings.Cut(b, "=")
			wanted := want[[2]string{a, a}]
			if strings.HasPrefix(name, "-") {
				wanted = "refused"
			}
			if got := outcome(t, name+"=", a); got != wanted && b != login {
				t.Errorf("%s and an empty %s: %s, want %s", a, name, got, wanted)
			}
		}
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	const login = "login=localhost:8080/ca "
	for sources, want := range map[string]string{
		"": "localhost:8080 nobody",

		// Two choices on one level.
		"-addr=a:1 -addr=b:1":                       "refused",
		"-addr=b:1 -addr=a:1 -addr=a:2":             "refused",
		"-addr=a:1 -addr=a:2":                       "a:2 nobody",
		"-addr=down:1 -addr=down:2":                 "refused",
		"-addr=down:1,down:2 -addr=down:2":          "down:2 nobody",
		"-addr=127.0.0.1:1 -addr=:1":                "localhost:1 nobody",
		"-addr=127.0.0.1:1 -addr=127.0.0.2:1":       "refused",
		"-context=cflag -addr=cflag:2":              "cflag:2 cflag.pem",
		"KV_CONTEXT=cvar KV_ADDR=cvar:2":            "cvar:2 cvar.pem",
		"KV_CONTEXT=cvar KV_ADDR=a:1 -addr=b:1":     "b:1 nobody",
		"-context=cflag -context=cvar":              "refused",
		"-credentials=a.pem -credentials=b.pem":     "refused",
		"KV_CONTEXT=cvar KV_CREDENTIALS=cvar.pem":   "cvar:1 cvar.pem",
		"KV_CONTEXT=open KV_CREDENTIALS=fvar.pem":   "open:1 fvar.pem",
		"KV_CONTEXT=etcd KV_CREDENTIALS=fvar.pem":   "refused",
		"-context=etcd -credentials=fflag.pem":      "etcd:1 fflag.pem",
		"-context=etcd KV_CREDENTIALS=fvar.pem":     "etcd:1 root",
		"-addr=,":                                   "refused",
		"KV_ADDR=, login=login:1/ca":                "refused",
		"-credentials=bare.pem login=login:1/ca":    "localhost:8080 bare.pem",
		"-addr=login:1 login=other:1 login=login:1": "login:1 login-login:1",

		// Behind | in a script.
		"script=toy:1":                   "refused",
		"script=toy:1 login=login:1/ca":  "refused",
		"script=toy:1 KV_ADDR=a:1":       "refused",
		"script=toy:1 KV_ADDR=toy:1":     "toy:1 nobody",
		"script=toy:1 -addr=a:1":         "a:1 nobody",
		"script=toy:1 -context=open":     "open:1 nobody",
		"script=127.0.0.1:8080 KV_ADDR=": "localhost:8080 nobody",

		// Another server at the address of a secured cluster.
		login:                                  "localhost:8080 login-localhost:8080",
		login + "secured=localhost:8080/ca":    "localhost:8080 login-localhost:8080",
		login + "secured=localhost:8080/other": "localhost:8080 login-localhost:8080",
		login + "secured=localhost:8080/other KV_SECRET_FILE=s":        "localhost:8080 s",
		login + "stranger=localhost:8080":                              "refused",
		login + "stranger=localhost:8080 -addr=:8080":                  "refused",
		login + "stranger=localhost:8080 KV_ADDR=:8080":                "refused",
		login + "stranger=localhost:8080 current=local":                "refused",
		login + "stranger=localhost:8080 -addr=http://localhost:8080":  "localhost:8080 nobody",
		login + "stranger=localhost:1 -addr=:1":                        "localhost:1 nobody",
		login + "stranger=localhost:8080 -addr=8080,a:1":               "refused",
		login + "stranger=0.0.0.0:8080 -addr=0.0.0.0:8080":             "refused",
		login + "stranger=[::]:8080 -addr=[::]:8080":                   "refused",
		login + "stranger=localhost.:8080 -addr=localhost.:8080":       "refused",
		login + "own=LOCALHOST:8080 -addr=LOCALHOST:8080":              "LOCALHOST:8080 nobody",
		login + "own=0.0.0.0:8080 -addr=0.0.0.0:8080":                  "0.0.0.0:8080 nobody",
		login + "own=localhost:8080":                                   "localhost:8080 nobody",
		login + "own=localhost:1 stranger=localhost:8080 -addr=8080,1": "localhost:1 nobody",
		"KV_SECRET_FILE=s stranger=localhost:8080":                     "refused",
		"KV_SECRET_FILE=s stranger=localhost:1 -addr=http://:1":        "localhost:1 nobody",
		"KV_SECRET_FILE=s own=localhost:8080":                          "localhost:8080 nobody",
		"KV_SECRET_FILE=s stranger=a:1 -addr=http://a:1":               "a:1 s",
		"login=a:1/ca stranger=a:1 -addr=http://a:1":                   "a:1 login-a:1",

		// A restored cluster has the CA of the original one.
		"login=localhost:1/ca login=localhost:2/ca secured=localhost:2/ca -addr=:2": "localhost:2 login-localhost:2",
	} {
		if got := outcome(t, strings.Fields(sources)...); got != want {
			t.Errorf("%s: %s, want %s", sources, got, want)
		}
	}
}
