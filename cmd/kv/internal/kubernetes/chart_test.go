//go:build kubernetes && linux

package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"kv/client"
)

const (
	// granted is the prefix that the clients' user may read and write.
	granted     = "app/"
	credentials = scratch + "/app.pem"
)

// scenario is the life of a cluster. Each step begins with healthy members, and ends with them.
type scenario struct {
	*release
	network *network
	members []pod
	clients *clients
}

func TestChart(t *testing.T) {
	mountScratch(t)
	n := newNetwork(t)
	a := startControlPlane(t)
	startKubelet(t, a, n)
	s := &scenario{release: newRelease(t, a, "shop", "stores"), network: n}
	began := time.Now()
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"install", s.install},
		{"a rolling update", s.update},
		{"all Pods restart with each other's addresses", s.swapAddresses},
		{"the first Pod gets an empty volume", s.loseFirstVolume},
		{"five members", s.grow},
		{"three members", s.shrink},
		{"five members again", s.grow},
		{"all volumes are lost, and the backup is restored", s.restore},
		{"a release of one member, with awkward names", s.installAnother},
	} {
		t.Logf("%s (at %s)", step.name, time.Since(began).Round(time.Second))
		step.run()
		s.clients.verify()
	}
}

func (s *scenario) install() {
	notes := s.apply("image=kv:1,secret=kv,init=true,backup.claim=backups,backup.schedule=* * * * *")
	if want := "kubectl -n stores exec -it shop-kv-0 -- kv repl"; !strings.Contains(notes, want) {
		s.t.Errorf("the notes lack %q:\n%s", want, notes)
	}
	s.members = s.awaitMembers(3)
	// Most likely through a follower, because the first Pod has founded the cluster.
	_, err := output(inNetwork(s.t.Context(), s.members[2], *program, "user", "add", "app", "-read", granted, "-write", granted,
		"-out", credentials, "-valid", "8760h", "-addr", "localhost:8080", "-secret", s.secretFile, "-timeout", "1m"))
	must(s.t, err)
	s.clients = startClients(s.t, s.dial(), granted+"before/")
}

// dial connects to the Service, with the credentials that were made at the installation.
func (s *scenario) dial() *client.Client {
	kv, err := client.Dial([]string{"shop-kv.stores.svc:8080"}, client.WithCredentials(credentials), client.WithTimeout(30*time.Second))
	must(s.t, err)
	s.t.Cleanup(func() { kv.Close() })
	return kv
}

// update leaves init on at first, so its job runs again, and must change nothing.
func (s *scenario) update() {
	s.apply("image=kv:2")
	s.members = s.awaitMembers(3, s.members...)
	s.apply("init=false,restore=")
}

func (s *scenario) swapAddresses() {
	old := s.members
	for i, p := range old {
		s.network.reserve(p.Metadata.Name, old[(i+1)%3].Status.PodIP)
	}
	s.deleteAllPods()
	s.members = s.awaitMembers(3, old...)
	for i, p := range s.members {
		if want := old[(i+1)%3].Status.PodIP; p.Status.PodIP != want {
			s.t.Fatalf("%s has the address %s, want %s", p.Metadata.Name, p.Status.PodIP, want)
		}
	}
}

func (s *scenario) deleteAllPods() {
	must(s.t, s.api.call("DELETE", s.path("pods?labelSelector=app.kubernetes.io/component=member"), nil, nil))
}

func (s *scenario) loseFirstVolume() {
	first, before := s.members[0], s.incarnation()
	s.deleteClaim(first)
	await(s.t, func() error { return s.evict(first) }) // the budget may not have seen yet that all are ready
	if r, _ := errors.AsType[refusal](s.evict(s.members[1])); r.code != http.StatusTooManyRequests {
		s.t.Fatalf("the disruption budget has not refused a second eviction: %v", r)
	}
	s.members = s.awaitMembers(3, first)
	if s.incarnation() == before {
		s.t.Fatalf("%s is still the incarnation %s", first.Metadata.Name, before)
	}
}

// incarnation returns that of the first member.
func (s *scenario) incarnation() string {
	m, err := s.clients.kv.Members(s.t.Context())
	must(s.t, err)
	return m.Members[0].Incarnation
}

func (s *scenario) grow() { s.scale(5) }

func (s *scenario) shrink() {
	_, err := s.helm("upgrade", "--reuse-values", "--set", "replicas=3")
	if err == nil || !strings.Contains(err.Error(), "kv remove shop-kv-3") {
		s.t.Fatalf("the chart has not refused to drop members: %v", err)
	}
	for _, p := range s.members[3:] {
		s.kv(s.members[0], "remove", p.Metadata.Name, "-y")
	}
	s.awaitAnswers("removed", s.members[3:]...)
	s.scale(3)
}

func (s *scenario) scale(replicas int) {
	staying := s.members[:3]
	s.apply(fmt.Sprint("replicas=", replicas))
	s.members = s.awaitMembers(replicas)
	for _, p := range staying {
		if !among(s.members, p) {
			s.t.Fatalf("scaling has restarted %s", p.Metadata.Name)
		}
	}
}

func (s *scenario) restore() {
	s.awaitBackup() // one under load
	s.clients.verify()
	s.clients.stop()
	file := s.awaitBackup()
	want := readAll(s.t, s.clients.kv)

	for _, p := range s.members {
		s.deleteClaim(p)
	}
	s.deleteAllPods()
	s.awaitAnswers("kv init", s.members...) // they wait, and do not create an empty cluster
	s.apply("restore=" + file)
	s.members = s.awaitMembers(5, s.members...)
	s.apply("init=false,restore=")

	kv := s.dial()
	if got := readAll(s.t, kv); !reflect.DeepEqual(got, want) {
		s.t.Fatalf("the restored cluster has %d keys, which differ from the %d of the old one", len(got), len(want))
	}
	s.clients = startClients(s.t, kv, granted+"after/")
	s.awaitBackup() // beside the files of the old cluster
}

// awaitBackup waits for a backup that the CronJob begins from now on, and returns the name of its file.
func (s *scenario) awaitBackup() string {
	since := time.Now()
	var saved struct{ File string }
	await(s.t, func() error {
		for _, p := range s.pods("backup") {
			if p.Metadata.CreationTimestamp.After(since) && p.Status.Phase == "Succeeded" {
				log, err := os.ReadFile(logFile(p.Metadata.Name))
				return errors.Join(err, json.Unmarshal(log, &saved))
			}
		}
		return errors.New("no backup has succeeded")
	})
	return filepath.Base(saved.File)
}

// installAnother uses the longest name that Helm allows, which is no valid name of a Service, and a namespace that YAML
// takes for a number. Without init, the member waits. Its data outlives the release.
func (s *scenario) installAnother() {
	r := newRelease(s.t, s.api, "1."+strings.Repeat("x", 51), "123")
	const values = "image=kv:1,secret=kv,replicas=1,peers=1,spread=required,backup.claim=backups,backup.schedule=@daily"
	_, err := r.helm("install", "--set", values)
	must(s.t, err)
	await(s.t, func() error {
		if len(r.pods("member")) == 0 {
			return errors.New("there is no Pod")
		}
		return nil
	})
	r.awaitAnswers("kv init", r.pods("member")...)
	r.apply("init=true")
	member := r.awaitMembers(1)[0]
	r.kv(member, "put", "color", "blue")

	_, err = output(exec.Command("helm", "uninstall", r.name, "--namespace", r.namespace, "--wait"))
	must(s.t, err)
	r.apply(values)
	r.kv(r.awaitMembers(1, member)[0], "repl", "-c", "expect get color == blue")
}
