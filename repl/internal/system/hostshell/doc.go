// Package hostshell builds calls of the operating system's shell: sh, or cmd.exe on Windows.
package hostshell
