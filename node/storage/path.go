package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"unicode"
)

// makeDir makes a durable directory, and those above it that are missing. It makes none if one of the new names looks
// like a mistake: the node would start without its data, and with -bootstrap create an empty cluster.
func makeDir(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	}
	why := mistakeIn(filepath.Base(path))
	isInvalid := runtime.GOOS == "windows" && err != nil && why != "" // no name there has a quotation mark or a \r
	if !errors.Is(err, fs.ErrNotExist) && !isInvalid {
		return err
	}
	if why != "" {
		return fmt.Errorf("%q does not exist, and its name %s: correct -data-dir or DATA_DIR, or create the directory yourself if the name is right", path, why)
	}
	parent := filepath.Dir(path)
	if parent == path { // on Windows, a drive or a share that does not exist
		return err
	}
	if err := makeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := os.Open(parent)
	if err != nil {
		return err
	}
	return errors.Join(flush(f, syncDir), f.Close())
}

// mistakeIn returns what a shell or an editor should have removed from the name of a directory, "" for nothing.
// Environment files, service units and container manifests pass such text on as it is.
func mistakeIn(name string) string {
	switch {
	case strings.Contains(name, "\r"):
		return "has a carriage return, as from a file with Windows line endings"
	case strings.TrimSpace(name) != name:
		return "begins or ends with white space"
	case strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }):
		return "has an invisible character"
	case strings.Trim(name, "\"'`“”‘’") != name:
		return "has a quotation mark, which only a shell removes"
	case strings.HasPrefix(name, "~"):
		return "begins with ~, which only a shell replaces by the home directory"
	case strings.HasPrefix(name, "$") || strings.Contains(name, "${") || strings.Contains(name, "$("):
		return "has a variable that was not expanded"
	case strings.Contains(name, " #"):
		return "ends with a comment"
	case strings.HasPrefix(name, "-"):
		return "looks like a flag"
	}
	return ""
}

// belongsToVolume reports whether a name is one that file systems, storage servers and their tools put into a new
// volume, such as lost+found, .snapshot, ~snapshot, #recycle and @eaDir.
func belongsToVolume(name string) bool {
	return name == "lost+found" || strings.ContainsAny(name[:1], ".~#@")
}
