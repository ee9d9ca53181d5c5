package startadvice

import (
	"errors"
	"fmt"
	"path/filepath"

	"kv/internal/words"
	"kv/node"
	"kv/proto/kverr"
)

// This file is about the working directory. The default data directory is relative, so a command that is repeated in
// another folder finds no data.

// WholePath returns the absolute path of a file, quoted for a shell.
func WholePath(file string) string {
	absolute, err := filepath.Abs(file)
	if err != nil { // there is no working directory
		absolute = file
	}
	return words.ShellWord(absolute)
}

// WrongFolder returns the error for a person whose new node has the name of a member, if no directory nearby explains
// that. It returns any other error as it is.
func (a *Advisor) WrongFolder(err error) error {
	if !errors.Is(err, kverr.ErrNameTaken) {
		return err
	}
	advice := a.nameTaken()
	isOwnMachine := a.joinsOtherMachine() && a.hasOwnHost() // there, the advice is only to choose another name
	if advice != "" && !isOwnMachine {
		return err
	}
	taken := fmt.Errorf("the cluster already has a member with this node's name, but its data is not in %s",
		WholePath(a.own.DataDir))
	return kverr.Advise(taken, "Is this the wrong folder? Restart a member where you first started it.\n"+
		"If this is a further node, give it another name with -node-id.\n"+
		"If the data is lost, see \"Replace a member\" in docs/operate/members.md.")
}

// RunningMember returns the client address of a member that runs from a numbered directory in ./data, or "".
func RunningMember() string {
	a := &Advisor{own: Line{Place: Place{DataDir: filepath.Dir(node.DefaultDataDir)}}}
	d, found := a.neighbor(directory.isRunningMember)
	if !found {
		return ""
	}
	return d.address()
}
