package etcd

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// clusterName stands for the name that etcd's clusters lack.
	clusterName = "etcd"
	// leaderWait bounds the question who leads in a new term. The answer to the request is there by then.
	leaderWait = 250 * time.Millisecond
)

// state is what a server said when it was last asked for its status. It is never changed.
type state struct {
	identity
	term    uint64
	status  *pb.StatusResponse // nil if only root may ask, as in some releases of etcd 3.6
	members []member
}

type member struct {
	*kvv1.Member
	id      uint64
	learner bool
}

func hexID(id uint64) string { return fmt.Sprintf("%016x", id) }

// find returns a member, which has only its ID for a name if it is not in the list.
func (st *state) find(id uint64) member {
	if i := slices.IndexFunc(st.members, func(m member) bool { return m.id == id }); i >= 0 {
		return st.members[i]
	}
	return member{Member: &kvv1.Member{Name: hexID(id), Incarnation: hexID(id)}, id: id}
}

func (st *state) role(m member) kvv1.Role {
	switch {
	case m.learner:
		return kvv1.Role_ROLE_LEARNER
	case st.status == nil:
		return kvv1.Role_ROLE_UNSPECIFIED
	case m.id == st.status.GetLeader():
		return kvv1.Role_ROLE_LEADER
	default:
		return kvv1.Role_ROLE_FOLLOWER
	}
}

// header leaves out the address of the leader, so that the client stays at an address that has answered. What
// members advertise is often not reachable, as behind a tunnel.
func (st *state) header(h *pb.ResponseHeader) *kvv1.Header {
	out := &kvv1.Header{ClusterId: hexID(cmp.Or(h.GetClusterId(), st.cluster)), Member: st.find(st.member).GetName(),
		Term: cmp.Or(h.GetRaftTerm(), st.term), Revision: uint64(h.GetRevision())}
	if id := st.status.GetLeader(); id != 0 {
		out.Leader = &kvv1.Leader{Name: st.find(id).GetName(), Term: st.term}
	}
	return out
}

// header translates the header of an answer.
func (s server) header(ctx context.Context, h *pb.ResponseHeader) *kvv1.Header {
	st := s.all.state(s.address)
	if h.GetRaftTerm() > st.term {
		ctx, cancel := context.WithTimeout(aside(ctx), leaderWait)
		defer cancel()
		if now, err := s.refresh(ctx); err == nil {
			st = now
		}
	}
	return st.header(h)
}

// inspect makes a call that most releases allow to anyone. It logs in only if it must, because that needs a leader.
func (s server) inspect[Q, R any](ctx context.Context, method unaryMethod[Q, R], req Q) (R, error) {
	if s.all.login.token.Load() == nil {
		if resp, err := method(ctx, req); !needsToken(err) && !is(err, rpctypes.ErrGRPCPermissionDenied) {
			return resp, err
		}
	}
	resp, err := s.callLocal(ctx, method, req)
	if is(err, rpctypes.ErrGRPCNoLeader) { // the token has expired
		if resp, err := method(ctx, req); err == nil {
			return resp, nil
		}
	}
	return resp, err
}

// refresh asks for the status and the members. Neither needs a leader or adds to the log.
func (s server) refresh(ctx context.Context) (*state, error) {
	status, err := s.inspect(ctx, pb.NewMaintenanceClient(s.conn).Status, new(pb.StatusRequest))
	if err != nil && !is(err, rpctypes.ErrGRPCPermissionDenied) {
		return nil, err
	}
	var list *pb.MemberListResponse
	if !status.GetIsLearner() { // which does not tell
		if list, err = s.inspect(ctx, pb.NewClusterClient(s.conn).MemberList, new(pb.MemberListRequest)); err != nil {
			return nil, err
		}
	}
	h := cmp.Or(status.GetHeader(), list.GetHeader())
	st := &state{identity: identity{h.GetClusterId(), h.GetMemberId()}, term: cmp.Or(status.GetRaftTerm(), h.GetRaftTerm()), status: status}
	s.all.store(s.address, st, list)
	return st, nil
}

// store completes a state with its members, and keeps it. Without a list they are those that another member has sent.
func (s *Servers) store(address string, st *state, list *pb.MemberListResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.first[st.identity] = cmp.Or(s.first[st.identity], address)
	names := make(map[string]int)
	for _, m := range list.GetMembers() {
		names[m.GetName()]++
	}
	for _, m := range list.GetMembers() {
		one := &kvv1.Member{Name: m.GetName(), Incarnation: hexID(m.GetID()), RaftAddress: hostOf(m.GetPeerURLs()),
			KvAddress: cmp.Or(s.first[identity{st.cluster, m.GetID()}], hostOf(m.GetClientURLs()))}
		// A member has no name before it has started, and all may have the default name. etcd allows any name, but
		// one with control characters cannot be typed, and could change a terminal.
		if one.Name == "" || names[one.Name] > 1 || strings.ContainsFunc(one.Name, unicode.IsControl) {
			one.Name = one.Incarnation
		}
		if m.GetID() == st.member {
			one.Version = st.status.GetVersion()
		}
		one.StaysLearner = m.GetIsLearner() // etcd promotes no learner by itself
		st.members = append(st.members, member{one, m.GetID(), m.GetIsLearner()})
	}
	for _, other := range s.states {
		if list == nil && other.cluster == st.cluster && len(other.members) > len(st.members) {
			st.members = other.members
		}
	}
	s.states[address] = st
	delete(s.left, address)
}

