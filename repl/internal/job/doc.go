// Package job runs a program as a shell runs a job: in a process group of its own, with signals passed on, with the
// terminal when it needs it, and with nothing left running afterwards.
package job
