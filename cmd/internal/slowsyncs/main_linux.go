// Slowsyncs runs a command whose syncs take as long as on a Mac. For each sync, it writes a line with the name of the
// syncing program to a file. .ci/machines uses it.
//
//	slowsyncs FILE COMMAND [ARGUMENT...]
package main

import (
	"context"
	"log"
	"os"
	"os/exec"
	"time"

	"kv/cmd/internal/synctrap"
)

const delay = 18 * time.Millisecond

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: slowsyncs FILE COMMAND [ARGUMENT...]")
	}
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal("slowsyncs: ", err)
	}
}

func run(file string, command []string) error {
	record, err := os.Create(file)
	if err != nil {
		return err
	}
	defer record.Close()
	err = synctrap.Set(context.Background(), func(sync synctrap.Sync) {
		name, _ := os.ReadFile(sync.Thread + "/comm") // a whole line. If the thread has ended, Release fails, too
		time.AfterFunc(delay, func() {
			if sync.Release() {
				_, _ = record.Write(name)
			}
		})
	})
	if err != nil {
		return err
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}
