package members

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"kv/internal/pki"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// ServerID returns the server ID of a member.
func ServerID(m *kvv1.Member) string { return consensus.ServerID(m.GetName(), m.GetIncarnation()) }

func serverOf(m *kvv1.Member) consensus.Server {
	return consensus.Server{ID: ServerID(m), Address: m.GetRaftAddress()}
}

// rowOf returns as much of a member's row as the Raft configuration has.
func rowOf(s consensus.Server) *kvv1.Member {
	name, incarnation, _ := strings.Cut(s.ID, "@")
	return &kvv1.Member{Name: name, Incarnation: incarnation, RaftAddress: s.Address}
}

// marked returns a copy of a row with a mark.
func marked(row *kvv1.Member, staysLearner bool) *kvv1.Member {
	row = proto.CloneOf(row)
	row.StaysLearner = staysLearner
	return row
}

func hasServer(servers []consensus.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == id })
}

func shareAddress(a, b *kvv1.Member) bool {
	used := []string{b.GetRaftAddress(), b.GetKvAddress()}
	return slices.Contains(used, a.GetRaftAddress()) || slices.Contains(used, a.GetKvAddress())
}

func validRow(row *kvv1.Member) error {
	if err := CheckName(row.GetName()); err != nil {
		return kverr.ErrInvalid.Withf("%v", err)
	}
	if row.GetIncarnation() == "" {
		return kverr.ErrInvalid.Withf("joining node %q has no incarnation", row.GetName())
	}
	for _, addr := range []string{row.GetRaftAddress(), row.GetKvAddress()} {
		if host, _, err := net.SplitHostPort(addr); err != nil || host == "" {
			return kverr.ErrInvalid.Withf("joining node %q advertises the address %q, which is not HOST:PORT", row.GetName(), addr)
		}
	}
	return nil
}

// CheckName returns an error if a member cannot have a name.
func CheckName(name string) error {
	if err := pki.CheckName(name); err != nil {
		return fmt.Errorf("invalid NODE_ID %q: %w", name, err)
	}
	return nil
}
