package client_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/proto/kverr"
)

func TestDialTakesPrintedAddresses(t *testing.T) {
	t.Parallel()
	c, err := client.Dial([]string{"http://127.0.0.1:1,http://127.0.0.1:2", ":3", "DB_1.test.", "fe80::1%eth0"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want := []string{"127.0.0.1:1", "127.0.0.1:2", "localhost:3", "DB_1.test.:8080", "[fe80::1%eth0]:8080"}
	if got := c.Addresses(); !slices.Equal(got, want) {
		t.Errorf("the addresses are %q, want %q", got, want)
	}
}

func TestUnixSocketIsRefused(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"unix:///run/kv.sock", "unixs://localhost:2379"} {
		_, err := client.Dial([]string{address})
		if !errors.Is(err, kverr.ErrInvalid) || !strings.Contains(err.Error(), "no unix sockets; use a port") {
			t.Errorf("%s: %v", address, err)
		}
	}
}
