package fsm

import (
	"errors"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

func setRow(row *kvv1.Member, replaces string) *kvv1.Command {
	set := &kvv1.SetMemberCommand{Member: row, Replaces: replaces}
	return &kvv1.Command{Op: &kvv1.Command_SetMember{SetMember: set}}
}

func TestRowIsReplacedInOneStep(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version5)
	at(t, m, 0, setRow(&kvv1.Member{Name: "n1", Incarnation: "a", KvAddress: "h:1"}, ""),
		setRow(&kvv1.Member{Name: "n2", Incarnation: "old", StaysLearner: true}, ""))
	for _, c := range []struct {
		address, replaces, want string
		err                     error
	}{
		{"h:2", "other", "old", ErrMemberNotFound},
		{"h:1", "old", "old", ErrAddressTaken},
		{"h:2", "old", "new", nil},
	} {
		next := &kvv1.Member{Name: "n2", Incarnation: "new", KvAddress: c.address, StaysLearner: true}
		err := do(t, m, must(setRow(next, c.replaces))).Err
		row, _ := restored(t, persisted(t, m)).Member("n2")
		if !errors.Is(err, c.err) || row.GetIncarnation() != c.want || !row.GetStaysLearner() {
			t.Errorf("%+v: got %v and %v", c, row, err)
		}
	}
}
