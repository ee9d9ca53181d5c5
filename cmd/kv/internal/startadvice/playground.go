package startadvice

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"syscall"

	"kv/internal/dial"
	"kv/node/playground"
	"kv/proto/kverr"
)

// This file keeps playgrounds and real nodes apart, which use the same ports by default.

// playgroundCluster is the name of the cluster of every playground.
const playgroundCluster = "playground"

// usualPorts returns the ports that a playground takes if they are free, including those of nodes that are added later.
func usualPorts() (ports []int) {
	for i := range playground.MaxNodes {
		ports = append(ports, playground.FirstKVPort+i, playground.FirstRaftPort+i)
	}
	return ports
}

// OtherKV returns an address at which kv answers on a usual port of a playground, or "". network may be nil.
func OtherKV(network dial.Network) string { return firstKV(network, usualPorts()) }

// OtherKVForClients is OtherKV without the Raft ports.
func OtherKVForClients(network dial.Network) string {
	isRaftPort := func(port int) bool { return port >= playground.FirstRaftPort }
	return firstKV(network, slices.DeleteFunc(usualPorts(), isRaftPort))
}

// firstKV returns the address of the first port at which kv answers, or "".
func firstKV(network dial.Network, ports []int) string {
	for i, found := range occupants(&dial.TCP{Network: network}, ports) {
		if found != notKV {
			return localhost(ports[i])
		}
	}
	return ""
}

// PlaygroundInTheWay returns an error if a playground has a port of this node. Other ports would not help, because
// -join and the shell would then lead to the playground.
func (a *Advisor) PlaygroundInTheWay() error {
	for _, port := range []int{a.own.KVPort, a.own.RaftPort} {
		if a.playgroundHas(port) {
			return kverr.Advise(fmt.Errorf("a playground has the port %d", port),
				"Leave the playground first, with Ctrl-D in its terminal. Then run again:"+a.show(a.own))
		}
	}
	return nil
}

// playgroundHas reports whether a port belongs to a playground. A Raft port does not tell that, and neither does a node
// that is killed or paused. But a playground also binds the UDP port of the same number, and its other nodes answer.
func (a *Advisor) playgroundHas(port int) bool {
	asked := []int{port}
	udp, err := net.ListenPacket("udp4", net.JoinHostPort(a.host, strconv.Itoa(port)))
	if err == nil {
		_ = udp.Close() // nothing was sent
	}
	isReserved := errors.Is(err, syscall.EADDRINUSE) && slices.Contains(usualPorts(), port)
	if isReserved {
		asked = usualPorts()
	} else if a.portIsFree(port) {
		return false
	}
	return slices.Contains(occupants(a.tcp, asked), playgroundNode)
}

// NearPlayground returns a warning if this node has just joined a playground, or if the node has no cluster yet and
// the advice of Waiting would lead to a playground. Otherwise it returns "".
func (a *Advisor) NearPlayground(clusterID, clusterName string) string {
	const instead = "For a real cluster, leave the playground, and start the first node with -bootstrap."
	switch {
	case clusterID == "" && a.own.number() > 0 && a.playgroundHas(playground.FirstKVPort):
		return "a playground runs at " + localhost(playground.FirstKVPort) + ". " + instead
	case clusterName == playgroundCluster && !a.own.Bootstrap && !a.WasMember(): // a real cluster may have that name
		return "this node is a member of a playground, and cannot work once the playground has ended. " + instead +
			" Then press Ctrl-C here, and run:" + a.setAside(a.own.joining(localhost(playground.FirstKVPort)))
	default:
		return ""
	}
}
