// Package truth is a random test of two promises: a majority that can work makes progress, and whatever the shell says
// about a cluster is true. Only tests import it. DESIGN.md says how to run it, and how to read a failure.
package truth

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"
)

// Series plays plans on a shell, and judges them.
type Series struct {
	Shell Shell
	// Transcripts is a directory that gets the transcript of each run, or "" for none.
	Transcripts string

	mu      sync.Mutex
	matches map[string]int // by the text of a pattern; guarded by mu
}

// frozenAfter is the real time after which a run is taken to hang. A goroutine that waits for a sync.Mutex stops the
// virtual clock.
const frozenAfter = 5 * time.Minute

// Play plays one plan, and fails the test if a judge raises an alarm. It is safe for concurrent use.
func (s *Series) Play(t *testing.T, plan Plan) {
	s.play(t, plan, func(w *world) {
		for _, st := range w.heard.all() {
			judge(st, w.past, w.log, s.countMatch)
		}
	})
}

// CountFailedElections plays a plan that loses its leader once, and returns how many terms have ended without a
// leader. It judges progress, but no statements. It is safe for concurrent use.
func (s *Series) CountFailedElections(t *testing.T, plan Plan) (failed int) {
	s.play(t, plan, func(w *world) { failed = int(w.past.last().term()) - int(w.past[0].term()) - 1 })
	return max(failed, 0)
}

// play plays one plan, lets review read the result, and reports all alarms.
func (s *Series) play(t *testing.T, plan Plan, review func(*world)) {
	again := fmt.Sprintf("make truth PLAN='%s'", strings.Join(plan, "; "))
	defer time.AfterFunc(frozenAfter, func() {
		debug.SetTraceback("all")
		panic("this run hangs: " + again)
	}).Stop()
	defer func() {
		if t.Failed() {
			t.Logf("The plan:\n%s\nTo play it again:\n%s", strings.Join(plan, "\n"), again)
		}
	}()
	w := play(t, s.Shell, plan)
	review(w)
	for _, alarm := range w.log.alarms {
		t.Error(alarm)
	}
	if s.Transcripts != "" {
		file := filepath.Join(s.Transcripts, filepath.Base(t.Name())+".txt")
		if err := os.WriteFile(file, []byte(again+"\n"+w.log.String()), 0o644); err != nil {
			t.Error(err)
		}
	} else if t.Failed() || testing.Verbose() {
		t.Logf("The transcript:\n%s", w.log)
	}
}

func (s *Series) countMatch(p pattern) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.matches == nil {
		s.matches = make(map[string]int)
	}
	s.matches[p.text]++
}

// DemandAllPatterns fails the test if a pattern has matched in no run. A new wording of the shell would otherwise turn
// a check off without a sign. Call it after a long series.
func (s *Series) DemandAllPatterns(t *testing.T) {
	for _, p := range allPatterns() {
		switch n := s.matches[p.text]; {
		case n == 0:
			t.Errorf("the shell has never said: %s", p.text)
		case n < 20:
			t.Logf("the shell has said only %d times: %s", n, p.text)
		}
	}
}
