// Package safefile replaces files safely, and keeps a file usable by its owner when another user replaces it, as root
// does with sudo. It also makes temporary files, which the next process removes if their owner was killed.
package safefile
