package target

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"kv/internal/safefile"
)

// This file has what etcdctl needs when a program of the shell runs it.

func isEtcdctl(variable string) bool { return strings.HasPrefix(variable, "ETCDCTL_") }

// OwnEndpoints returns $ETCDCTL_ENDPOINTS if the user has set it, and "" if nobody or an outer kv has. A user who has
// set it means that cluster, so programs get all of etcdctl's variables unchanged.
func OwnEndpoints() string {
	if endpoints := os.Getenv("ETCDCTL_ENDPOINTS"); endpoints != parent().Get("endpoints") {
		return endpoints
	}
	return ""
}

// leaveEtcdctlAlone moves the values of etcdctl's variables into the fields of parentVariable, where only a kv finds
// them, and takes those of this process in their place.
func (a access) leaveEtcdctlAlone(fields url.Values) {
	fields.Set("etcdctl", "own")
	for _, name := range accessVariables {
		if !isEtcdctl(name) {
			continue
		}
		if a[name] != "" {
			fields.Set(name, a[name])
		}
		a[name] = os.Getenv(name)
	}
}

// PlaygroundEnvironment returns the environment of this process for a test on a playground. It has no access to another
// cluster, and etcdctl uses the playground whatever the user has set, so that a test never reaches production.
func PlaygroundEnvironment(endpoints string) []string {
	kept := slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "KV_CONTEXT" || slices.Contains(accessVariables, name) ||
			strings.HasPrefix(name, "ETCDCTL_DISCOVERY_SRV")
	})
	fields := url.Values{"endpoints": {endpoints}}
	return append(kept, "ETCDCTL_ENDPOINTS="+endpoints, parentVariable+"="+fields.Encode())
}

// copies is the directory of the files of certificatesOnly.
var copies struct {
	sync.Mutex
	dir *safefile.Temp // nil until it is needed
}

// certificatesOnly returns a file with the trusted certificates of a PEM file, because etcdctl refuses a CA file that
// has a private key. In credentials they follow the key. It returns the file itself if that has no key, or if no copy
// can be made: the program may well not need it.
func certificatesOnly(file string) string {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return file
	}
	data, _ := safefile.ReadFile(file)
	var before, after bytes.Buffer
	to := &before
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			to = &after
			continue
		}
		to.Write(pem.EncodeToMemory(block))
	}
	if to == &before {
		return file
	}
	if after.Len() == 0 {
		after = before
	}
	if path, err := saveCopy(after.Bytes()); err == nil {
		return path
	}
	return file
}

func saveCopy(certificates []byte) (path string, err error) {
	copies.Lock()
	defer copies.Unlock()
	if copies.dir == nil {
		if copies.dir, err = safefile.TempDir("kv-ca-"); err != nil {
			return "", err
		}
	}
	path = absolute(filepath.Join(copies.dir.Path, fmt.Sprintf("%.8x.pem", sha256.Sum256(certificates))))
	if saved, _ := os.ReadFile(path); bytes.Equal(saved, certificates) { // an earlier program may be reading it
		return path, nil
	}
	return path, os.WriteFile(path, certificates, 0o600)
}

// RemoveCopies removes the temporary files that Variables has made. If this process is killed, the next kv that needs
// such a file removes them.
func RemoveCopies() {
	copies.Lock()
	defer copies.Unlock()
	if copies.dir != nil {
		_ = copies.dir.Remove() // they hold no secret
		copies.dir = nil
	}
}
