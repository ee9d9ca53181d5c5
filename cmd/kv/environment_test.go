package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// testSettings are the variables that are meant for the tests, and not for kv.
var testSettings = []string{"KV_LONG", "KV_ETCD", "KV_BENCH_BINARY"}

// isolate keeps the developer's variables, logins and contexts away from the tests, which could otherwise write to a
// real cluster. home is an empty directory.
func isolate(home string) error {
	if err := pinGoDirectories(); err != nil {
		return err
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		isSetting := slices.Contains(testSettings, name) || strings.HasPrefix(name, "KV_TEST_")
		if (strings.HasPrefix(name, "KV_") && !isSetting) || strings.HasPrefix(name, "ETCDCTL_") {
			os.Unsetenv(name)
		}
		if strings.HasPrefix(name, "LC_") { // bash warns of a locale that is not installed
			os.Unsetenv(name)
		}
	}
	for _, name := range []string{"RAFT_PORT", "DATA_DIR", "NODE_ID", "NO_COLOR", "XDG_STATE_HOME", "VISUAL"} {
		os.Unsetenv(name)
	}
	os.Setenv("HOME", home)
	os.Setenv("USERPROFILE", home)
	os.Setenv("AppData", home)
	// A test that saves a login has to bring its own directory: none can be created below a file.
	config := filepath.Join(home, "no-directory")
	return errors.Join(os.WriteFile(config, nil, 0o600), os.Setenv("XDG_CONFIG_HOME", config))
}

// restoreSignals lets the processes of the tests get SIGHUP and SIGINT, even under `nohup go test &`. A child inherits
// that a signal is ignored, but not that it is caught.
func restoreSignals() {
	for _, s := range []os.Signal{syscall.SIGHUP, os.Interrupt} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}

// pinGoDirectories lets the go command find its settings and caches after the home directory has changed.
func pinGoDirectories() error {
	out, err := exec.Command("go", "env", "-json", "GOENV", "GOCACHE", "GOPATH", "GOMODCACHE").Output()
	if err != nil {
		return nil // a compiled test also runs without Go, apart from the tests that call it
	}
	var settings map[string]string
	if err := json.Unmarshal(out, &settings); err != nil {
		return fmt.Errorf("read the output of go env: %w", err)
	}
	for name, value := range settings {
		os.Setenv(name, value)
	}
	return nil
}
