//go:build unix

package job

import (
	"strings"
	"testing"
)

func TestExecOffset(t *testing.T) {
	t.Parallel()
	for _, marked := range []string{ // ^ is where exec goes
		"^./server", "^sleep 1", " ^sleep 1 ;\n", `^"$HOME/bin/server" -c 'a; b' "${X}y" \; 2>&1 >>log <in`,
		"A=1 B='x y' C= ^./server", "cd /srv && ^./server", "false || ^./server $?", "A=1; export A\n^./server",

		"echo a", "kill $$", "exit 3", "exec ./server", "no-such-program", "$PROGRAM", "A=/bin/x", "./server; :",
		"./a | ./b", "./a & ./b", "./a &", "(./a)", "{ ./a; }", "./a $(b)", "./a `b`", "./a # b", "./a <<E\nb\nE",
		"trap ./b EXIT; ./a", ". ./env; ./a", "'trap' ./b EXIT; ./a", "$T ./b EXIT; ./a", "! ./a",
		"[[ -e a && ./a -nt b ]]",
		"if true; then trap ./b EXIT; fi; ./a", "echo ${x:-a; ./b }", `echo "${x:-"a; ./b "}"`, "echo 'a; ./b",
	} {
		line := strings.Replace(marked, "^", "", 1)
		if got, want := execOffset(line), strings.Index(marked, "^"); got != want {
			t.Errorf("%q: exec at %d, want %d", line, got, want)
		}
	}
}
