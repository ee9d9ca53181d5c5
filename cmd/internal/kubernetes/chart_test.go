//go:build kubernetes && linux

package kubernetes

import (
	"flag"
	"os"
	"sync"
	"testing"
	"time"

	"kv/client"
)

// granted is the prefix that the manual's user may read and write.
const granted = "billing/"

// The images that exist besides the one that the manual pushes. They all have the same kv, except for oldImage.
const (
	image     = "kv:1"
	nextImage = "kv:2"
	oldImage  = "kv:old"
)

// scenario is the life of a cluster.
type scenario struct {
	*release
	network *network
	kubelet *kubelet
	members []pod
	clients *clients // nil in a scenario without load
}

// step begins with healthy members, and ends with them.
type step struct {
	name string
	run  func()
}

// TestChart runs the scenarios side by side, each in a namespace of its own.
func TestChart(t *testing.T) {
	mountScratch(t)
	installStandIns(t)
	must(t, os.Symlink(*program, imageFile(image)), os.Symlink(*program, imageFile(nextImage)))
	must(t, os.Symlink(*oldProgram, imageFile(oldImage)))
	m, n := readManual(t), newNetwork(t)
	a := startControlPlane(t)
	k := startKubelet(t, a, n)
	t.Cleanup(func() {
		if !t.Failed() && flag.Lookup("test.run").Value.String() == "" {
			m.checkAllUsed(t)
		}
	})
	for _, c := range []struct {
		name, release, namespace string
		steps                    func(*scenario) []step
	}{
		{"manual", "kv", "default", manualSteps},
		{"old chart", "kv", "stores", oldChartSteps},
		{"one peer", awkwardRelease, awkwardNamespace, onePeerSteps},
		{"damage", "kv", "damage", damageSteps},
		{"one member", "kv", "single", oneMemberSteps},
		{"last survivor", "kv", "survivor", lastSurvivorSteps},
		{"replace", "kv", "replace", replaceSteps},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := &scenario{release: newRelease(t, a, m, c.release, c.namespace), network: n, kubelet: k}
			began := time.Now()
			for _, step := range c.steps(s) {
				t.Logf("%s (at %s)", step.name, time.Since(began).Round(time.Second))
				step.run()
				if s.clients != nil {
					s.clients.verify()
				}
			}
		})
	}
}

// localPort is held while a scenario forwards the port that the manual uses.
var localPort sync.Mutex

// connect gives a program its credentials, and starts the load.
func (s *scenario) connect() {
	localPort.Lock()
	defer localPort.Unlock()
	s.follow("Connect a program", 1)
	s.clients = startClients(s.t, s.dial(), granted+"first/")
}

// dial connects to the Service, with the credentials that were made after the installation.
func (s *scenario) dial() *client.Client {
	kv, err := client.Dial([]string{"kv." + s.namespace + ".svc:8080"},
		client.WithCredentials(s.dir+"/billing.pem"), client.WithTimeout(30*time.Second))
	must(s.t, err)
	s.t.Cleanup(func() { kv.Close() })
	return kv
}

// scaleToZeroAndBack uses kubectl, which skips the chart's checks.
func (s *scenario) scaleToZeroAndBack() {
	s.keepsClaims(func() {
		s.sh("kubectl scale statefulset kv --replicas 0")
		s.awaitPods(0)
		s.sh("kubectl scale statefulset kv --replicas 3")
		s.members = s.awaitMembers(3, s.members...)
	})
}
