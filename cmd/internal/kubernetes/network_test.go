//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// gateway is the address of the test on the Pods' network.
var gateway = netip.MustParseAddr("10.244.0.1")

// network is a bridge, to which each Pod is connected from a namespace of its own, and a DNS server.
type network struct {
	mu       sync.Mutex
	last     netip.Addr              // the highest address so far
	used     map[netip.Addr]bool     // by a running Pod
	reserved map[string]netip.Addr   // for the next Pod with a name
	records  map[string][]netip.Addr // by absolute name
}

func newNetwork(t *testing.T) *network {
	n := &network{last: gateway, used: map[netip.Addr]bool{}, reserved: map[string]netip.Addr{}}
	must(t, ip("link set lo up"), ip("link add name pods address %s type bridge", hardwareAddress(gateway)))
	must(t, ip("address add %s/16 dev pods", gateway), ip("link set pods up"))
	conn, err := net.ListenPacket("udp4", ":53")
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	go n.serveDNS(conn)
	// The test resolves names as a Pod does.
	resolver := write(t, "resolv.conf", resolvConf("127.0.0.1", "default"))
	must(t, bindOverLink(resolver, "/etc/resolv.conf"))
	net.DefaultResolver.PreferGo = true
	return n
}

// bindOverLink mounts a file at a path. That may be a link into /run, whose target the scratch directory has hidden.
func bindOverLink(file, path string) error {
	create := exec.Command("sh", "-c", `test -e "$0" || install -D /dev/null "$(realpath -m "$0")"`, path)
	if _, err := output(create); err != nil {
		return err
	}
	return syscall.Mount(file, path, "", syscall.MS_BIND, "")
}

func resolvConf(server, namespace string) string {
	return fmt.Sprintf("nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n", server, namespace)
}

func ip(format string, args ...any) error {
	_, err := output(exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...))
	return err
}

// hardwareAddress depends only on the IP address, so an address that moves leaves no wrong entries of ARP.
func hardwareAddress(a netip.Addr) net.HardwareAddr { return append([]byte{2, 0}, a.AsSlice()...) }

// reserve makes the next Pod with a name wait for an address. Other Pods get one that was never used.
func (n *network) reserve(pod string, a netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reserved[pod] = a
}

func (n *network) allocate(pod string) (_ netip.Addr, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	a, reserved := n.reserved[pod]
	if !reserved {
		n.last = n.last.Next()
		a = n.last
	}
	if n.used[a] {
		return a, false
	}
	n.used[a] = true
	delete(n.reserved, pod)
	return a, true
}

// connect makes the network namespace of a Pod, which is named after its address.
func (n *network) connect(ctx context.Context, pod string) (netip.Addr, error) {
	a, ok := n.allocate(pod)
	for ; !ok && ctx.Err() == nil; a, ok = n.allocate(pod) {
		time.Sleep(100 * time.Millisecond)
	}
	for _, line := range []string{
		"netns add ADDRESS",
		"link add name ADDRESS type veth peer name eth0 address HARDWARE netns ADDRESS",
		"link set dev ADDRESS master pods up",
		"-n ADDRESS address add ADDRESS/16 dev eth0",
		"-n ADDRESS link set eth0 up",
		"-n ADDRESS link set lo up",
	} {
		if err := ip("%s", strings.NewReplacer("ADDRESS", a.String(), "HARDWARE", hardwareAddress(a).String()).Replace(line)); err != nil {
			return a, err
		}
	}
	return a, nil
}

func (n *network) disconnect(a netip.Addr) error {
	if err := ip("link delete dev %s", a); err != nil {
		return err
	}
	err := ip("netns delete %s", a)
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.used, a)
	return err
}

// publish gives DNS the names of the ready endpoints. There is no kube-proxy, so the name of a Service has their addresses.
func (n *network) publish(slices []endpointSlice) {
	records := map[string][]netip.Addr{}
	for _, s := range slices {
		service := s.Metadata.Labels["kubernetes.io/service-name"] + "." + s.Metadata.Namespace + ".svc.cluster.local."
		for _, e := range s.Endpoints {
			if !e.Conditions.Ready {
				continue
			}
			records[service] = append(records[service], e.Addresses...)
			if e.Hostname != "" {
				records[e.Hostname+"."+service] = e.Addresses
			}
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.records = records
}

func (n *network) serveDNS(conn net.PacketConn) {
	buffer := make([]byte, 1500)
	for {
		size, from, err := conn.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:size]) != nil || len(query.Questions) != 1 {
			continue
		}
		if packet, err := n.answer(query.ID, query.Questions[0]).Pack(); err == nil {
			_, _ = conn.WriteTo(packet, from) // the Pod may be gone
		}
	}
}

func (n *network) answer(id uint16, q dnsmessage.Question) *dnsmessage.Message {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := &dnsmessage.Message{Header: dnsmessage.Header{ID: id, Response: true, Authoritative: true}, Questions: []dnsmessage.Question{q}}
	addresses := n.records[q.Name.String()]
	if len(addresses) == 0 {
		m.RCode = dnsmessage.RCodeNameError
	}
	if q.Type != dnsmessage.TypeA {
		return m
	}
	for _, a := range addresses {
		header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
		m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: a.As4()}})
	}
	return m
}
