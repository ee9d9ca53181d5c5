package target

import (
	"slices"
	"strings"

	"kv/cmd/kv/internal/profile"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
)

// This file is the part of choose for a command that names no identity. It gets a login, $KV_SECRET_FILE, or none.

// atLatestLogin chooses for the addresses of the latest login. On loopback, any program may have a member's port. So
// the login is used if any address shows its CA, or is silent as a frozen member would be. Otherwise only the first
// address counts: the user may have deleted the secured cluster, and started another one there.
func (s sources) atLatestLogin(c Cluster) (Cluster, error) {
	latest := s.logins[0]
	c.Credentials = latest.File
	if slices.ContainsFunc(c.Addresses, isRemote) {
		return c, nil
	}
	var first answer
	for a := range s.ask(c.Addresses, true) {
		if a.isSilent || slices.ContainsFunc(a.chain, latest.CAs[0].Equal) {
			return c, nil
		}
		if a.address == c.Addresses[0] {
			first = a
		}
	}
	if first.speaks() == noAnswer {
		return c, nil
	}
	c.Addresses, c.Credentials = c.Addresses[:1], ""
	return s.expectSecured(c, &latest, slices.Values([]answer{first}))
}

// atAddresses chooses for addresses that the user has named, or for the default address. With http:// or https://, the
// user has said what to expect on loopback.
func (s sources) atAddresses(c Cluster) (Cluster, error) {
	remote := slices.DeleteFunc(slices.Clone(c.Addresses), func(a string) bool { return !isRemote(a) })
	if login := s.loginAt(remote); login != nil { // never without TLS, or an attacker could pose as an open cluster
		c.Credentials = login.File
		return c, nil
	}
	login, hasScheme := s.loginAt(c.Addresses), strings.Contains(c.Target.Addr, "://")
	hasLocalSecret := s.secret != "" && len(remote) == 0
	if !hasScheme && (login != nil || hasLocalSecret) {
		return s.expectSecured(c, login, s.ask(c.Addresses, true))
	}
	var first answer
	if len(s.logins) > 0 || hasLocalSecret {
		first = firstAnswer(s.ask(c.Addresses, false))
	}
	c.Credentials = s.loginFor(first)
	if c.Credentials == "" && (first.speaks() != plainText || len(remote) > 0) {
		c.secret = s.secret
	}
	return c, nil
}

// expectSecured chooses for addresses on loopback at which a login, which may be nil, or $KV_SECRET_FILE makes the user
// expect a secured cluster. Nothing goes there in plain text, except to a node that the user has started.
func (s sources) expectSecured(c Cluster, login *profile.Login, all answers) (Cluster, error) {
	var open string
	isOtherCA := false
	for a := range all {
		c.Credentials = s.loginFor(a)
		switch {
		case c.Credentials != "":
			return c, nil
		case a.speaks() == plainText && s.isOwn(a.address):
			c.Addresses = slices.DeleteFunc(slices.Clone(c.Addresses), func(a string) bool { return !s.isOwn(a) })
			return c, nil
		case a.speaks() == plainText:
			open = a.address
		case a.speaks() == encrypted && login == nil:
			c.secret = s.secret
			return c, nil
		case a.speaks() == encrypted:
			isOtherCA = true
		}
	}
	switch {
	case open != "":
		return Cluster{}, refuseOpen(open, login)
	case login == nil || (isOtherCA && s.secret != ""):
		c.secret = s.secret
	default:
		c.Credentials = login.File
	}
	return c, nil
}

func refuseOpen(address string, login *profile.Login) error {
	reason := "KV_SECRET_FILE is for a secured cluster"
	if login != nil {
		reason = "your login " + print.Visible(login.Name) + " is for a secured cluster"
	}
	return command.Misuse("%s, but the server at %s has no TLS, and may be another user's. Nothing was sent.\n"+
		"To use that server anyway, write its address as %s, or run:\n  export KV_ADDR=%[3]s",
		reason, address, words.ShellWord("http://"+address))
}

// loginAt returns the latest login that has one of the addresses, nil if none has.
func (s sources) loginAt(addresses []string) *profile.Login {
	for _, l := range s.logins {
		if overlap(l.Addresses, addresses) {
			return &l
		}
	}
	return nil
}

// loginFor returns the file of the latest login whose CA a server has shown, "" if there is none. A restored cluster
// has the CA of the original one, so a login with the server's address comes first.
func (s sources) loginFor(a answer) (file string) {
	for _, l := range s.logins {
		switch {
		case !slices.ContainsFunc(a.chain, l.CAs[0].Equal):
		case overlap(l.Addresses, []string{a.address}):
			return l.File
		case file == "":
			file = l.File
		}
	}
	return file
}
