package keys

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// block is a transaction, with the text of each operation.
type block struct {
	client.Txn
	thenText, elseText []string
	inElse             bool              // the line `else` has been read
	lists              map[string]listOp // by their text
}

// blockLines are the lines of a transaction. They are parsed like commands. Their answer is a
// client.Compare, a client.Op, a listOp or, for `else`, nil.
var blockLines = command.Table{{Commands: []*command.Command{
	{Name: "if", Args: "FIELD KEY [RELATION] [VALUE]", Run: condition},
	{Name: "put", Args: "KEY VALUE", New: func(f *flag.FlagSet) command.Run {
		var w write
		w.defineLease(f)
		f.BoolVar(&w.prev, "prev", false, "show the previous value")
		return operation(func(args []string) client.Op { return client.OpPut(args[0], []byte(args[1]), w.options()...) })
	}},
	{Name: "get", Args: "KEY", Run: operation(func(args []string) client.Op { return client.OpGet(args[0]) })},
	{Name: "delete", Aliases: []string{"del"}, Args: "KEY", Translate: rangeForKey(1),
		New: func(f *flag.FlagSet) command.Run {
			prefix := f.Bool("prefix", false, "delete all keys that begin with KEY")
			prev, rangeOf := f.Bool("prev", false, command.Hidden), rangeFlags(f)
			return func(_ context.Context, _ *command.Env, args []string) (any, error) {
				switch keys, err := rangeOf(args[0]); {
				case !*prefix:
					return client.OpDelete(args[0], write{prev: *prev}.options()...), nil
				case *prev:
					return nil, command.Misuse("-prev does not work with several keys")
				default:
					return client.OpDeleteRange(keys), err
				}
			}
		}},
	{Name: "list", Aliases: []string{"ls"}, Args: "[PREFIX]", New: listLine},
	{Name: "else", Run: func(context.Context, *command.Env, []string) (any, error) { return nil, nil }},
}}}

func operation(of func(args []string) client.Op) command.Run {
	return func(_ context.Context, _ *command.Env, args []string) (any, error) { return of(args), nil }
}

var (
	fields = map[string]client.Field{"value": client.FieldValue, "mod": client.FieldModRevision, "create": client.FieldCreateRevision,
		"version": client.FieldVersion, "lease": client.FieldLease}
	relations = map[string]client.Relation{"=": client.Equal, "==": client.Equal, "!=": client.NotEqual, "<": client.Less, "<=": client.LessOrEqual,
		">": client.Greater, ">=": client.GreaterOrEqual}
)

// condition returns the condition of a line `if`.
func condition(_ context.Context, _ *command.Env, args []string) (any, error) {
	field, key := args[0], args[1]
	exists := map[string]func(string) client.Compare{"absent": client.Absent, "present": client.Present}[field]
	switch {
	case exists != nil && len(args) == 2:
		return exists(key), nil
	case exists != nil:
		return nil, command.Misuse("unexpected argument %q", args[2])
	case fields[field] == 0:
		return nil, command.Misuse("unknown field %q; use value, mod, create, version, lease, absent or present", field)
	case len(args) < 4:
		return nil, command.Misuse("write `if %s KEY = VALUE`", field)
	case relations[args[2]] == 0:
		return nil, command.Misuse("unknown relation %q; use = != < <= > or >=", args[2])
	}
	c := client.Compare{Key: key, Field: fields[field], Relation: relations[args[2]]}
	if c.Field == client.FieldValue {
		c.Value = []byte(args[3])
		return c, nil
	}
	var err error
	c.Number, err = argument("VALUE", args[3], command.Uint[uint64])
	if c.Field == client.FieldLease {
		var id client.LeaseID
		id, err = argument("VALUE", args[3], parseLease)
		c.Number = uint64(id)
	}
	return c, err
}

