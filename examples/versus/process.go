package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"time"

	"kv/internal/wait"
)

// awaitLimit is the longest that await waits.
const awaitLimit = 5 * time.Minute

// process is a process that this program starts and ends.
type process struct {
	name    string
	command func() *exec.Cmd // returns a new one for each start
	log     string           // file for its output
	port    port             // open while it runs

	mu      sync.Mutex // guards what follows
	cmd     *exec.Cmd
	exited  chan struct{}
	stopped bool // it cannot be started again
}

// start starts the process. It returns an error after end.
func (p *process) start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return fmt.Errorf("%s was stopped", p.name)
	}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own
	cmd := p.command()
	cmd.Stdout, cmd.Stderr = log, log
	endWithParent(cmd)
	if err := p.port.open(); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait() // the log says why it ended
		close(exited)
	}()
	p.cmd, p.exited = cmd, exited
	return nil
}

// kill kills the process as kill -9 does, and waits for its end.
func (p *process) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd != nil {
		p.port.close()
		p.cmd.Process.Kill() // fails only if it has ended
		<-p.exited
		p.cmd = nil
	}
}

// signal sends a signal to the process, which must run.
func (p *process) signal(s os.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd.Process.Signal(s)
}

// end kills the process, which cannot be started again.
func (p *process) end() {
	p.mu.Lock()
	p.stopped = true
	p.mu.Unlock()
	p.kill()
}

// pid returns the process id, 0 if it does not run.
func (p *process) pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// dead returns an error with the end of its log if the process has ended.
func (p *process) dead() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.exited:
	default:
		return nil
	}
	data, _ := os.ReadFile(p.log)
	return fmt.Errorf("%s has ended: %s", p.name, data[max(len(data)-1000, 0):])
}

// await tries until try succeeds, one of the processes has ended, or ctx ends.
func await(ctx context.Context, all []*process, try func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, awaitLimit)
	defer cancel()
	for {
		once, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := try(once)
		cancel()
		if err == nil {
			return nil
		}
		for _, p := range all {
			if err := p.dead(); err != nil {
				return err
			}
		}
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// freePorts returns ports that are free at the moment.
func freePorts(n int) ([]int, error) {
	var ports []int
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // after the last one was found, so that they differ
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}
