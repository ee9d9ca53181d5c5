package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
)

// buildPrograms builds in dir the programs that no flag names. kv has the libraries of its own go.mod.
func buildPrograms(ctx context.Context, cfg *config, p *plan, dir string) error {
	err := errors.Join(
		build(ctx, &cfg.kvBinary, "../..", "./cmd/kv", filepath.Join(dir, "kv")),
		build(ctx, &cfg.etcd, ".", "./etcd", filepath.Join(dir, "etcd")),
	)
	if err != nil || len(p.rows) == 0 {
		return err
	}
	return build(ctx, &cfg.etcdctl, ".", "go.etcd.io/etcd/etcdctl/v3", filepath.Join(dir, "etcdctl"))
}

// build builds a package of a module without cgo, like a release, and sets program, unless program is set already.
func build(ctx context.Context, program *string, module, pkg, output string) error {
	if *program != "" {
		return nil
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-C", module, "-o", output, pkg)
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s; this must run in examples/versus: %w: %s", pkg, err, out)
	}
	*program = output
	return nil
}
