//go:build slow

package repl

import (
	"context"
	"flag"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/truth"
)

var (
	truthRuns   = flag.Uint64("runs", 0, "how many plans TestTruth plays")
	truthSeed   = flag.Uint64("seed", 1, "the seed of the first plan; the others count up from it")
	truthPlan   = flag.String("plan", "", "play these steps, separated by `; `, instead of random plans")
	transcripts = flag.String("transcripts", "", "a directory for the transcript of each run")
)

// newSeries returns a series on a shell that runs as in Interactive, but without the terminal. A wait for a real
// terminal would stop the virtual clock.
func newSeries(t *testing.T) *truth.Series {
	t.Setenv("TERM", "xterm")
	newSession := func(c *client.Client, p *playground.Cluster) *script.Session {
		return New(Config{Client: c, Playground: p, Out: io.Discard, Err: io.Discard, Format: print.Table})
	}
	openPrompt := func(ctx context.Context, s *script.Session, setPrompt func(string)) truth.Prompt {
		p := newPrompt(s, display{setPrompt, s.Env.Above, s.Out.Width})
		first, _ := p.start(ctx) // the greeting says if no member answers
		run := func(ctx context.Context, line string) int {
			defer p.refresh()
			defer p.news.running()()
			code, _ := s.Run(ctx, line)
			return code
		}
		hello := greeting(first, s.Env.Client.Addresses(), s.Env.Playground != nil, false)
		return truth.Prompt{Greeting: hello, Run: run, Close: p.close}
	}
	return &truth.Series{Shell: truth.Shell{NewSession: newSession, OpenPrompt: openPrompt}, Transcripts: *transcripts}
}

// TestTruth plays random plans; see shelltest/truth/DESIGN.md.
func TestTruth(t *testing.T) {
	if *truthRuns == 0 {
		t.Skip("`make truth` runs it")
	}
	series := newSeries(t)
	if *truthRuns >= 1000 && *truthPlan == "" {
		t.Cleanup(func() { series.DemandAllPatterns(t) })
		playCases(t, series) // some sentences are too rare for random plans
	}
	testsched.CollectLess()
	for i := range *truthRuns {
		plan := truth.Draw(*truthSeed + i)
		if *truthPlan != "" {
			plan = strings.Split(*truthPlan, "; ")
		}
		t.Run(fmt.Sprint(*truthSeed+i), func(t *testing.T) {
			t.Parallel()
			series.Play(t, plan)
		})
	}
}

// TestTruthOfSlowElections guards node/consensus/rivals.go. A single split vote proves nothing, so it judges the whole
// series. With rivals.go, there is about one failed election in twelve runs. Without it, there are more than runs.
func TestTruthOfSlowElections(t *testing.T) {
	if *truthRuns == 0 || *truthPlan != "" {
		t.Skip("`make truth` runs it")
	}
	series, runs := newSeries(t), max(24, *truthRuns/10)
	var failed atomic.Uint64
	t.Cleanup(func() {
		if allowed := runs * 4 / 10; failed.Load() > allowed {
			t.Errorf("%d elections have failed in %d runs, want at most %d", failed.Load(), runs, allowed)
		}
	})
	for i := range runs {
		t.Run(fmt.Sprint("slow-election-", *truthSeed+i), func(t *testing.T) {
			t.Parallel()
			failed.Add(uint64(series.CountFailedElections(t, truth.DrawSlowElection(*truthSeed+i))))
		})
	}
}

// TestTruthCases plays the plans with which a judge has found a fault.
func TestTruthCases(t *testing.T) { playCases(t, newSeries(t)) }

