package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

const (
	maxColumns = 120
	tabColumns = 4
)

// finding is a line that breaks a rule.
type finding struct {
	path    string
	line    int
	problem string
}

func (f finding) String() string { return fmt.Sprintf("%s:%d: %s", f.path, f.line, f.problem) }

// check returns what is wrong with the changed lines of a file, in the order of the lines.
func check(file changedFile, source []byte) ([]finding, error) {
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, file.path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(tree) {
		return nil, nil
	}
	findings := append(longLines(file, string(source)), mixedOperators(file, tree, positions)...)
	slices.SortStableFunc(findings, func(a, b finding) int { return cmp.Compare(a.line, b.line) })
	return slices.Compact(findings), nil
}

func longLines(file changedFile, source string) (findings []finding) {
	for i, text := range strings.Split(source, "\n") {
		if n := columns(text); n > maxColumns && file.changed(i+1) {
			problem := fmt.Sprintf("the line has %d columns (a tab is %d); the limit is %d", n, tabColumns, maxColumns)
			findings = append(findings, finding{file.path, i + 1, problem})
		}
	}
	return findings
}

// columns returns the width of a line. Each character takes one column, and a tab leads to the next tab stop.
func columns(line string) (n int) {
	for _, r := range line {
		if r == '\t' {
			n += tabColumns - n%tabColumns
		} else {
			n++
		}
	}
	return n
}

// mixedOperators finds each && that is an operand of a || without parentheses. In an expression of several lines, the
// mix is new if the line of either operator has changed.
func mixedOperators(file changedFile, tree *ast.File, positions *token.FileSet) (findings []finding) {
	const problem = "&& is mixed with ||; add parentheses, as in a || (b && c)"
	lineOf := func(e *ast.BinaryExpr) int { return positions.PositionFor(e.OpPos, false).Line }
	for node := range ast.Preorder(tree) {
		or, ok := node.(*ast.BinaryExpr)
		if !ok || or.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{or.X, or.Y} {
			and, ok := operand.(*ast.BinaryExpr) // with parentheses it would be an *ast.ParenExpr
			if ok && and.Op == token.LAND && (file.changed(lineOf(and)) || file.changed(lineOf(or))) {
				findings = append(findings, finding{file.path, lineOf(and), problem})
			}
		}
	}
	return findings
}
