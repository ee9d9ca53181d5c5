// Package state has the records that a session keeps between two commands, one in each file, such as the lessons that
// are done. They are fields of command.State. They cannot live with the commands that use them, because the packages of
// those commands import package command.
package state
