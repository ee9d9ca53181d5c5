package trace_test

import (
	"testing"

	"github.com/mattn/go-runewidth"
)

func TestMain(m *testing.M) {
	runewidth.DefaultCondition.EastAsianWidth = false // as in the program kv, whatever the locale
	m.Run()
}
