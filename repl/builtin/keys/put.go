package keys

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"time"

	"kv/client"
	"kv/internal/safefile"
	"kv/repl/command"
	"kv/repl/print"
)

var put = &command.Command{
	Name: "put", Args: "KEY [VALUE]", Help: "Set a key.", Writes: true, ReadsPipe: true,
	More:    "The command succeeds once a majority of the voters has the write on disk.",
	Example: "put greeting 'hello world' -ttl 30s", Words: leaseIDs,
	MoreExamples: []string{
		"put job ada -if-absent -lease 1",
		"put stock 9 -if-rev 12 -prev -at n2",
		"put job grace -keep-lease",
		"put job -keep-value -ttl 1m",
		"put logo -file logo.png",
		"kv put logo - < logo.png",
	},
	New: func(f *flag.FlagSet) command.Run {
		var w write
		w.define(f)
		w.defineLease(f)
		f.BoolVar(&w.keepValue, "keep-value", false, "keep the value, and change only the lease")
		absent := f.Bool("if-absent", false, "write only if the key does not exist")
		file := f.String("file", "", "read the value from `FILE`, byte for byte")
		fromInput := f.Bool("", false, "read the value from standard input; for a dash, write -- -")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			if *fromInput {
				if *file != "" {
					return nil, command.Misuse("give one value: VALUE, - or -file")
				}
				*file = "-"
			}
			if *absent {
				if w.revision != nil {
					return nil, command.Misuse("give one condition, -if-rev or -if-absent")
				}
				w.revision = new(uint64)
			}
			value, err := w.valueOf(ctx, env, args[1:], *file)
			if err != nil {
				return nil, err
			}
			r, err := w.put(ctx, env, args[0], value)
			grantedTTL(ctx, env, r.Lease, w.ttl)
			return storedOf(args[0], r, w.prev), err
		}
	},
	InTransaction: command.JoinsTransaction,
}

// stored is the answer to a put.
type stored struct {
	written
	Key       print.Bytes `json:"key" csv:"1"`
	*leased   `head:"-"`
	*replaced `head:"-"`
	timed
}

// Plain implements print.Plainer.
func (s stored) Plain() string { return fmt.Sprint(s.Revision) }

// TextWith is Text for a terminal, which lays out JSON.
func (s stored) TextWith(show func(print.Bytes) string) string { return s.textWith("OK", show) }

// leased is a part of an answer about a key that has a lease.
type leased struct {
	Lease client.LeaseID `json:"lease" csv:"2"`
}

// storedOf converts the result of a put; prev says whether the previous value was asked for.
func storedOf(key string, r client.PutResult, prev bool) stored {
	s := stored{written: writtenOf(r.Header), Key: print.Bytes(key)}
	s.written.Lease, s.Previous = r.Lease, pairOf(r.Prev)
	if r.Lease != 0 {
		s.leased = &leased{r.Lease}
	}
	if prev {
		s.replaced = &replaced{s.Previous}
	}
	return s
}

// write says how a key is written.
type write struct {
	revision *uint64 // that the key must be at, 0 if it must not exist; nil for any
	lease    client.LeaseID
	ttl      time.Duration
	prev     bool
	at       string // a member, "" for any

	keepValue, keepLease bool
}

// define defines the flags that put and delete share.
func (w *write) define(f *flag.FlagSet) {
	f.Func("if-rev", "write only if the key is at revision `REV`", func(text string) error {
		revision, err := command.Uint[uint64](text)
		w.revision = &revision
		return err
	})
	f.BoolVar(&w.prev, "prev", false, "show the previous value")
	f.StringVar(&w.at, "at", "", "send the request to `MEMBER`")
}

// defineLease defines the flags that let a lease delete the key.
func (w *write) defineLease(f *flag.FlagSet) {
	command.Value(f, &w.lease, "lease", "delete the key when lease `ID` ends", command.Nonzero(parseLease))
	command.Value(f, &w.ttl, "ttl", "delete the key after `TIME`", command.Nonzero(command.Seconds))
	f.BoolVar(&w.keepLease, "keep-lease", false, "keep the key attached to its lease")
}

func (w write) options() []client.WriteOption {
	options := []client.WriteOption{client.WithLease(w.lease), client.Via(w.at)}
	if w.ttl != 0 {
		options = append(options, client.WithTTL(w.ttl))
	}
	if w.revision != nil {
		options = append(options, client.IfRevision(*w.revision))
	}
	if w.prev {
		options = append(options, client.Prev())
	}
	if w.keepValue {
		options = append(options, client.KeepValue())
	}
	if w.keepLease {
		options = append(options, client.KeepLease())
	}
	return options
}

// valueOf returns the value that a put was given as an argument or in a file.
func (w write) valueOf(ctx context.Context, env *command.Env, args []string, file string) ([]byte, error) {
	switch {
	case w.keepValue && len(args) == 0 && file == "":
		return nil, nil
	case w.keepValue:
		return nil, command.Misuse("-keep-value does not take a value")
	case len(args) == 1 && file == "":
		return []byte(args[0]), nil
	case len(args) == 1:
		return nil, command.Misuse("give one value: VALUE, - or -file")
	case file == "" && !env.Piped:
		return nil, command.Misuse("VALUE is missing")
	}
	f, err := open(ctx, env, cmp.Or(file, "-"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	value, err := safefile.ReadAll(f, "the value")
	if err == nil && len(value) == 0 && file == "" { // more likely an empty variable of a script than an empty value
		return nil, command.Misuse("VALUE is missing")
	}
	return value, err
}
