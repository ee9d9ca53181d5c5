//go:build slow

package repl

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/signal"

	"golang.org/x/term"

	"kv/repl/shelltest/ptytest"
)

// programs are the programs that a shell on a terminal starts in these tests.
var programs = ptytest.Programs{
	"cat":          ptytest.Cat,
	"await-ctrl-c": playAwaitCtrlC,
	"first-line": func([]string) error {
		line, err := bufio.NewReader(os.Stdin).ReadString('\n')
		fmt.Print(line)
		return err
	},
	"reader": playReader,
	"editor": playEditor,
	"pager":  playPager,
	"settings-of-less": func([]string) error {
		_, err := io.Copy(io.Discard, os.Stdin)
		fmt.Println("with", os.Getenv("LESS"), os.Getenv("LESSCHARSET"))
		return err
	},
}

// playReader shows its input, asks for an answer, and leaves the terminal in raw mode.
func playReader([]string) error {
	input, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	if term.IsTerminal(int(os.Stdout.Fd())) {
		fmt.Printf("on a terminal: %s", input)
	}
	fmt.Println("answer", ptytest.ReadTyped())
	keyboard, err := ptytest.OpenKeyboard()
	if err == nil {
		_, err = term.MakeRaw(int(keyboard.Fd()))
	}
	return err
}

// playEditor extends the command `get a`. It replaces any other text by a typed row.
func playEditor(args []string) error {
	file := args[0]
	if text, _ := os.ReadFile(file); bytes.Contains(text, []byte("get a")) {
		return os.WriteFile(file, []byte("get a -raw | cat\n"), 0o600)
	}
	fmt.Println("editing")
	return os.WriteFile(file, []byte(ptytest.ReadTyped()+"\n"), 0o600)
}

// playAwaitCtrlC is an editor that waits for Ctrl-C, and then replaces the text by a typed row.
func playAwaitCtrlC(args []string) error {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	fmt.Println("editing")
	<-interrupts
	fmt.Println("interrupted")
	return os.WriteFile(args[0], []byte(ptytest.ReadTyped()+"\n"), 0o600)
}

// playPager counts the lines of its input, and fails unless the answer is q.
func playPager([]string) error {
	input, err := io.ReadAll(os.Stdin)
	fmt.Println("paged", bytes.Count(input, []byte("\n")), "lines")
	if key := ptytest.ReadTyped(); key != "q" {
		return fmt.Errorf("unknown key %q", key)
	}
	return err
}
