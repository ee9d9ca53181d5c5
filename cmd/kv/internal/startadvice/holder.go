package startadvice

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"kv/internal/dial"
	"kv/node/storage"
	"kv/proto/kverr"
)

// This file helps a person to find a node that is in the way, and whose window may be closed.

// NameHolder adds a remark to the advice of err if another node has this node's directory or one of its ports.
// startsNode reports whether some arguments of kv are those of `kv node`.
func (a *Advisor) NameHolder(err error, startsNode func(args []string) bool) error {
	var remark string
	switch {
	case errors.Is(err, storage.ErrLocked):
		remark = a.aboutDirectory(startsNode)
	case dial.IsInUse(err):
		remark = a.aboutPort(a.addressInUse(err), startsNode)
	}
	if remark == "" {
		return err
	}
	if runtime.GOOS != "windows" { // Windows ends the programs of a console that is closed
		remark = "A closed window does not stop a node.\n" + remark
	}
	return kverr.Advise(err, strings.TrimPrefix(kverr.AdviceOf(err)+"\n"+remark, "\n"))
}

// addressInUse returns the address at which this node has failed to listen.
func (a *Advisor) addressInUse(err error) string {
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Addr != nil { // that of the metrics or the profiles
		return failed.Addr.String()
	}
	port := a.own.KVPort
	if a.portIsFree(port) {
		port = a.own.RaftPort
	}
	return net.JoinHostPort(a.host, strconv.Itoa(port))
}

func (a *Advisor) aboutDirectory(startsNode func([]string) bool) string {
	switch holder := holderOfDirectory(a.own.DataDir); {
	case holder != unknown && !holder.runsKV(startsNode):
		return ""
	case holder != unknown && !holder.isService():
		return howToStop(holder, "this directory")
	default:
		return New(Line{Place: a.before.Place}, "", a.tcp.Network).howToFind(a.before.KVPort)
	}
}

func (a *Advisor) aboutPort(address string, startsNode func([]string) bool) string {
	wanted, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return ""
	}
	switch holder := holderOfPort(wanted); {
	case holder != unknown && !holder.runsKV(startsNode):
		return ""
	case holder != unknown && !holder.isService():
		return howToStop(holder, fmt.Sprint("port ", wanted.Port))
	case slices.Contains([]int{a.own.KVPort, a.own.RaftPort}, wanted.Port):
		return a.howToFind(wanted.Port)
	default: // only a node's own two ports tell that it is a node
		return a.howToFind(a.own.KVPort)
	}
}

func howToStop(holder process, held string) string {
	remark := fmt.Sprintf("If you want to stop the node that has %s: `kill %d`.", held, holder)
	if holder.isSuspended() {
		remark += fmt.Sprintf("\nThat node is suspended, as by Ctrl-Z, so then also run `kill -CONT %d`.", holder)
	}
	if holder.hasDeletedData() {
		remark += "\nThat node's data directory was deleted, so stopping it loses the keys that no other member has."
	}
	return remark
}

// howToFind names the system's command that shows who has a port. It returns "" unless a node answers there.
func (a *Advisor) howToFind(port int) string {
	ctx, cancel := context.WithTimeout(context.Background(), probeWait)
	defer cancel()
	if occupantOf(ctx, a.tcp, net.JoinHostPort(a.host, strconv.Itoa(port))) != realNode || a.playgroundHas(port) {
		return ""
	}
	const find = "To find the node that has port %d: "
	switch runtime.GOOS {
	case "linux":
		return fmt.Sprintf(find+"`ss -ltnp sport = :%[1]d`.\nOnly root sees the process of another user.", port)
	case "windows":
		return fmt.Sprintf(find+"`netstat -ano | findstr :%[1]d`.", port)
	default:
		return fmt.Sprintf(find+"`lsof -nP -iTCP:%[1]d -sTCP:LISTEN`.", port)
	}
}