func playCases(t *testing.T, series *truth.Series) {
	for name, plan := range map[string]string{
		"slow voter":           "# remote 3; slow-disk n3 700ms; kill n1; # look",
		"slow start":           "# remote 3; kill n3; slow-disk n3 1500ms; start n3; # glance",
		"just started":         "# remote 3; kill n3; # wait 20s; start n3; # glance",
		"new leader":           "# nodes 3; delay n2 n3 100ms; kill n1; # wait 5s",
		"slow former leader":   "# remote 3; slow-disk n1 1420ms; transfer n2; # wait 5s",
		"lost answers":         "# remote 3; cut n2 n3 -one-way; transfer n3; # look",
		"frozen leader":        "# remote 3; pause n1; # reopen",
		"next morning":         "# remote 3; stop all; start n1; # reopen; # look; # obey",
		"hung leader restarts": "# nodes 4; slow-disk n1 17.744s; # interrupt; restart leader",
		"killed during hold":   "# nodes 3; hold; kill n3; # look",
		"stop during hold":     "# nodes 3; transfer n2; hold; stop n2; # look",
		"cut during hold":      "# nodes 2; hold; cut n1 n2; kill n1; # look",
		"just resumed":         "# remote 3; delay n1 n3 114ms; pause n3; # wait 7s; heal; # glance",
		"hidden leader":        "# remote 3; isolate n3; # hide n1; # look",
		"just killed":          "# remote 3; kill n2 n3; # glance",
		"hidden successor":     "# remote 3; # load; # hide n2; # wait 4358ms; slow-disk n1 2004ms; # glance",
		"relay is cut off":     "# remote 3; # hide n1; # look; isolate n2; # wait 4s",
		"slow during hold":     "# nodes 2; hold; cut n1 n2; slow-disk n1 850ms; restart n1; # glance",
		"held candidate":       "# nodes 3; isolate n1; # wait 10s; pause n3; # wait 3s; hold; # look",
		"removed node starts":  "# nodes 3; kill n1; # wait 3s; remove n1; kill n2; # wait 7s; start all",
		"relay is not heard":   "# remote 3; cut n2 n1 -one-way; # wait 7s; # hide n1 n3; # glance",
		"slow stop":            "# remote 3; # load; slow-disk n1 473ms; restart n1; # wait 1s",
		"storing a term":       "# remote 5; slow-disk n5 470ms; kill n1; # wait 5s",
		"page has an old list": "# remote 3; kill n3; add; # wait 5s; kill all; start n3; # look",
		"hung voter":           "# remote 3; slow-disk n3 15s; # flap leader 1100ms; # put; # mend",
		"hung leader":          "# remote 2; # load; slow-disk n1 15s; # wait 7s; # glance; # mend",
		"slow leader":          "# nodes 3; # load; slow-disk n1 3.411s; # look",
		"deposed leader":       "# remote 3; # load; cut n2 n1 -one-way; cut n3 n1 -one-way; # put; # mend",
		"one of two stops":     "# remote 2; kill leader; # wait 1.865s; start all; # look; stop leader; # glance",
		"far leader":           "# remote 3; delay n1 n2 300ms; delay n1 n3 300ms; # look",
		"transfer during hold": "# nodes 3; kill n1; # put; hold; transfer n3; # glance",
		"hung last follower":   "# remote 2; # load; slow-disk n2 9s; # wait 2s; kill n1; heal; # look; # obey",
		"hung stale reader":    "# remote 2; # load; slow-disk n2 14s; # wait 2s; kill n1; # look",
		"quick restart":        "# nodes 2; restart all; # wait 20s; kill leader; # wait 5s; # glance",
		"relay is elected":     "# remote 5; isolate n3; pause n1; # put; # mend",
		"hung old follower":    "# remote 5; slow-disk n3 9s; # put; pause n1; # put",
		"long held transfer":   "# nodes 3; hold; transfer n3; # look; kill n1; # glance",
		"hung successor":       "# remote 3; slow-disk n3 15s; transfer n3; # stay",
		"hung candidate":       "# remote 3; slow-disk n2 18s; kill n1; # wait 1s; cut n2 n3; # wait 6s; # glance",
		"lone hung candidate":  "# remote 3; slow-disk n2 18s; kill n1; # wait 1s; pause n3; # wait 6s; # glance",
		"unfinished sync":      "# remote 3; slow-disk n2 18s; # wait 15s; kill n1; # wait 3s; # glance",
		"hidden majority":      "# remote 3; # load; # hide n2 n3; slow-disk n1 18s; # wait 7s; # glance",
		"late spare voter":     "# remote 3; slow-disk n3 18s; transfer n2; # wait 3s; # glance",
		"missed removal":       "# remote 2; remove leader; # put; kill n2; # look; # obey",
		"idle slow disk":       "# remote 2; slow-disk n2 1143ms; # look; heal; # glance; slow-disk n2 6s; # wait 10s",
		"only voter in a hold": "# nodes 1; slow-disk n1 447ms; hold; # look",
		"blocked leader":       "# remote 3; # block all > leader; # hide leader; # look; # stay",
		"unheard follower":     "# nodes 3; kill n3; cut n1 n2 -one-way; # wait 5s; start n3; transfer n2; # put",
		"follower is cut off":  "# remote 3; cut n2 n1; # put",
		"blocked follower":     "# remote 3; # load; # block n2 > leader; # stay; # look",
		"no linked majority":   "# remote 3; # block all > leader; # block n2 > n3; # hide leader; # glance; # look",
		"paused successor": "# nodes 3; kill n1; # put; hold; transfer n3; pause n3; start n1; # wait 20s; " +
			"release; # put",
		"why has an old list": "# nodes 3; kill n1; # put; add; # wait 5s; kill all; isolate n1; start n1 n2; " +
			"# wait 5s; status n1; why election",
		"short election": "# nodes 3; hold; transfer n2; # wait 8s; release; hold; transfer n3; isolate n3; " +
			"# wait 8s; release; # put",
		"replayed member": "# remote 2; # load; # wait 20s; remove n1; # wait 5s; slow-disk n2 8s; kill n2; " +
			"start n2; # wait 90s",
		"late majority": "# remote 3; # load; slow-disk n1 18s; slow-disk n2 1500ms; slow-disk n3 1500ms; " +
			"# wait 6s; # glance",
		"steps down during hold": "# nodes 3; # load; slow-disk n1 18s; # wait 2s; heal; # wait 3500ms; hold; " +
			"# wait 25s; stop all; start n3; # glance",
		"steps down unnoticed": "# nodes 3; # load; slow-disk n3 19s; # wait 2s; kill n2; isolate n1; # wait 9s; " +
			"kill n1; # glance",
		"hidden hung leader": "# remote 2; # load; # hide n1; # wait 5500ms; slow-disk n1 14s; # wait 6s; # glance",
		"healed during a sync": "# remote 2; transfer n2; # wait 1s; # load; kill n1; # wait 5s; # hide n2; " +
			"slow-disk n2 18s; start n1; # wait 5s; heal; # wait 14s; # hide; # wait 10s",
		"stopped, then killed": "# nodes 3; hold; restart n1; # wait 10s; kill n1; # wait 10s; # glance",
		"changed sides": "# remote 5; partition n1 n5 n2 | n3 n4; # wait 10s; partition n5 n2 n3 | n1 n4; " +
			"# wait 300ms; # glance",
		"first sight": "# remote 3; # hide n1 n2; # reopen; # look; # hide; # look",
		"candidate for a moment": "# nodes 5; # load; kill leader; # wait 553ms; remove leader; # wait 1.397s; " +
			"stop leader; # glance; start all; # wait 5s",
		"unseen term": "# remote 1; slow-disk n1 1274ms; kill n1; start n1; # interrupt; " +
			"kill n1; # look; # obey",
		"former leader lists": "# remote 3; # load; slow-disk n1 1421ms; slow-disk n3 1421ms; # wait 14s; stop all; " +
			"start n3 n1; # glance; slow-disk n1 406ms; restart n1; # wait 4s",
	} {
		t.Run(name, func(t *testing.T) { series.Play(t, strings.Split(plan, "; ")) })
	}
}