// hostOf returns HOST:PORT of the first URL that has them.
func hostOf(urls []string) string {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil && strings.HasPrefix(u.Scheme, "http") {
			return u.Host
		}
	}
	return ""
}

// status never waits for a change: etcd cannot report one, so the client asks again.
func (s server) status(ctx context.Context) (*kvv1.StatusResponse, error) {
	st, err := s.refresh(ctx)
	if err != nil {
		return nil, err
	}
	own, self := st.status, st.find(st.member)
	self.learner = self.learner || own.GetIsLearner()
	h := st.header(own.GetHeader())
	h.AppliedIndex = own.GetRaftAppliedIndex()
	version := fnv.New64()
	fmt.Fprint(version, st.term, own.GetLeader(), len(st.members))
	alarms := slices.DeleteFunc(slices.Clone(own.GetErrors()), func(text string) bool { return text == rpctypes.ErrNoLeader.Error() })
	return &kvv1.StatusResponse{
		Header: h, ClusterName: clusterName, Role: st.role(self), StateVersion: version.Sum64() | 1, ProtocolVersion: kvv1.ProtocolVersion,
		Self: &kvv1.Member{Name: self.Name, Incarnation: self.Incarnation, RaftAddress: self.RaftAddress,
			KvAddress: cmp.Or(self.KvAddress, s.address), Version: own.GetVersion()},
		CommitIndex: own.GetRaftIndex(), LastLogIndex: own.GetRaftIndex(),
		LiveBytes: uint64(own.GetDbSizeInUse()), QuotaBytes: uint64(max(own.GetDbSizeQuota(), 0)), Freshness: unknownAge(true),
		Resources: &kvv1.Resources{DiskNeededBytes: uint64(own.GetDbSize()), DiskFreeBytes: new(uint64), Failure: strings.Join(alarms, "; ")},
	}, nil
}

// members has no contacts: etcd's leader does not say which members it reaches.
func (s server) members(ctx context.Context) (*kvv1.MembersResponse, error) {
	st, err := s.refresh(ctx)
	if err != nil {
		return nil, err
	}
	if len(st.members) == 0 {
		return nil, kverr.ErrNotLeader.Withf("a learner of etcd does not list the members")
	}
	out := &kvv1.MembersResponse{Header: st.header(st.status.GetHeader()), ClusterName: clusterName,
		FromLeader: st.status.GetLeader() != 0, ClusterVersion: kvv1.ProtocolVersion}
	for _, m := range st.members {
		out.Members = append(out.Members, &kvv1.MemberStatus{Member: m.Member, Role: st.role(m), Voter: !m.learner, NeverContacted: true})
	}
	return out, nil
}

// transfer names the leader in its error at any other member, since etcd does not forward this request.
func (s server) transfer(ctx context.Context, r *kvv1.TransferLeadershipRequest) (*kvv1.TransferLeadershipResponse, error) {
	if r.GetName() == "" {
		return nil, kverr.ErrUnsupported.Withf("etcd does not choose the next leader: name a member")
	}
	st, err := s.refresh(aside(ctx))
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(st.members, func(m member) bool { return m.GetName() == r.GetName() })
	if i < 0 {
		return nil, kverr.ErrMemberNotFound.Withf("member %q does not exist", r.GetName())
	}
	next := st.members[i]
	_, err = s.call(ctx, pb.NewMaintenanceClient(s.conn).MoveLeader, &pb.MoveLeaderRequest{TargetID: next.id})
	if leader := st.find(st.status.GetLeader()); is(err, rpctypes.ErrGRPCNotLeader) {
		return nil, kverr.ErrNotLeader.WithLeader(kverr.Leader{Name: leader.GetName(), Address: leader.GetKvAddress(), Term: st.term})
	} else if err != nil {
		return nil, err
	}
	if now, err := s.refresh(aside(ctx)); err == nil { // for the new term
		st = now
	}
	return &kvv1.TransferLeadershipResponse{Header: st.header(nil), Leader: &kvv1.Leader{Name: next.GetName(), Address: next.GetKvAddress(), Term: st.term}}, nil
}
