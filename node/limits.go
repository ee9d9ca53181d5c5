package node

import (
	"context"
	"time"

	"kv/node/compactor"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// The quota and the limits of the history are those of the cluster. A leader changes one only if it was started with
// it: a member that is restarted without its flags must not refuse writes or drop history when it leads.

// givenLimits are the limits in a Config before it has defaults.
type givenLimits struct {
	quota   uint64
	history fsm.HistoryLimits
}

func limitsOf(c Config) givenLimits {
	history := fsm.HistoryLimits{Changes: uint64(c.HistoryRevisions), Bytes: c.HistoryBytes, Age: c.HistoryAge}
	if c.HistoryAge > 0 {
		history.Age = max(c.HistoryAge.Truncate(time.Millisecond), time.Millisecond) // as the log holds it
	}
	return givenLimits{c.QuotaBytes, history}
}

// quota returns the quota that applies while this member leads.
func (m *member) quota() uint64 {
	return firstOf(m.given.quota, m.machine.Stats().Quota, m.cfg.QuotaBytes)
}

// chosenHistory returns the limits of the history that an operator has set, here or at an earlier leader.
func (m *member) chosenHistory() fsm.HistoryLimits {
	given, stored := m.given.history, m.machine.HistoryLimits()
	return fsm.HistoryLimits{
		Changes: firstOf(given.Changes, stored.Changes),
		Bytes:   firstOf(given.Bytes, stored.Bytes),
		Age:     firstOf(given.Age, stored.Age),
	}
}

// historyLimits returns the limits of the history that apply while this member leads.
func (m *member) historyLimits() compactor.Limits {
	chosen := m.chosenHistory()
	return compactor.Limits{
		Changes: firstOf(int(chosen.Changes), m.cfg.HistoryRevisions),
		Bytes:   min(firstOf(chosen.Bytes, m.cfg.HistoryBytes), m.quota()),
		Age:     firstOf(chosen.Age, m.cfg.HistoryAge),
	}
}

// storeLimits writes the limits that differ from the cluster's.
func (m *member) storeLimits(ctx context.Context) error {
	if old, quota := m.machine.Stats().Quota, m.quota(); quota != old {
		if err := m.write(ctx, &kvv1.Command{Op: &kvv1.Command_SetQuota{SetQuota: &kvv1.SetQuotaCommand{Bytes: quota}}}); err != nil {
			return err
		}
		if old != 0 {
			m.cfg.Logger.Warn("changed the quota of the cluster to this member's -quota-bytes", "from", size(int64(old)), "to", size(int64(quota)))
		}
	}
	old, chosen := m.machine.HistoryLimits(), m.chosenHistory()
	if chosen == old || m.machine.Version() < kvv1.Version3 {
		return nil
	}
	if err := m.write(ctx, &kvv1.Command{Op: &kvv1.Command_SetHistoryLimits{SetHistoryLimits: chosen.Message()}}); err != nil {
		return err
	}
	limits := m.historyLimits()
	m.cfg.Logger.Info("set the history limits of the cluster to this member's flags",
		"changes", limits.Changes, "size", size(int64(limits.Bytes)), "age", limits.Age)
	return nil
}
