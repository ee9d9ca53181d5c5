package profile

import (
	"os"
	"path/filepath"
	"testing"
)

// likeMacOS gives the test a system directory that does not depend on XDG_CONFIG_HOME.
func likeMacOS(t *testing.T) (systemDir string) {
	systemDir = t.TempDir()
	systemConfigDir = func() (string, error) { return systemDir, nil }
	t.Cleanup(func() { systemConfigDir = os.UserConfigDir })
	return systemDir
}

func TestContextsFollowXDGOnEverySystem(t *testing.T) {
	likeMacOS(t)
	xdg := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", xdg)
	c := expect(t, AddContext("test", Context{}), "test", true, 1)
	if want := filepath.Join(xdg, "kv", "contexts.json"); c.file != want {
		t.Errorf("the contexts are in %s, want %s", c.file, want)
	}
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	expect(t, nil, "", false, 0)
}

func TestContextsInTheSystemDirectoryStayInUse(t *testing.T) {
	systemDir := likeMacOS(t)
	t.Setenv("XDG_CONFIG_HOME", "")
	expect(t, AddContext("prod", Context{}), "prod", true, 1)

	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	c := expect(t, AddContext("test", Context{}), "prod", true, 2)
	if want := filepath.Join(systemDir, "kv", "contexts.json"); c.file != want {
		t.Errorf("the contexts are in %s, want %s", c.file, want)
	}
}
