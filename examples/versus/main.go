// Command versus compares kv with etcd: three members of each run as processes on this
// machine, with their data on the same disk. Both confirm a write once a majority has
// synced it. They get the same load in turn, so that other work on the machine slows both
// down. README.md describes the groups of measurements, which the flag -only selects.
package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

func main() {
	log.SetFlags(log.Ltime)
	runAsChild()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var cfg config
	cfg.define(flag.CommandLine)
	flag.Parse()
	if err := run(ctx, &cfg, os.Stdout); err != nil {
		log.Fatalf("versus: %v", err)
	}
}

// runAsChild does not return if this program has started itself, as the network or as a client.
func runAsChild() {
	if len(os.Args) < 2 {
		return
	}
	switch os.Args[1] {
	case networkCommand:
		os.Exit(runNetwork())
	case callCommand:
		if err := runCall(os.Args[2] == "etcd", strings.Join(os.Args[3:], " ")); err != nil {
			log.Fatal(err)
		}
		os.Exit(0)
	}
}

// run measures the systems and writes the results, after an error those before it.
func run(ctx context.Context, cfg *config, out io.Writer) error {
	p, err := cfg.check()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(cfg.dir, "kv-versus-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := buildPrograms(ctx, cfg, p, dir); err != nil {
		return err
	}
	r := newResults(cfg, p.systems, memoryDisk(dir))
	err = measureGroups(ctx, cfg, p, filepath.Join(dir, "data"), r)
	if ctx.Err() != nil {
		r.Interrupted, err = true, nil
	}
	return errors.Join(err, r.write(out), errors.Join(r.Failures...))
}

// say reports progress on standard error.
func say(format string, args ...any) { log.Printf(format, args...) }
