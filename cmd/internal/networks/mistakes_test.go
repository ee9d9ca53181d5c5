//go:build networks

package networks

import (
	"regexp"
	"strings"
	"testing"
)

// Debian's /etc/hosts gives the machine's own name the address 127.0.1.1.
func TestNameOnLoopback(t *testing.T) {
	openAndSecured(t, func(t *testing.T, secured bool) {
		c := newCluster(t, secured)
		for _, m := range c.all {
			m.setHosts(strings.Replace(allHosts, m.ip, "127.0.1.1", 1))
		}
		c.found("-host db-a")
		c.a.expect(`db-a stands for 127.0.1.1`)
		c.a.follow("")
		for _, m := range c.all[1:] {
			token := c.token()
			m.start(c.joinLine("db-a:8080", token, "-host db-"+m.name))
			m.expect(`has not reached the Raft port .* listens only on 127.0.1.1:9090`)
			m.follow(token)
			m.expect(shellCommand)
		}
		c.verify()
	})
}

// `kv token` prints the command for the next member. With -host 0.0.0.0, the founder cannot know its own address.
func TestPrintedJoin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	c.found("-host 0.0.0.0")
	c.a.expect(`other machines cannot reach the advertised address`)
	advisedJoin := func(m *machine) string {
		line := regexp.MustCompile(`KV_TOKEN=\S+ kv node .*`).FindString(c.a.shell("token -o table"))
		return strings.Replace(line, "HOST", m.ip, 1) + " -join-timeout 10m"
	}
	line := advisedJoin(c.b)
	c.b.start(line)
	c.b.expect(`127.0.0.1:8080 means this machine`)
	c.b.start(strings.Replace(line, "127.0.0.1", c.a.ip, 1))
	c.a.start(c.b.expect(founderCommand))
	c.c.start(advisedJoin(c.c))
	c.verify()
}

// A node with a name of its own is added with its loopback address, and has to move.
func TestJoinedWithoutHost(t *testing.T) {
	openAndSecured(t, func(t *testing.T, secured bool) {
		c := newCluster(t, secured)
		c.found("-host " + c.a.ip)
		token := c.token()
		c.b.start(c.joinLine("10.0.0.1:8080", token, "-node-id second"))
		c.b.expect(`has not reached the Raft port of this node at 127.0.0.1:9090`)
		c.a.expectHealth(`127.0.0.1:9090, which is on loopback`)
		c.b.follow(token)
		c.join(c.c)
		c.verify()
	})
}

func TestWrongHostEntry(t *testing.T) {
	openAndSecured(t, func(t *testing.T, secured bool) {
		c := newCluster(t, secured)
		c.b.setHosts(strings.Replace(allHosts, c.a.ip, c.c.ip, 1))
		c.found("-host db-a")
		c.b.start(c.joinLine("db-a:8080", c.token(), "-host db-b"))
		c.b.expect(`db-a stands for 10.0.0.3`)
		c.b.setHosts(allHosts)
		c.b.expect(shellCommand)
		c.c.setHosts(strings.Replace(allHosts, c.b.ip, "10.0.0.22", 1))
		c.join(c.c)
		c.c.expect(`db-b stands for 10.0.0.22`)
		c.a.expectHealth(`db-b stands for 10.0.0.22`)
		c.c.setHosts(allHosts)
		c.verify()
	})
}

func TestNewAddress(t *testing.T) {
	openAndSecured(t, func(t *testing.T, secured bool) {
		c := newCluster(t, secured)
		c.found("-host " + c.a.ip)
		c.join(c.b, c.c)
		c.a.kill()
		c.a.setIP("10.0.0.11")
		c.a.start("kv node")
		c.a.expect(`-host 10.0.0.1, which the data directory remembers, does not lead to this machine`)
		c.a.start(c.line("-host " + c.a.ip))
		c.verify()
	})
}

func TestMappedPortsNotAdvertised(t *testing.T) {
	openAndSecured(t, func(t *testing.T, secured bool) {
		c := newCluster(t, secured)
		c.b.mapPort(18080, 8080)
		c.b.mapPort(19090, 9090)
		c.found("-host " + c.a.ip)
		line := c.joinLine("10.0.0.1:8080", c.token(), "-host "+c.b.ip)
		c.b.start(line + " -join-timeout 20s")
		c.b.expect(`error: joined .* Raft port of this node at 10.0.0.2:9090(?s:.*)-advertise-raft`)
		c.b.start(line)
		c.b.expect(`has not reached the Raft port of this node at 10.0.0.2:9090`)
		c.a.expectHealth(`10.0.0.2:9090`)
		c.b.start(line + " -advertise-raft :19090")
		c.b.expect(`cannot reach the client port .* at 10.0.0.2:8080.* -advertise `)
		c.b.start(line + " -advertise :18080")
		c.join(c.c)
		c.verify()
	})
}

// A member that restarts is never refused, so a cluster can have a member on loopback all the same.
func TestMemberOnLoopback(t *testing.T) {
	for name, flags := range map[string]string{byAddress: "-host ", anyHost: "-host 0.0.0.0 -advertise "} {
		t.Run(name, func(t *testing.T) {
			openAndSecured(t, func(t *testing.T, secured bool) {
				c := newCluster(t, secured)
				c.found("-host " + c.a.ip)
				for _, m := range c.all[1:] {
					m.start(c.joinLine("10.0.0.1:8080", c.token(), flags+m.ip))
					m.expect(shellCommand)
				}
				// a may win the election after its first restart. After its second one, another member leads.
				for range 2 {
					c.a.start(c.line("-host 0.0.0.0"))
					for _, m := range c.all {
						m.expectHealth(`127.0.0.1:9090`)
					}
					c.a.kill()
					c.b.shell("put without a")
				}
				c.a.start(c.line("-host 0.0.0.0 -advertise " + c.a.ip))
				c.verify()
			})
		})
	}
}

// With -peers, a node joins a leader on loopback, and warns.
func TestPeersOnlyWarn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	c.found("-host 0.0.0.0 -advertise db-a -advertise-raft 127.0.0.1")
	c.b.start(c.line("-peers db-a,db-b,db-c -host db-b"))
	c.b.expect(`cannot reach the Raft port .* at 127.0.0.1:9090.* on loopback`)
	for _, m := range c.all[:2] {
		m.expectHealth(`127.0.0.1:9090, which is on loopback`)
	}
	c.a.start(c.line("-host 0.0.0.0 -advertise-raft db-a"))
	c.c.start(c.line("-peers db-a,db-b,db-c -host db-c"))
	c.verify()
}

// A founder may advertise a loopback address if the other machines have tunnels from that address to the founder.
func TestTunnels(t *testing.T) {
	openAndSecured(t, func(t *testing.T, secured bool) {
		c := newCluster(t, secured)
		for _, m := range c.all[1:] {
			m.setUp("echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet")
			m.addRule("tunnel", "nat hook output priority -100", "ip daddr 127.0.0.1 dnat to "+c.a.ip)
			m.addRule("sender", "nat hook postrouting priority 100", "ip saddr 127.0.0.1 snat to "+m.ip)
		}
		c.found("-host 0.0.0.0")
		c.join(c.b, c.c)
		if strings.Contains(c.b.shell("health"), "loopback") {
			t.Error("health warns of a tunnel that works")
		}
		c.verify()
	})
}
