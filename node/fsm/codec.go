package fsm

import (
	"fmt"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/wire"
)

// AppendCommand appends an encoded command to the data of a log entry, which is a Batch. It
// refuses a command that would stop every member that applies it. On an error the data is as it
// was.
func AppendCommand(data []byte, c *kvv1.Command) ([]byte, error) {
	if err := checkCommand(c); err != nil {
		return data, err
	}
	longer := wire.AppendField(data, 1, c) // Batch.commands
	if err := wire.CheckDepth(longer[len(data):], (*kvv1.Batch)(nil)); err != nil {
		return data, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return longer, nil
}

// decodeBatch returns the commands of a log entry. They share its memory.
func decodeBatch(data []byte) ([]*kvv1.Command, error) {
	batch := new(kvv1.Batch)
	if err := wire.Unmarshal(data, batch); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if len(batch.ProtoReflect().GetUnknown()) > 0 {
		return nil, fmt.Errorf("%w: unknown field in Batch", ErrUnknownCommand)
	}
	for i, c := range batch.Commands {
		if err := checkCommand(c); err != nil {
			return nil, fmt.Errorf("command %d: %w", i, err)
		}
	}
	return batch.Commands, nil
}

func checkCommand(c *kvv1.Command) error {
	if c.GetOp() == nil {
		return fmt.Errorf("%w: unknown operation", ErrUnknownCommand)
	}
	if version := c.GetSetCluster().GetVersion(); version > kvv1.ProtocolVersion {
		return fmt.Errorf("%w: cluster version %d", ErrUnknownCommand, version)
	}
	if err := kvv1.CheckKnown(c); err != nil {
		return fmt.Errorf("%w: %w", ErrUnknownCommand, err)
	}
	return nil
}
