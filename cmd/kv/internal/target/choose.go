package target

import (
	"cmp"
	"slices"
	"strings"

	"kv/cmd/kv/internal/profile"
	"kv/internal/words"
	"kv/repl/command"
)

// sources are all that can name a cluster or an identity. What takes time to find out, or can fail, is a function, so
// that choose asks for it only if it matters.
type sources struct {
	flags Target
	// The values of $KV_ADDR, $KV_CONTEXT, $KV_CREDENTIALS and $KV_SECRET_FILE.
	addr, context, credentials, secret string
	// script has the addresses of the script in which this process stands behind |, unless the script has set one of
	// the variables for it.
	script []string
	logins []profile.Login // the latest first

	// current returns the current context, or "" if there is none or a login came later.
	current func() (string, error)
	// find returns the context or the login with a name.
	find func(name string) (profile.Context, error)
	// addressesIn returns the addresses in a credentials file, and none if the file is bad.
	addressesIn func(file string) ([]string, error)
	// ask offers a TLS handshake to each address. With wait, it may wait until a server runs at one of them.
	ask func(addresses []string, wait bool) answers
	// isOwn reports whether a node that the user has started listens at an address.
	isOwn func(address string) bool
	// clusterID asks a cluster for its ID, and returns "" if the cluster does not answer.
	clusterID func(Cluster) string
}

// choose returns the cluster and the identity that the sources name, or refuses. It reads nothing but its argument.
// The comment of the package states the rules.
func choose(s sources) (Cluster, error) {
	if err := s.flags.check(); err != nil {
		return Cluster{}, err
	}
	named, err := s.naming()
	if err != nil {
		return Cluster{}, err
	}
	c := Cluster{Target: s.flags, Context: named.context}
	if named.context != "" {
		if c, err = s.withContext(c); err != nil {
			return Cluster{}, err
		}
	}
	for i, addr := range named.addrs {
		isFirstChoice := i == 0 && named.context == ""
		if !isFirstChoice && !s.isOneCluster(c, c.Target.Addr, addr) {
			return Cluster{}, named.refuse(i)
		}
		c.Target.Addr = addr
	}
	return s.complete(c)
}

// naming is what the flags, the variables or the user's saved choice say about the cluster.
type naming struct {
	addrs       []string // each is a list of addresses
	context     string
	byVariables bool
}

// refuse returns the error for addrs[i] and the choice before it.
func (n naming) refuse(i int) error {
	const two = " name two clusters, or one of them does not answer; "
	addr, context := words.ShellWord(n.addrs[i]), words.ShellWord(n.context)
	switch {
	case i > 0:
		return command.Misuse("the addresses %s and %s"+two+"give only one of them, or for members of one cluster, "+
			"write -addr %s", words.ShellWord(n.addrs[i-1]), addr, words.ShellWord(strings.Join(n.addrs, ",")))
	case n.byVariables:
		return command.Misuse("KV_CONTEXT=%s and KV_ADDR=%s"+two+"unset one of them, or choose with -addr or -context",
			context, addr)
	}
	return command.Misuse("-context %s and the address %s"+two+"give only one of them", context, addr)
}

// naming returns the highest level that names a cluster. It is empty if a credentials file or a login does, or nothing.
func (s sources) naming() (naming, error) {
	switch {
	case s.flags.Addr != "" || s.flags.Context != "":
		return naming{addrs: s.flags.addrs(), context: s.flags.Context}, nil
	case s.addr != "" && len(Split(s.addr)) == 0:
		return naming{}, command.Misuse("KV_ADDR=%q has no address; set it to HOST:PORT, or unset it", s.addr)
	case s.addr != "":
		return naming{addrs: []string{s.addr}, context: s.context, byVariables: true}, nil
	case s.context != "" || s.flags.Credentials != "" || s.credentials != "":
		return naming{context: s.context}, nil
	}
	current, err := s.current()
	return naming{context: current}, err
}

