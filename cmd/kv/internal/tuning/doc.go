// Package tuning fits a node to its machine or container: the garbage collector to the memory and to the size of the
// data, and the timers to the kernel.
package tuning
