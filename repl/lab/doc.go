// Package lab has the means to study a playground: Motion delivers its messages in slow motion, BallotBox keeps the
// votes of an election, and ParseLogs reads the logs of an exam for `arrange`.
package lab
