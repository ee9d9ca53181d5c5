// Package job runs programs of the operating system, also through its shell: sh, or cmd.exe on Windows.
//
// A job is the program of lock, watch or playground. To its user the program behaves as under flock(1), but it
// leaves nothing running, even if kv is killed. DESIGN.md states the model: who has the terminal, who gets which
// signal, when a job has ended, and who collects orphans.
//
// A job has two helper processes, which are this executable under another name. The init function of this package runs
// them, so any program that imports it can start jobs.
package job
