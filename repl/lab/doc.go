// Package lab has the means to study a playground: slow motion, the ballots of an election, and the logs of an exam.
package lab
