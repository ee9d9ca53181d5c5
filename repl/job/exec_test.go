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
		`^./srv --port ${PORT:-8080} "${A:+$B/c}" ${D%.*}`, "cd . && \\\n^./srv \\\n -a\\\n -b", "^./srv http://x/#a",
		"^find . -exec ./a {} +", `^"sleep" 1`, "^'sleep' 1", ">log 2>&1 A=#1 <in ^./srv",

		"${S:-/bin/a}", "${T:=trap} ./b EXIT; ./a", "./a ${x:-$(b)}", "tr\\\nap ./b EXIT; ./a", "./a \\\n#b",
		"A=#1 trap ./b EXIT; ./a", "A=1 2>log trap ./b EXIT; ./a", ">./log", "> ./log", "./a >#b", `"echo" a`,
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
