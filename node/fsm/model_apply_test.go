package fsm

import (
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// apply applies a command once for each request ID.
func (m *model) apply(c *kvv1.Command) Result {
	if id := requestID(c); id != nil {
		return m.applyOnce(c, id)
	}
	return m.applyCommand(c)
}

// applyCommand applies a command completely or not at all.
func (m *model) applyCommand(c *kvv1.Command) Result {
	trial := m.clone()
	response, err := trial.do(c)
	if grown := trial.bytes() > m.bytes() && m.quota > 0 && trial.bytes() > m.quota; grown && err == nil {
		err = ErrQuota
	}
	r := Result{Revision: m.revision, Err: err}
	if err == nil || err == ErrConflict {
		r.Response = response
	}
	if err != nil {
		return r
	}
	if len(trial.log) > len(m.log) {
		trial.revision++
	}
	trial.endUnusedLeases()
	*m = *trial
	r.Revision = m.revision
	return r
}

// do executes a command. On an error it may have changed m in part.
func (m *model) do(c *kvv1.Command) (response proto.Message, err error) {
	switch op := c.GetOp().(type) {
	case *kvv1.Command_Put:
		return m.put(op.Put)
	case *kvv1.Command_Delete:
		return m.delete(op.Delete)
	case *kvv1.Command_Txn:
		return m.txn(op.Txn)
	case *kvv1.Command_Revert:
		return m.revert(string(op.Revert.GetKey()), op.Revert.GetRevision())
	case *kvv1.Command_Compact:
		return &kvv1.CompactResponse{}, m.compact(op.Compact.GetRevision())
	case *kvv1.Command_GrantLease:
		lease, err := m.grant(op.GrantLease.GetLease(), op.GrantLease.GetTtlMs(), false)
		return &kvv1.GrantLeaseResponse{Lease: lease}, err
	case *kvv1.Command_RevokeLease:
		deleted, err := m.revoke(op.RevokeLease.GetLease(), c.GetExpiredGrant())
		return &kvv1.RevokeLeaseResponse{Deleted: deleted}, err
	case *kvv1.Command_SetQuota:
		m.quota = op.SetQuota.GetBytes()
	case *kvv1.Command_SetMember:
		err = m.setMember(op.SetMember.GetMember())
	case *kvv1.Command_RemoveMember:
		err = m.removeMember(op.RemoveMember.GetName(), op.RemoveMember.GetIncarnation())
	}
	return nil, err
}

// conflict reports whether a key has another mod revision than a request demands.
func (m *model) conflict(key []byte, demanded *uint64) bool {
	return demanded != nil && *demanded != modRevision(m.live[string(key)])
}

func (m *model) put(p *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	key, lease, response := string(p.GetKey()), p.GetLease(), new(kvv1.PutResponse)
	value, ttl := p.GetValue(), p.GetTtlMs()
	if ttl > 0 && lease > 0 || p.GetKeepLease() && ttl|lease > 0 || p.GetKeepValue() && len(value) > 0 {
		return nil, ErrInvalid
	}
	if m.conflict(p.GetKey(), p.IfModRevision) {
		return &kvv1.PutResponse{Prev: keyValueOf(m.live[key], true)}, ErrConflict
	}
	if p.GetPrev() {
		response.Prev = keyValueOf(m.live[key], false)
	}
	switch {
	case p.GetTtlMs() > 0:
		lease, _ = m.grant(0, p.GetTtlMs(), true)
		response.Lease = lease
	case lease > 0 && !m.usable(lease):
		return nil, ErrLeaseNotFound
	}
	if m.live[key] == nil && (p.GetKeepValue() || p.GetKeepLease()) {
		return nil, ErrKeyNotFound
	}
	if p.GetKeepValue() {
		value = m.live[key].Value
	}
	if p.GetKeepLease() {
		lease = m.live[key].Lease
	}
	m.set(key, value, lease)
	return response, nil
}

// usable reports whether a lease existed before the current command.
func (m *model) usable(lease uint64) bool {
	row, ok := m.leases[lease]
	return ok && !row.fresh
}

func (m *model) delete(d *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	if d.GetRange() != nil {
		var prevs []*kvv1.KeyValue
		for _, it := range sorted(m.live, rangeOf(d.GetRange()), false) {
			if d.GetPrev() {
				prevs = append(prevs, keyValueOf(it, false))
			}
		}
		return &kvv1.DeleteResponse{Prevs: prevs, Deleted: m.removeAll(rangeOf(d.GetRange()))}, nil
	}
	key, response := string(d.GetKey()), new(kvv1.DeleteResponse)
	if m.conflict(d.GetKey(), d.IfModRevision) {
		return &kvv1.DeleteResponse{Prev: keyValueOf(m.live[key], true)}, ErrConflict
	}
	if it := m.live[key]; it != nil {
		if d.GetPrev() {
			response.Prev = keyValueOf(it, false)
		}
		m.remove(key)
		response.Deleted = 1
	}
	return response, nil
}

func (m *model) revert(key string, revision uint64) (*kvv1.RevertResponse, error) {
	then, err := m.at(revision)
	switch {
	case err != nil:
		return nil, err
	case then[key] != nil:
		m.set(key, then[key].Value, 0)
	case m.live[key] != nil:
		m.remove(key)
	}
	return &kvv1.RevertResponse{Kv: keyValueOf(m.live[key], false)}, nil
}

func (m *model) compact(revision uint64) error {
	switch {
	case revision <= m.oldest:
		return ErrCompacted
	case revision > m.revision:
		return ErrFutureRevision
	}
	m.oldest = revision
	return nil
}

func (m *model) grant(id, ttl uint64, ephemeral bool) (uint64, error) {
	if ttl == 0 {
		return 0, ErrInvalid
	}
	if m.leases[id].ttl > 0 {
		return 0, ErrLeaseExists
	}
	for id == 0 || m.leases[id].ttl > 0 {
		m.lastLease++
		id = m.lastLease
	}
	m.lastGrant++
	m.leases[id] = modelLease{ttl: ttl, grant: m.lastGrant, ephemeral: ephemeral, fresh: true}
	return id, nil
}

// revoke ends a lease and deletes its keys.
func (m *model) revoke(id, grant uint64) (uint64, error) {
	if l, ok := m.leases[id]; !ok || grant > 0 && grant != l.grant {
		return 0, ErrLeaseNotFound
	}
	deleted := m.keysOf(id)
	for _, key := range deleted {
		m.remove(key)
	}
	delete(m.leases, id)
	return uint64(len(deleted)), nil
}

func (m *model) setMember(row *kvv1.Member) error {
	if old, ok := m.members[row.GetName()]; ok && old != row.GetIncarnation() {
		return ErrNameTaken
	}
	m.members[row.GetName()] = row.GetIncarnation()
	return nil
}

func (m *model) removeMember(name, incarnation string) error {
	if old, ok := m.members[name]; !ok || old != incarnation {
		return ErrMemberNotFound
	}
	delete(m.members, name)
	return nil
}
