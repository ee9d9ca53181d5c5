package lab

import (
	"fmt"
	"strconv"
	"strings"

	"kv/internal/words"
	"kv/node/playground"
	"kv/repl/command"
)

// This file reads the logs of Raft nodes as courses print them. What it could misread, it refuses.

// numberedName is the pattern for the names that courses give their nodes, such as S1, P1 or "Server 1".
const numberedName = `(?i:[nsp]|(?:server|node|peer) ?)(\d+)`

var (
	// logName matches what stands before the terms of a log, such as "n1=" or "S1: ", or a numbered name alone.
	logName  = words.Regexp(`\b` + numberedName + `\b(?:[\s\pZ]*[=:])?|\pL[\pL\d]*[\s\pZ]*[=:]`)
	nodeName = words.Regexp(`^` + numberedName + `$`)
)

// ParseLogs reads the arguments of `arrange`, and returns the terms of each log in the order of the nodes. People copy
// logs from slides and exams, so it does not matter how the shell has split them into arguments. These are the same:
//
//	n1=1,1,4 n2=1,1
//	"n1=1 1 4" "n2=1 1"
//	S2: [1, 1]  S1: [1, 1, 4]
func ParseLogs(args []string) ([][]uint64, error) {
	text := strings.Join(args, " ")
	names := logName().FindAllStringIndex(text, playground.MaxArrangedNodes+1)
	switch {
	case strings.TrimFunc(text, isSeparator) == "":
		return nil, badLogs("give a log for each node, or -paper")
	case len(names) == 0:
		return nil, badLogs("%s lacks the name of a node and =", quoteShort(text))
	case len(names) > playground.MaxArrangedNodes:
		return nil, badLogs("the limit is %d nodes", playground.MaxArrangedNodes)
	}
	if before := strings.TrimFunc(text[:names[0][0]], isSeparator); before != "" {
		return nil, badLogs("%s lacks the name of a node and =; if it is a heading or a row of indexes, leave it out",
			quoteShort(before))
	}
	byNumber := make(map[int][]uint64)
	for i, name := range names {
		end := len(text)
		if i+1 < len(names) {
			end = names[i+1][0]
		}
		label := text[name[0]:name[1]]
		number, err := parseNode(strings.TrimSpace(strings.TrimRight(label, "=:")))
		if err != nil {
			return nil, err
		}
		if _, isTaken := byNumber[number]; isTaken {
			return nil, badLogs("n%d has two logs", number)
		}
		byNumber[number], err = parseTerms(fmt.Sprint("n", number), text[name[1]:end])
		if err != nil {
			return nil, err
		}
		if len(byNumber[number]) == 0 && !strings.ContainsAny(label, "=:") { // it may be the heading of a column
			return nil, badLogs("no terms follow %s", quoteShort(label))
		}
	}
	var logs [][]uint64
	for number := 1; number <= len(byNumber); number++ {
		log, isGiven := byNumber[number]
		if !isGiven {
			return nil, badLogs("the log of n%d is missing", number)
		}
		logs = append(logs, log)
	}
	return logs, nil
}

// parseNode returns the number of a node.
func parseNode(name string) (int, error) {
	if match := nodeName.FindStringSubmatch(name); match != nil {
		number, err := strconv.Atoi(match[1])
		if err == nil && number >= 1 && number <= playground.MaxArrangedNodes {
			return number, nil
		}
	}
	return 0, badLogs("%s is not a node; the nodes are n1 to n%d", quoteShort(name), playground.MaxArrangedNodes)
}

// badLogs returns the error for a mistake in the logs, with their right form.
func badLogs(format string, args ...any) error {
	return command.Misuse(format+". Write the terms of each log like this: n1=1,1,4 n2=1,1", args...)
}

// quoteShort quotes the beginning of a text.
func quoteShort(text string) string { return strconv.Quote(words.Shorten(text, 24)) }
