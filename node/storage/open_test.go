package storage

import (
	"errors"
	"log/slog"
)

// These functions read and repair a single store, as Dir.OpenStores does with all of them.

func openLog(d disk, o Options) (*Log, error) {
	l := newLog(d, o)
	err := l.read()
	if err == nil {
		err = l.repair()
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func openVote(d disk, name string, o Options) (*VoteStore, error) {
	s := newVoteStore(d, name, o)
	err := s.read()
	if err == nil {
		err = s.repair()
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func openSnapshots(d disk, logger *slog.Logger) (*SnapshotStore, error) {
	s := &SnapshotStore{disk: d, logger: logger}
	if err := s.read(); err != nil {
		return nil, err
	}
	return s, s.repair()
}
