package profile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func newAccount(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, home)
	}
}

// expect checks the contexts after a change, which has returned err.
func expect(t *testing.T, err error, current string, chosen bool, count int) *Contexts {
	t.Helper()
	c, readErr := ReadContexts()
	if err := errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	if _, got, err := c.Chosen(); err != nil || c.Current != current || got != chosen || len(c.All) != count {
		t.Errorf("%q of %d contexts is current (chosen: %t), want %q of %d (%t)", c.Current, len(c.All), got, current, count, chosen)
	}
	return c
}

func TestCurrentContext(t *testing.T) {
	newAccount(t)
	expect(t, nil, "", false, 0)
	expect(t, AddContext("one", Context{}), "one", true, 1)
	expect(t, AddContext("two", Context{}), "one", true, 2)
	expect(t, UseContext("two"), "two", true, 2)
	for _, err := range []error{UseContext("three"), RemoveContext("three")} {
		if err == nil || !strings.Contains(err.Error(), `no context "three"`) {
			t.Errorf("got %v", err)
		}
	}
	expect(t, nil, "two", true, 2)
	expect(t, RemoveContext("two"), "", false, 1)
	expect(t, UseContext("one"), "one", true, 1)
	expect(t, UseNoContext(), "", true, 1)
}

func TestExistingFile(t *testing.T) {
	newAccount(t)
	file := expect(t, nil, "", false, 0).file
	const text = `{"current":"old","contexts":{"old":{"addresses":["a:1"],"ca":"/ca","server_name":"db","output":"json","prompt":"$ "}}}` + "\n"
	expect(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)), "old", false, 1)
	expect(t, UseContext("old"), "old", true, 1)
	if got, _ := os.ReadFile(file); string(got) != strings.Replace(text, `,"prompt":"$ "`, "", 1) {
		t.Errorf("the file has become %s", got)
	}

	if err := os.WriteFile(file, []byte(text[:40]), 0o600); err != nil {
		t.Fatal(err)
	}
	err := AddContext("new", Context{})
	if got, _ := os.ReadFile(file); err == nil || string(got) != text[:40] {
		t.Errorf("a damaged file has become %s: %v", got, err)
	}
}

func TestChangesAtTheSameTime(t *testing.T) {
	newAccount(t)
	expect(t, AddContext("first", Context{}), "first", true, 1)
	errs := make([]error, 8)
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() { errs[i] = AddContext(fmt.Sprint(i), Context{}) })
	}
	all.Wait()
	expect(t, errors.Join(errs...), "first", true, 1+len(errs))
}
