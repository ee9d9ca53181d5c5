package target

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// A program that the shell starts finds the cluster in the usual variables of kv and etcdctl. For a kv among them,
// parentVariable adds what those cannot say. It is a URL query with these fields:
//
//	addr         the $KV_ADDR that was passed on. There the other variables count, and no login does
//	server-name  the name in the certificates of that cluster
//	access       the digest of accessVariables, if the shell has set them. They are then for no other cluster
//	endpoints    the $ETCDCTL_ENDPOINTS that was passed on. Any other value is the user's own
//	etcdctl      in place of endpoints: the user's own ETCDCTL variables were left alone. Fields with their names have
//	             the values for addr
//	script       in place of these: the addresses of a script that has passed on nothing
//	env          with script: the variables that named a cluster to the script
const parentVariable = "KV_PARENT"

// accessVariables are the variables that secure a connection.
var accessVariables = []string{
	"KV_CREDENTIALS", "KV_SECRET_FILE",
	"ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY", "ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "ETCDCTL_USER", "ETCDCTL_PASSWORD",
}

// access has values of accessVariables.
type access map[string]string

func (a access) digest() string {
	sum := sha256.New()
	for _, name := range accessVariables {
		fmt.Fprintf(sum, "%q", a[name])
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

func accessOfProcess() access {
	a := make(access)
	for _, name := range accessVariables {
		a[name] = os.Getenv(name)
	}
	return a
}

func parent() url.Values {
	values, _ := url.ParseQuery(os.Getenv(parentVariable)) // what cannot be read is absent
	return values
}

// namingVariables returns the variables that can name a cluster, as one text.
func namingVariables() string {
	return strings.Join([]string{os.Getenv("KV_ADDR"), os.Getenv("KV_CONTEXT"), os.Getenv("KV_CREDENTIALS")}, " ")
}

// inherits reports whether the target is the cluster that a shell has passed on to this process.
func (t Target) inherits() bool {
	passed := parent().Get("addr")
	switch {
	case passed == "" || t.Context != "":
		return false
	case t.Addr == "":
		return os.Getenv("KV_ADDR") == passed
	}
	return overlap(Addresses(t.Addr), Addresses(passed))
}

// variable returns one of accessVariables, unless a shell has set them for another cluster.
func (t Target) variable(name string) string {
	passed := parent()
	setByShell := passed.Get("access") == accessOfProcess().digest()
	leftAlone := passed.Has("etcdctl") && isEtcdctl(name)
	switch {
	case setByShell && leftAlone && t.inherits():
		return passed.Get(name)
	case setByShell && !leftAlone && !t.inherits():
		return ""
	}
	return os.Getenv(name)
}

// scriptAddresses returns sources.script.
func scriptAddresses() []string {
	if parent().Get("env") != namingVariables() {
		return nil
	}
	return Addresses(parent().Get("script"))
}

// Variables returns the environment for a program; see script.Connection. members are the addresses that a client of the
// cluster knows by now.
func (c Cluster) Variables(members []string, inherit bool) []string {
	if !inherit {
		values := parent()
		values.Set("script", strings.Join(members, ","))
		values.Set("env", namingVariables())
		return []string{parentVariable + "=" + values.Encode()}
	}
	addr, scheme, a := strings.Join(members, ","), "http://", make(access)
	maps.Copy(a, c.access)
	switch {
	case c.secret != "":
		scheme, a = "https://", access{"KV_SECRET_FILE": absolute(c.secret)}
	case c.Credentials != "":
		file := absolute(c.Credentials)
		scheme, a = "https://", access{"KV_CREDENTIALS": file, "ETCDCTL_CACERT": file, "ETCDCTL_CERT": file, "ETCDCTL_KEY": file}
	case c.secure:
		scheme = "https://"
		addr = scheme + strings.Join(members, ","+scheme)
	}
	values := url.Values{"addr": {addr}, "server-name": {c.Target.tls.ServerName}}
	// etcd's clients do not notice if a member advertises the address of another cluster, so they get those that were given.
	endpoints := scheme + strings.Join(c.Addresses, ","+scheme)
	all := []string{"KV_ADDR=" + addr, "KV_CONTEXT", "ETCD_ENDPOINTS=" + endpoints}
	leftAlone := OwnEndpoints() != ""
	if leftAlone {
		a.leaveEtcdctlAlone(values)
	} else {
		a["ETCDCTL_CACERT"] = certificatesOnly(a["ETCDCTL_CACERT"])
		values.Set("endpoints", endpoints)
		all = append(all, "ETCDCTL_ENDPOINTS="+endpoints)
	}
	if own := accessOfProcess().digest(); leftAlone || a.digest() != own || parent().Get("access") == own {
		values.Set("access", a.digest())
	}
	for _, name := range accessVariables {
		switch {
		case leftAlone && isEtcdctl(name):
		case a[name] != "":
			all = append(all, name+"="+a[name])
		default:
			all = append(all, name)
		}
	}
	return append(all, parentVariable+"="+values.Encode())
}

// absolute returns a path that holds in any directory; "" stays empty.
func absolute(file string) string {
	if path, err := filepath.Abs(file); err == nil && file != "" {
		return path
	}
	return file
}
