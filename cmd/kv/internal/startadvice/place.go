package startadvice

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/node"
)

// Place is the settings in which the nodes on one machine must differ.
type Place struct {
	KVPort, RaftPort int
	DataDir          string
}

// The nodes on one machine are numbered from 0: that node has the default ports, and a directory whose name ends with
// 1.
const (
	numbers    = 9
	unnumbered = -1
)

// numberedDir matches the name of a directory such as data/node2.
var numberedDir = words.Regexp(`^(.*\D)([1-9])$`)

// trimSeparators removes the slashes or backslashes at the end of a directory's name. Tab adds one in a shell.
func trimSeparators(dir string) string {
	return strings.TrimRightFunc(dir, func(r rune) bool { return r == '/' || r == filepath.Separator })
}

// numbered returns the place of the node with a number. Its directory is named like another one.
func numbered(number int, like string) Place {
	stem := trimSeparators(like)
	if parts := numberedDir.FindStringSubmatch(stem); parts != nil {
		stem = parts[1]
	}
	return Place{node.DefaultKVPort + number, node.DefaultRaftPort + number, fmt.Sprint(stem, number+1)}
}

func portNumber(port, first int) int {
	if port < first || port >= first+numbers {
		return unnumbered
	}
	return port - first
}

func (p Place) dirNumber() int {
	parts := numberedDir.FindStringSubmatch(trimSeparators(p.DataDir))
	if parts == nil {
		return unnumbered
	}
	return int(parts[2][0] - '1')
}

// numbers returns the number that each setting stands for, with that of the directory first.
func (p Place) numbers() []int {
	return []int{p.dirNumber(), portNumber(p.KVPort, node.DefaultKVPort), portNumber(p.RaftPort, node.DefaultRaftPort)}
}

// number returns the number on which at least two settings agree. If there is a slip, it is in the third one.
func (p Place) number() int {
	all := p.numbers()
	slices.Sort(all)
	if all[1] != all[0] && all[1] != all[2] {
		return unnumbered
	}
	return all[1]
}

// isRegular reports whether all settings stand for the same number.
func (p Place) isRegular() bool {
	all := slices.Compact(p.numbers())
	return len(all) == 1 && all[0] != unnumbered
}

// corrected returns the place that was probably meant. It keeps a directory that has no number.
func (p Place) corrected() Place {
	if p.number() == unnumbered {
		return p
	}
	meant := numbered(p.number(), p.DataDir)
	if p.dirNumber() == unnumbered {
		meant.DataDir = p.DataDir
	}
	return meant
}

// defaultName returns the name that the node in a numbered directory has if its first start was right.
func (p Place) defaultName() string { return fmt.Sprint("node-", node.DefaultRaftPort+p.dirNumber()) }