// withContext adds the addresses of c.Context, and its identity unless a flag names another one.
func (s sources) withContext(c Cluster) (Cluster, error) {
	saved, err := s.find(c.Context)
	if err != nil {
		return c, err
	}
	learned, err := s.addressesIn(saved.Credentials) // credentials learn of new members
	if err != nil {
		return c, err
	}
	t, addresses := &c.Target, saved.Addresses
	isKnown := func(a string) bool { return overlap([]string{a}, Addresses(saved.Addresses...)) }
	if slices.ContainsFunc(learned, isKnown) {
		addresses = slices.Concat(addresses, slices.DeleteFunc(slices.Clone(learned), isKnown))
	}
	t.Addr, c.Format = strings.Join(addresses, ","), saved.Output
	byVariables := t.Context == "" && !t.hasIdentity() && s.credentials != ""
	switch {
	case t.Credentials != "" || t.secret != "":
		return c, nil
	case byVariables && saved.HasIdentity() && absolute(s.credentials) != saved.Credentials:
		return c, command.Misuse("KV_CONTEXT=%s and KV_CREDENTIALS=%s name two identities; "+
			"unset one of them, or choose with -context or -credentials",
			words.ShellWord(c.Context), words.ShellWord(s.credentials))
	case saved.Credentials != "" || saved.Secret != "":
		if !t.hasIdentity() {
			t.Credentials, t.secret = saved.Credentials, saved.Secret
		}
		return c, s.flags.checkForKV()
	}
	t.etcd.user = cmp.Or(t.etcd.user, saved.User)
	t.tls = withDefaults(t.tls, saved.TLSFiles)
	return c, nil
}

// isOneCluster reports whether two lists of addresses lead to the same cluster, with the identity in c.
func (s sources) isOneCluster(c Cluster, a, b string) bool {
	idAt := func(addr string) string {
		c.Target.Addr = addr
		there, err := s.complete(c)
		if err != nil {
			return ""
		}
		return s.clusterID(there)
	}
	if overlap(Addresses(a), Addresses(b)) {
		return true
	}
	id := idAt(a)
	return id != "" && id == idAt(b)
}

// complete fills in the addresses and the identity. c.Target has what the flags and a context say.
func (s sources) complete(c Cluster) (Cluster, error) {
	t := c.Target
	c.Credentials, c.secret = t.Credentials, t.secret
	if !t.hasIdentity() {
		c.Credentials = s.credentials
	}
	file := cmp.Or(t.Credentials, s.credentials)
	saved, err := s.addressesIn(file)
	if err != nil {
		return Cluster{}, err
	}
	if file == "" && len(s.logins) > 0 {
		saved = s.logins[0].Addresses
	}
	isSaved := t.Addr == "" && len(saved) > 0
	switch {
	case t.Addr != "":
		c.Addresses = Addresses(t.Addr)
	case isSaved:
		c.Addresses, err = Addresses(saved...), t.checkForKV()
	default:
		c.Addresses = []string{defaultAddress}
	}
	if err := cmp.Or(err, s.checkScript(c.Addresses)); err != nil {
		return Cluster{}, err
	}
	switch {
	case t.hasIdentity() || c.Credentials != "":
		return c, nil
	case isSaved:
		return s.atLatestLogin(c)
	}
	return s.atAddresses(c)
}

// checkScript refuses a cluster that is not that of the script around this process, unless a flag names the cluster.
// The script's cluster is no default, because that would redirect a script that copies keys to the user's cluster.
func (s sources) checkScript(chosen []string) error {
	if len(s.script) == 0 || s.flags.named() || overlap(chosen, s.script) {
		return nil
	}
	return command.Misuse("this kv would use the cluster at %s, but its script uses the cluster at %s; "+
		"add -addr %[1]s or -addr %[2]s, or make the command a line of the script, without kv",
		words.ShellWord(chosen[0]), words.ShellWord(s.script[0]))
}
