//go:build planted

package planted

import (
	"fmt"
	"os"
	"strings"
)

// The bugs that KV_PLANTED names.
var (
	chosen = choose(os.Getenv("KV_PLANTED"))

	UnconfirmedReads     = chosen[NameUnconfirmedReads]
	EarlyAcknowledgement = chosen[NameEarlyAcknowledgement]
	ForgottenVote        = chosen[NameForgottenVote]
	LostSessions         = chosen[NameLostSessions]
	OneCondition         = chosen[NameOneCondition]
	JoinedRound          = chosen[NameJoinedRound]
)

// choose parses a list of names. An unknown name ends the program, since a test could never find that bug.
func choose(list string) map[string]bool {
	chosen := map[string]bool{}
	for _, name := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
		switch name {
		case NameUnconfirmedReads, NameEarlyAcknowledgement, NameForgottenVote, NameLostSessions, NameOneCondition, NameJoinedRound:
			chosen[name] = true
		default:
			fmt.Fprintf(os.Stderr, "KV_PLANTED has an unknown bug: %q\n", name)
			os.Exit(2)
		}
	}
	return chosen
}
