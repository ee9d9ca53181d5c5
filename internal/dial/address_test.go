package dial

import (
	"context"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

var addresses = map[string]string{
	"localhost:8081": "localhost:8081", "http://localhost:8081": "localhost:8081", "https://db.test:8081/": "db.test:8081",
	":8081": "localhost:8081", "8081": "localhost:8081", "localhost": "localhost:8080", "http://10.0.0.1": "10.0.0.1:8080",
	"::1": "[::1]:8080", "[::1]": "[::1]:8080", "http://[::1]:8081": "[::1]:8081",
	"fe80::1%eth0": "[fe80::1%eth0]:8080", "[fe80::1%25]:1": "[fe80::1%25]:1", "http://[fe80::1%25eth0]:1": "[fe80::1%eth0]:1",
	"DB_1.test.": "DB_1.test.:8080", "[::]:1": "[::]:1", "[fe80::1%25eth0]:1": "[fe80::1%eth0]:1", "[::1:8080": "[::1:8080",
	"": "", "a:b:c": "a:b:c", "http://localhost:8081/v1/kv": "http://localhost:8081/v1/kv", "unix:///run/kv": "unix:///run/kv",
}

func TestAddress(t *testing.T) {
	t.Parallel()
	for text, want := range addresses {
		if got := Address(text); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

// FuzzAddress: a complete address stays as it is.
func FuzzAddress(f *testing.F) {
	for text := range addresses {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if once := Address(text); Address(once) != once {
			t.Errorf("%q is %q, and then %q", text, once, Address(once))
		}
	})
}

func TestTargetReachesTheDialerUnchanged(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"[::1]:1", "[fe80::1%eth0]:1", "[fe80::1%25]:1", "DB_1.test.:1", "unix:1", "dns:1"} {
		dialed := make(chan string, 1)
		conn, err := grpc.NewClient(Target(address), grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
				dialed <- address
				<-ctx.Done()
				return nil, ctx.Err()
			}))
		if err != nil {
			t.Fatal(err)
		}
		conn.Connect()
		if got := <-dialed; got != address {
			t.Errorf("%s is dialed as %s", address, got)
		}
		conn.Close()
	}
}
