// Package owner replaces files safely, and keeps a file usable by its owner when another user replaces it, as root does
// with sudo.
package owner
