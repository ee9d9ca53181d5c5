package kverr

import (
	"fmt"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// OldRelease returns ErrVersion for a node whose protocol is below kvv1.OldestProtocol. who names it, as in "the node
// at HOST:PORT".
func OldRelease(who string) *Error {
	return ErrVersion.Withf("%s runs kv 0.10.7 or earlier, which this version does not work with: stop all members "+
		"of its cluster and start them with the new binary, or upgrade them through 0.11.0", who)
}

// TooOld returns ErrVersion for a node whose release is too old for the cluster that it wants to be a member of.
func TooOld(who string) *Error {
	return ErrVersion.Withf("%s runs a version of kv that is too old for this cluster: "+
		"start it with the version of the members", who)
}

// Upgrading returns ErrUpgrading for a request that needs a higher version than a cluster has.
func Upgrading(needed uint32, cluster *kvv1.MembersResponse) *Error {
	return ErrUpgrading.Withf("this needs cluster version %d, but the cluster has version %d: %s",
		needed, cluster.Version(), UpgradeSteps(needed, cluster))
}

// UpgradeSteps says what must happen before a cluster can have a version, and names the members.
func UpgradeSteps(version uint32, cluster *kvv1.MembersResponse) string {
	var old, holding, down []string
	for _, m := range cluster.GetMembers() {
		switch name := m.GetMember().GetName(); {
		case !m.GetMember().Supports(version):
			old = append(old, name)
		case m.GetMaxClusterVersion() != 0 && m.GetMaxClusterVersion() < version:
			holding = append(holding, name)
		case cluster.GetFromLeader() && !m.GetReachable():
			down = append(down, name)
		}
	}
	var steps []string
	step := func(format string, names []string) {
		if len(names) > 0 {
			steps = append(steps, fmt.Sprintf(format, strings.Join(names, ", ")))
		}
	}
	step("upgrade %s", old)
	step("restart %s without -max-cluster-version", holding)
	step("start or remove %s", down)
	if len(steps) == 0 {
		return "wait until the leader has raised it"
	}
	return strings.Join(steps, "; ")
}