// parseBlock reads the text of a transaction. value returns the values of variables.
func parseBlock(text string, value func(name string) (string, error)) (*block, error) {
	statements, err := syntax.Parse(text)
	if err != nil {
		return nil, err
	}
	if len(statements) == 0 {
		return nil, command.Misuse("the transaction is empty")
	}
	b := &block{lists: make(map[string]listOp)}
	for _, st := range statements {
		line, err := parseLine(st.Words, value)
		if err == nil {
			err = b.add(line, st.Text)
		}
		if err != nil {
			usage := &print.UsageError{Text: err.Error()}
			errors.As(err, &usage)
			usage.Text += fmt.Sprintf(", in line %d: %s", st.Line, brief(st.Text, 40))
			return nil, usage
		}
	}
	return b, nil
}

// add adds the answer of one of the blockLines.
func (b *block) add(line any, text string) error {
	switch line := line.(type) {
	case client.Compare:
		if b.inElse || len(b.Then) > 0 {
			return command.Misuse("write all conditions before the first operation")
		}
		b.If = append(b.If, line)
	case listOp:
		b.lists[text] = line
		return b.add(line.Op, text)
	case client.Op:
		ops, texts := &b.Then, &b.thenText
		if b.inElse {
			ops, texts = &b.Else, &b.elseText
		}
		*ops, *texts = append(*ops, line), append(*texts, text)
	default:
		if b.inElse || len(b.If) == 0 {
			return command.Misuse("`else` needs a condition before it, and can be used once")
		}
		b.inElse = true
	}
	return nil
}

// parseLine returns the answer of one of the blockLines.
func parseLine(words []syntax.Word, value func(name string) (string, error)) (any, error) {
	texts := make([]string, len(words))
	for i, w := range words {
		var err error
		if texts[i], err = w.Expand(value); err != nil {
			return nil, err
		}
	}
	c, n, err := blockLines.Find(texts)
	if err != nil {
		return nil, command.Misuse("unknown operation %q; use if, put, get, delete, list or else", texts[0])
	}
	run, parsed, err := c.Parse(texts[n:], nil)
	if err != nil {
		return nil, err
	}
	line, err := run(context.Background(), nil, parsed.Args)
	if c, ok := line.(client.Compare); ok && err == nil {
		err = checkOrder(c, words[len(words)-1])
	}
	return line, err
}

// checkOrder refuses a condition that orders a value against a number: as bytes, 10 is less than 5.
func checkOrder(c client.Compare, operand syntax.Word) error {
	isOrder := c.Field == client.FieldValue && c.Relation != client.Equal && c.Relation != client.NotEqual
	if !isOrder || operand.Quoted || !script.IsNumber(string(c.Value)) {
		return nil
	}
	return command.Misuse("values are compared as bytes, so 10 is less than 5. To compare numbers, read the key, "+
		"decide, and write with the condition `if mod %s = REV`. To compare bytes, put %s in quotes",
		syntax.Quote(c.Key), c.Value)
}

// listOp is the line `list` of a transaction.
type listOp struct {
	client.Op
	countOnly, keysOnly bool
}

// listLine defines the flags of the line `list`.
func listLine(f *flag.FlagSet) command.Run {
	var l listOp
	f.BoolVar(&l.countOnly, "count", false, command.Hidden)
	f.BoolVar(&l.keysOnly, "keys", false, command.Hidden)
	limit, reverse, rangeOf := f.Uint("limit", 0, command.Hidden), f.Bool("reverse", false, command.Hidden), rangeFlags(f)
	return func(_ context.Context, _ *command.Env, args []string) (any, error) {
		if l.countOnly && command.Given(f, "limit", "reverse") {
			return nil, command.Misuse(countsAll)
		}
		var options []client.ReadOption
		add := func(set bool, option client.ReadOption) {
			if set {
				options = append(options, option)
			}
		}
		add(l.countOnly, client.CountOnly())
		add(l.keysOnly, client.KeysOnly())
		add(*reverse, client.Reverse())
		add(*limit > 0, client.Limit(int(*limit)))
		keys, err := rangeOf(command.First(args))
		l.Op = client.OpList(keys, options...)
		return l, err
	}
}

// trim leaves in a result what the line has asked for.
func (l listOp) trim(r *result, answer client.OpResult) {
	if l.countOnly {
		r.Count = &answer.Count
	}
	for i := 0; l.keysOnly && i < len(r.Found); i++ {
		r.Found[i].Value = nil
	}
}
