package profile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"kv/internal/pki"
)

// Choice returns the current context, or "" if there is none or a login came later. chosen is that of Contexts.Chosen.
//
// A file that decides this and cannot be read is an error. If it counted as missing, a command would go to the cluster
// that the user chose before.
func Choice() (context string, chosen bool, err error) {
	if _, err := configDir(); err != nil { // a service has no home directory
		return "", false, nil
	}
	all, err := ReadContexts()
	if err != nil {
		return "", false, err
	}
	var at time.Time
	if all.Current != "" {
		if at, chosen, err = all.Chosen(); err != nil {
			return "", false, err
		}
	}
	login, err := LatestLogin(at)
	if login != "" || err != nil {
		return "", false, err
	}
	return all.Current, chosen, nil
}

// LatestLogin returns the file of the latest login, or "" if there is none after a time. It fails if that file cannot
// be read, whereas Logins leaves such a file out.
func LatestLogin(after time.Time) (file string, err error) {
	dir, err := loginDir()
	if err != nil || isAbsent(dir) {
		return "", nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", fmt.Errorf("read the logins: %w", err)
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".pem" {
			continue
		}
		info, err := e.Info()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("read the logins: %w", err)
		}
		if err == nil && info.ModTime().After(after) {
			file, after = filepath.Join(dir, e.Name()), info.ModTime()
		}
	}
	if file == "" {
		return "", nil
	}
	if _, err := pki.ReadCredentials(file); err != nil {
		return "", fmt.Errorf("read the latest login: %w", err)
	}
	return file, nil
}

// isAbsent reports whether the user has no such entry in kv's configuration directory. A link that leads nowhere is an
// entry. If kv's directory itself is out of reach, as in the home of root after `su`, the user has saved nothing in it.
func isAbsent(path string) bool {
	if _, err := os.Lstat(filepath.Dir(path)); err != nil {
		return true
	}
	if _, err := os.Stat(filepath.Dir(path)); err != nil { // a link to a disk that is not mounted
		return false
	}
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
