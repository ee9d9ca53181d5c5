package profile

import (
	"os"
	"path/filepath"
)

// systemConfigDir is a variable so that tests on Linux can give the answer of macOS.
var systemConfigDir = os.UserConfigDir

// configDir returns kv's configuration directory. XDG_CONFIG_HOME counts on all systems, although os.UserConfigDir
// ignores that variable on macOS and Windows.
func configDir() (string, error) {
	if dir := os.Getenv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "kv"), nil
	}
	dir, err := systemConfigDir()
	return filepath.Join(dir, "kv"), err
}

func loginDir() (string, error) {
	dir, err := configDir()
	return filepath.Join(dir, "credentials"), err
}

// contextsFile returns the path of the contexts. On macOS and Windows, releases before 0.6.0 save them in the system's
// directory even if XDG_CONFIG_HOME is set. A file there stays in use, so that an upgrade never sends a command to
// another cluster.
func contextsFile() (string, error) {
	const name = "contexts.json"
	if dir, err := systemConfigDir(); err == nil {
		if saved := filepath.Join(dir, "kv", name); !isAbsent(saved) {
			return saved, nil
		}
	}
	dir, err := configDir()
	return filepath.Join(dir, name), err
}
