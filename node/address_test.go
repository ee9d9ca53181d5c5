package node

import (
	"slices"
	"strings"
	"testing"

	"kv/node/storage"
)

func TestAdvertisedHostsMustBeDialable(t *testing.T) {
	t.Parallel()
	for address, valid := range map[string]bool{
		"db1": true, "DB_1.test.:1": true, ":1": true, "::1": true, "[::1]": true, "[fe80::1%eth0]:1": true, "0.0.0.0:1": true,
		"http://db1:8080": false, "db1:8080,db2:8080": false, "db1,db2": false, "8080": false, "10.0.1": false, "db 1": false,
		"*.test": false, "bücher.test": false, "db1:+1": false, "fe80::1": false, "db1/": false, ".": false,
	} {
		for _, c := range []Config{{Advertise: address}, {AdvertiseRaft: address}} {
			if err := c.checkHosts(storage.Identity{}); (err == nil) != valid {
				t.Errorf("%q: %v", address, err)
			}
			if err := c.checkHosts(storage.Identity{Advertise: address, AdvertiseRaft: address}); err != nil {
				t.Errorf("a restart with %q: %v", address, err)
			}
		}
	}
	_, err := Open(Config{DataDir: t.TempDir(), Host: "127.0.0.1:8080"})
	if err == nil || !strings.Contains(err.Error(), "without a scheme and a port") {
		t.Errorf("-host with a port: %v", err)
	}
}

func TestHostsOfCertificateAndName(t *testing.T) {
	t.Parallel()
	c := Config{Token: "t", Host: "fe80::1%eth0", ExtraHosts: []string{"kv.test.", "[fd00::1]"}}.withDefaults(storage.Identity{})
	if err := c.validate(); err != nil {
		t.Error(err)
	}
	if got, want := c.hosts(), []string{"127.0.0.1", "::1", "fd00::1", "fe80::1", "kv.test", "localhost"}; !slices.Equal(got, want) {
		t.Errorf("the hosts are %q, want %q", got, want)
	}
}
