//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

const (
	// standIns is first on the operator's PATH.
	standIns = scratch + "/bin"
	// realKubectl is a link to the program.
	realKubectl = scratch + "/kubectl"
)

// dockerScript builds nothing, and pushes kv as the image.
const dockerScript = `#!/bin/sh -e
case $1 in
build) test "$2" = -f -a -f "$3" -a "$4" = -t; touch "built-${5##*/}" ;;
push) rm "built-${2##*/}"; ln -sf %s %s/"${2##*/}" ;;
*) exit 1 ;;
esac
`

// kvScript runs kv as on the operator's machine, which cannot resolve the names of Pods.
const kvScript = `#!/bin/sh
exec unshare --mount sh -c 'mount --bind /dev/null /etc/resolv.conf && exec "$0" "$@"' %s "$@"
`

// installStandIns makes the operator's docker, kv and kubectl.
func installStandIns(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	installed, err := exec.LookPath("kubectl")
	must(t, err, os.Mkdir(standIns, 0o755), os.Mkdir(registry, 0o755))
	dockerfile, err := filepath.Abs(chart + "/Dockerfile")
	must(t, err, os.Symlink(dockerfile, registry+"/Dockerfile"))
	must(t, os.Symlink(installed, realKubectl), os.Symlink(self, standIns+"/kubectl"))
	must(t, os.WriteFile(standIns+"/docker", fmt.Appendf(nil, dockerScript, *program, registry), 0o755))
	must(t, os.WriteFile(standIns+"/kv", fmt.Appendf(nil, kvScript, *program), 0o755))
}

// kubectl is what the test's program does under that name. It stands in for the two commands that need the streams of a
// real kubelet, and leaves all others to the real kubectl. It returns only after an error, with the exit code.
func kubectl(args []string) int {
	var err error
	switch args[0] {
	case "exec":
		err = execute(slices.DeleteFunc(args[1:], func(arg string) bool { return arg == "-it" }))
	case "port-forward":
		err = forwardPort(args[1], args[2])
	default:
		err = syscall.Exec(realKubectl, append([]string{"kubectl"}, args...), os.Environ())
	}
	fmt.Fprintln(os.Stderr, "kubectl:", err)
	return 1
}

// execute becomes the command in "POD [-c CONTAINER] -- PROGRAM ARGUMENT…".
func execute(args []string) error {
	dashes := slices.Index(args, "--")
	namesContainer := dashes == 3 && args[1] == "-c"
	if (dashes != 1 && !namesContainer) || dashes == len(args)-1 {
		return fmt.Errorf("want POD [-c CONTAINER] -- PROGRAM, got %q", args)
	}
	var p pod
	if err := getObject(&p, "pod", args[0]); err != nil {
		return err
	}
	if namesContainer {
		i := slices.IndexFunc(p.Spec.Containers, func(c container) bool { return c.Name == args[2] })
		if i < 0 {
			return fmt.Errorf("%s has no container %s", args[0], args[2])
		}
		p = p.withOnly(p.Spec.Containers[i])
	}
	cmd := programInContainer(context.Background(), p, args[dashes+1], args[dashes+2:]...)
	return syscall.Exec(cmd.Path, cmd.Args, cmd.Environ())
}

// forwardPort forwards a port of localhost to the last Pod of a Service. That is most likely a follower, because the
// first Pod has founded the cluster.
func forwardPort(service, port string) error {
	var found struct{ Items []endpointSlice }
	selector := "kubernetes.io/service-name=" + strings.TrimPrefix(service, "service/")
	if err := getObject(&found, "endpointslices", "-l", selector); err != nil {
		return err
	}
	if len(found.Items) == 0 || len(found.Items[0].Endpoints) == 0 {
		return fmt.Errorf("%s has no Pod", service)
	}
	last := slices.MaxFunc(found.Items[0].Endpoints, func(a, b endpoint) int {
		return strings.Compare(a.TargetRef.Name, b.TargetRef.Name)
	})
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", port))
	if err != nil {
		return err
	}
	for {
		local, err := listener.Accept()
		if err != nil {
			return err
		}
		remote, err := net.Dial("tcp", net.JoinHostPort(last.Addresses[0].String(), port))
		if err != nil {
			return err
		}
		go relay(local, remote)
		go relay(remote, local)
	}
}

func relay(to, from net.Conn) {
	_, _ = io.Copy(to, from) // the other side sees the end
	to.Close()
}

func getObject(out any, args ...string) error {
	text, err := output(exec.Command(realKubectl, append([]string{"get", "-o", "json"}, args...)...))
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), out)
}
