package load

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
)

const (
	// These bound the memory. A member serves maxClients requests at once by default, and no key or value has more than
	// maxBytes. maxTotalBytes is for all keys, and for the keys or the values that are sent at once.
	maxKeys, maxClients, maxBytes, maxTotalBytes = 10_000_000, 16_384, 16 << 20, 256 << 20
	// With maxSkew nearly all operations choose the same key. With an infinite skew rand.Zipf never returns.
	maxSkew = 100
	// scatter is a prime above maxKeys. The ranks of Zipf's law multiplied by it are keys all
	// over the range, each once.
	scatter = 2_654_435_761
	// maxValues and maxValuesBytes bound the values, which are made before the load starts.
	maxValues      = 4096
	maxValuesBytes = 64 << 20
)

// Op is an operation to perform.
type Op struct {
	Kind Kind
	// Client is the number of the client, from 0.
	Client int
	// Number is the number of the key, from 0; Key is its name.
	Number int
	Key    string
	// Value is the value to put. It must not be changed or kept.
	Value []byte
	// Random decides which member a read asks, and what a transaction does. It is 0 without a history, and
	// for the first read, which shows whether the store answers.
	Random uint64
}

func (c *Config) minKeyBytes() int { return len(c.Prefix) + len(strconv.Itoa(c.Keys-1)) }

// makeKeys returns the keys, in order.
func makeKeys(c *Config) []string {
	keys, digits := make([]string, c.Keys), max(c.KeyBytes, c.minKeyBytes())-len(c.Prefix)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s%0*d", c.Prefix, digits, i)
	}
	return keys
}

// makeValues returns random values, which cannot be compressed.
func makeValues(size int, seed uint64) [][]byte {
	source := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16), byte(seed >> 24),
		byte(seed >> 32), byte(seed >> 40), byte(seed >> 48), byte(seed >> 56)})
	values := make([][]byte, min(maxValues, max(maxValuesBytes/max(size, 1), 1)))
	for i := range values {
		values[i] = make([]byte, size)
		source.Read(values[i])
	}
	return values
}

// generator chooses the operations of one client. It is for one goroutine.
type generator struct {
	mix    Mix
	client int
	keys   []string
	values [][]byte
	random *rand.Rand
	zipf   *rand.Zipf // nil: all keys are equally likely
	// unique: no value is put twice, so that the history shows which operation put it.
	unique bool
	count  int // of operations so far
	large  int // see Config.LargeValueBytes
}

func newGenerator(l *Load, client int) *generator {
	random := rand.New(rand.NewPCG(l.cfg.Seed, uint64(client)))
	g := &generator{mix: l.cfg.Mix, client: client, keys: l.keys, values: l.values, random: random, unique: l.cfg.History != nil,
		large: l.cfg.LargeValueBytes}
	if l.cfg.Skew > 0 {
		g.zipf = rand.NewZipf(random, l.cfg.Skew, 1, uint64(len(l.keys)-1))
	}
	return g
}

func (g *generator) next() Op {
	number := g.number()
	op := Op{Kind: g.mix.choose(g.random), Client: g.client, Number: number, Key: g.keys[number]}
	if !g.unique {
		op.Value = g.values[g.random.IntN(len(g.values))]
		return op
	}
	g.count++
	op.Value, op.Random = fmt.Appendf(nil, "%d.%d", g.client+1, g.count), g.random.Uint64()
	if g.count%10 == 0 && g.large > len(op.Value) {
		op.Value = append(op.Value, bytes.Repeat([]byte{'-'}, g.large-len(op.Value))...)
	}
	return op
}

func (g *generator) number() int {
	if g.zipf == nil {
		return g.random.IntN(len(g.keys))
	}
	return int(g.zipf.Uint64() * scatter % uint64(len(g.keys)))
}
