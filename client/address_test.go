package client_test

import (
	"slices"
	"testing"

	"kv/client"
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
