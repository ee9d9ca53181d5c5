package command

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"kv/internal/words"
)

// beginsURL matches the scheme of a URL. A single letter is a drive of Windows.
var beginsURL = words.Regexp(`^[a-zA-Z][a-zA-Z0-9+.-]+://`)

// Path returns the path that a person means by a word. It replaces a leading ~ or ~USER by the home directory, which
// no other shell has done at kv's prompt, in its scripts, or in a word such as -dir=~/backups. It refuses a URL, which
// would otherwise be a folder such as "s3:". To mean such a name itself, write ./ before it.
//
// Command.Parse calls Path for each argument and flag of the types FILE, DIR and DIRECTORY.
func Path(word string) (string, error) {
	if beginsURL.MatchString(word) {
		return "", errors.New("kv reads and writes only local files, not URLs; " +
			"give a path, and copy the file with another program")
	}
	first, _, inFolder := strings.Cut(filepath.ToSlash(word), "/")
	name, hasTilde := strings.CutPrefix(first, "~")
	if !hasTilde {
		return word, nil
	}
	home, err := homeOf(name)
	switch {
	case err == nil:
		return home + word[len(first):], nil
	case name != "" && !inFolder: // a file such as ~draft.csv
		return word, nil
	default:
		return "", fmt.Errorf("cannot find the home directory %s: %w; give the full path", first, err)
	}
}

// homeOf returns the home directory of a user; "" is the user of this process.
func homeOf(name string) (string, error) {
	find := func() (*user.User, error) { return user.Lookup(name) }
	if name == "" {
		if home, err := os.UserHomeDir(); err == nil {
			return home, nil
		}
		find = user.Current // a systemd unit may have no $HOME
	}
	found, err := find()
	if err != nil {
		return "", err
	}
	if found.HomeDir == "" {
		return "", fmt.Errorf("user %s has none", found.Username)
	}
	return found.HomeDir, nil
}

// valueOf returns what a word means as an argument or the value of a flag with a type such as FILE.
func valueOf(kind, word string) (string, error) {
	switch kind {
	case Directory:
		// Earlier releases took the name as it is. If they have stored data there, a node must not start without it.
		if _, err := os.Stat(word); err == nil {
			return word, nil
		}
		return Path(word)
	case File, Dir:
		return Path(word)
	default:
		return word, nil
	}
}

// setValue sets a flag to what a word means for its type.
func setValue(f *flag.FlagSet, known *flag.Flag, word string) error {
	kind, _ := flag.UnquoteUsage(known)
	value, err := valueOf(kind, word)
	if err != nil {
		return err
	}
	return f.Set(known.Name, value)
}

// resolvePaths replaces each argument that is a path by what it means.
func (c *Command) resolvePaths(args []string) error {
	params := c.signature().Counted()
	for i := range min(len(args), len(params)) {
		if params[i].Name == File && args[i] == "" {
			return Misuse("the name of the FILE is empty")
		}
		value, err := valueOf(params[i].Name, args[i])
		if err != nil {
			return Misuse("invalid %s %q: %v", params[i].Name, args[i], err)
		}
		args[i] = value
	}
	return nil
}
