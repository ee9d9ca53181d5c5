package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"kv/node"
	"kv/node/nodetest/testsched"
)

// The values of random requests: small numbers, which may be valid IDs, and the limits of the types.
var (
	testNumbers = []uint64{0, 1, 2, 3, 7, 100, 1 << 31, 1<<32 - 1, 1<<63 - 1, 1 << 63, 1<<64 - 1}
	testStrings = []string{"", "k", "zz", "n1", "\x00", "\xff", strings.Repeat("x", 40_000), "127.0.0.1:9"}
)

// fillRandomly sets random fields of a message.
func fillRandomly(m protoreflect.Message, depth int) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		fd := fields.Get(i)
		switch {
		case rand.IntN(3) == 0 || fd.Message() != nil && depth == 0:
		case fd.IsList():
			for list := m.Mutable(fd).List(); rand.IntN(3) > 0; {
				v := list.NewElement()
				if fd.Message() != nil {
					fillRandomly(v.Message(), depth-1)
				} else {
					v = randomValue(fd)
				}
				list.Append(v)
			}
		case fd.Message() != nil:
			fillRandomly(m.Mutable(fd).Message(), depth-1)
		default:
			m.Set(fd, randomValue(fd))
		}
	}
}

func randomValue(fd protoreflect.FieldDescriptor) protoreflect.Value {
	n, word := testNumbers[rand.IntN(len(testNumbers))], testStrings[rand.IntN(len(testStrings))]
	switch fd.Kind() {
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(n%2 == 1)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(int32(n)))
	case protoreflect.Int64Kind, protoreflect.Sfixed64Kind:
		return protoreflect.ValueOfInt64(int64(n))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		if fd.Name() == "protocol_version" {
			n = 3 // hashicorp/raft refuses other versions
		}
		return protoreflect.ValueOfUint32(uint32(n))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOfUint64(n)
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(strings.ToValidUTF8(word, "?"))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte(word))
	default:
		panic(fd.Kind())
	}
}

// methods returns the methods of the Raft port, or those of all others, without the ones that stop a
// node.
func methods(ofRaft bool) (all []protoreflect.MethodDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage("kv.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for j := range s.Methods().Len() {
				name, onRaftPort := s.Methods().Get(j).Name(), s.Name() == "Raft" || s.Name() == "Logs"
				if onRaftPort == ofRaft && name != "Removed" && name != "RemoveMember" {
					all = append(all, s.Methods().Get(j))
				}
			}
		}
		return true
	})
	return all
}

// callRandomly calls a method with random requests and returns the error that ends the call.
func callRandomly(ctx context.Context, conn grpc.ClientConnInterface, method protoreflect.MethodDescriptor) error {
	make := func(d protoreflect.MessageDescriptor) proto.Message {
		kind, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
		if err != nil {
			panic(err)
		}
		return kind.New().Interface()
	}
	path := fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name())
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, path)
	for more := true; err == nil && more; more = method.IsStreamingClient() && rand.IntN(2) == 0 {
		req := make(method.Input())
		fillRandomly(req.ProtoReflect(), 4)
		err = stream.SendMsg(req)
	}
	if err == nil {
		err = stream.CloseSend()
	}
	for err == nil {
		err = stream.RecvMsg(make(method.Output()))
	}
	return err
}

// No request to either port causes a panic.
func TestRandomRequests(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for port, ofRaft := range map[string]bool{"clients": false, "nodes": true} {
		t.Run(port, func(t *testing.T) {
			t.Parallel()
			ctx := testContext(t)
			var log syncBuffer
			n := openNode(ctx, t, func(cfg *node.Config) { cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
			var conn *grpc.ClientConn
			if ofRaft {
				ctx, conn = dialRaftPort(ctx, t, n)
			} else {
				var err error
				if conn, err = grpc.NewClient("passthrough:///"+n.KVAddress(), grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
			}
			var callers sync.WaitGroup
			for _, method := range methods(ofRaft) {
				callers.Go(func() {
					for range 50 {
						ctx, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
						_ = callRandomly(ctx, conn, method)
						cancel()
					}
				})
			}
			callers.Wait()
			if text := log.String(); strings.Contains(text, "panic") {
				t.Error(text)
			}
			if err := n.Err(); err != nil {
				t.Errorf("the node has stopped: %v", err)
			}
		})
	}
}

// syncBuffer is a buffer for concurrent use.
type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *syncBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *syncBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
