// Package session has what the commands of a session do in the same way: they tell observers what happens, note their
// writes, and prepare their questions.
package session
