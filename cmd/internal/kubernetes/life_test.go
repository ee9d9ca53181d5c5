//go:build kubernetes && linux

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"

	"kv/client"
	"kv/internal/pki"
)

// manualSteps follows the manual from the installation to a recovery, and does wrong what an operator may do wrong.
func manualSteps(s *scenario) []step {
	return []step{
		{"install", s.install},
		{"the certificate has each name", s.checkNames},
		{"a rolling update", s.update},
		{"an image that does not exist", s.repairImage},
		{"no upgrade while the first Pod is down", s.updateWithFirstDown},
		{"a new secret", s.replaceSecret},
		{"all Pods restart with each other's addresses", s.swapAddresses},
		{"the first Pod gets an empty volume", s.replaceFirst},
		{"five members", s.grow},
		{"a rollback to three Pods", s.rollBack},
		{"a Pod on the claim of a removed member", s.reuseClaim},
		{"three members", s.shrink},
		{"stop and start", s.stopAndStart},
		{"a restore fails, and is repeated", s.restore},
		{"two of three volumes are lost", s.recover},
		{"kubectl scales to 0 and back", s.scaleToZeroAndBack},
	}
}

func (s *scenario) install() {
	s.follow("Install", 1)
	out := s.sh("exec <<<'put typed yes; get typed'\n" + s.block("Install", 2)) // the input is for the shell of kv
	s.contains(out, "kubectl -n default exec -it kv-0 -- kv repl")
	s.contains(out, "\nyes\n")
	s.members = s.awaitMembers(3)
	s.connect()
	s.kv(s.members[0], "backup", "/tmp/keys.kv") // a restore needs a writable /tmp, or it takes the member's memory

	secret := s.sh("cat kv.secret")
	s.fails("cannot overwrite", s.block("Install", 1))
	if s.sh("cat kv.secret") != secret {
		s.t.Fatal("a second installation has overwritten the secret")
	}
}

// checkNames connects as etcdctl and curl do, which check the name in the certificate.
func (s *scenario) checkNames() {
	file, err := os.ReadFile(s.dir + "/billing.pem")
	must(s.t, err)
	credentials, err := pki.ParseCredentials(file)
	must(s.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{*credentials.TLS()}}
	config.RootCAs.AddCert(credentials.CAs[0])
	for _, host := range []string{"kv", "kv-peers", "kv-1.kv-peers"} {
		for _, domain := range []string{"", ".default", ".default.svc", ".default.svc.cluster.local"} {
			conn, err := tls.Dial("tcp", host+domain+":8080", config)
			must(s.t, err)
			conn.Close()
		}
	}
}

func withImage(image, script string) string { return "IMAGE=" + image + "\n" + script }

func (s *scenario) update() {
	s.sh(withImage(image, s.block("Upgrade", 1)))
	s.members = s.awaitMembers(3, s.members...)
}

func (s *scenario) repairImage() {
	s.sh(upgrade, s.name, "image=kv:missing")
	s.awaitGone(s.members[2])
	s.awaitPods(3)
	s.clients.verify()
	s.sh(withImage(nextImage, s.block("Upgrade", 2)))
	s.members = s.awaitMembers(3, s.members...)
}

// updateWithFirstDown keeps kv-0 from starting by making it wait for an address that is in use.
func (s *scenario) updateWithFirstDown() {
	first := s.members[0]
	s.network.reserve(first.fullName(), s.members[1].Status.PodIP)
	s.sh("kubectl delete pod kv-0 --wait=false")
	s.awaitGone(first)
	s.awaitPods(3)
	if _, err := s.try(withImage(image, s.block("Upgrade", 1))); err == nil {
		s.t.Fatal("the upgrade has succeeded")
	}
	s.contains(s.sh("helm get values kv"), nextImage)
	s.network.reserve(first.fullName(), first.Status.PodIP)
	s.members = s.awaitMembers(3, first)
}

func (s *scenario) replaceSecret() {
	s.follow("Replace the secret", 1)
	s.members = s.awaitMembers(3, s.members...)
}

func (s *scenario) swapAddresses() {
	old := s.members
	for i, p := range old {
		s.network.reserve(p.fullName(), old[(i+1)%3].Status.PodIP)
	}
	s.sh("kubectl delete pod -l app.kubernetes.io/component=member --wait=false")
	s.members = s.awaitMembers(3, old...)
	for i, p := range s.members {
		if want := old[(i+1)%3].Status.PodIP; p.Status.PodIP != want {
			s.t.Fatalf("%s has the address %s, want %s", p.Metadata.Name, p.Status.PodIP, want)
		}
	}

	await(s.t, func() error { return s.evict(s.members[0]) }) // the budget may not have seen yet that all are ready
	if r, _ := errors.AsType[refusal](s.evict(s.members[1])); r.code != http.StatusTooManyRequests {
		s.t.Fatalf("the disruption budget has not refused a second eviction: %v", r)
	}
	s.members = s.awaitMembers(3, s.members[0])
}

func (s *scenario) replaceFirst() {
	before := s.incarnations()
	s.follow("Replace a member", 1)
	s.members = s.awaitMembers(3, s.members[0])
	if after := s.incarnations(); after["kv-0"] == before["kv-0"] {
		s.t.Fatalf("kv-0 is still the incarnation %s", before["kv-0"])
	}
}

// incarnations returns those of the members, by their names. A member that has lost its volume has a new one.
func (s *scenario) incarnations() map[string]string {
	list, err := s.clients.kv.Members(s.t.Context())
	must(s.t, err)
	byName := map[string]string{}
	for _, m := range list.Members {
		byName[m.Name] = m.Incarnation
	}
	return byName
}

func (s *scenario) grow() {
	s.follow("Scale", 1)
	s.awaitScaled(5)
}

// awaitScaled waits for n members, and checks that the first three Pods have not been restarted.
func (s *scenario) awaitScaled(n int) {
	staying := s.members[:3]
	s.members = s.awaitMembers(n)
	for _, p := range staying {
		if !among(s.members, p) {
			s.t.Fatalf("scaling has restarted %s", p.Metadata.Name)
		}
	}
}

func (s *scenario) rollBack() {
	before := s.incarnations()
	s.keepsClaims(func() {
		s.follow("Roll back", 1)
		s.awaitPods(3)
		s.clients.verify()
		s.grow()
	})
	if after := s.incarnations(); !reflect.DeepEqual(after, before) {
		s.t.Fatalf("the members have changed from %v to %v", before, after)
	}
}

// reuseClaim shrinks and grows without deleting the claim, and then runs the command that the new Pod logs.
func (s *scenario) reuseClaim() {
	last := s.members[4]
	s.fails("kv remove kv-4", upgrade, s.name, "replicas=4")
	s.kv(s.members[0], "remove", "kv-4", "-y")
	s.awaitAnswers("removed", last)
	s.apply("replicas=4")
	s.awaitPods(4)
	must(s.t, os.Remove(logFile(last.fullName())))
	s.sh(upgrade, s.name, "replicas=5")
	s.awaitAnswers("removed", last)
	var command []string
	await(s.t, func() error {
		log := s.sh("kubectl logs kv-4")
		if command = regexp.MustCompile(`command="(.*)"`).FindStringSubmatch(log); command == nil {
			return fmt.Errorf("the log has no command:\n%s", log)
		}
		return nil
	})
	s.sh(command[1])
	s.awaitScaled(5)
}

func (s *scenario) shrink() {
	s.follow("Scale", 2)
	s.awaitScaled(3)
}

func (s *scenario) stopAndStart() {
	s.keepsClaims(func() {
		s.follow("Stop and start", 1)
		s.follow("Stop and start", 2)
		s.members = s.awaitMembers(3, s.members...)
	})
}

// backUp makes the first backup, and returns the name of its file in the claim for backups.
func (s *scenario) backUp() string {
	out := s.follow("Back up", 1)
	var saved struct{ File string }
	must(s.t, json.Unmarshal([]byte(out[strings.LastIndex(out, "\n{"):]), &saved))
	return filepath.Base(saved.File)
}

// restoredFile matches the name of the backup in the manual's commands for a restore.
var restoredFile = regexp.MustCompile(`restore=(\S+)`)

// deletionBeforeRestore returns the manual's script that checks the backup $0, and deletes the data of all members.
func (s *scenario) deletionBeforeRestore() string { return "BACKUP=$0\n" + s.block("Restore", 1) }

// restore first runs the manual's commands while the cluster exists, and then again after its volumes are deleted.
func (s *scenario) restore() {
	s.follow("Back up", 1) // under load
	want := s.stopClients()
	s.sh("kubectl delete job first-backup")
	saved := s.backUp()

	// Another user copies the file into the claim, under the name that the manual has.
	restore := s.block("Restore", 2)
	file := filepath.Join(s.backups(), restoredFile.FindStringSubmatch(restore)[1])
	s.sh(`install -m 600 -o 1000 -g 1000 "$0" "$1"`, filepath.Join(s.backups(), saved), file)

	s.fails("UPGRADE FAILED", restore)
	s.contains(s.follow("Restore", 3), "nothing was restored")
	s.fails("UPGRADE FAILED", restore) // this failed job stays

	s.sh("kubectl exec kv-0 -- kv backup - > keys.kv; kv backup -verify keys.kv")
	s.keepsClaims(func() {
		for _, useless := range []string{"keys.kv", "missing.kv", ""} {
			s.fails("", s.deletionBeforeRestore(), useless)
		}
	})
	s.sh(s.deletionBeforeRestore(), file)
	s.awaitAnswers("kv init", s.members...) // they wait, and do not create an empty cluster
	log := s.sh(restore)
	s.contains(log, "Restored ")
	s.contains(log, "A job needs no login")
	s.resumeClients(want, "restored/")

	s.sh("kubectl delete job first-backup")
	s.follow("Back up", 1) // beside the files of the old cluster
}

func (s *scenario) recover() {
	want := s.stopClients()
	s.kv(s.members[1], "repl", "-c", "diff") // kv-1 has all writes
	s.sh("kubectl delete pvc/data-kv-0 pvc/data-kv-2 pod/kv-0 pod/kv-2 --wait=false")
	s.awaitGone(s.members[0], s.members[2])
	s.follow("Stop and start", 1)
	s.keepsClaims(func() { // the operator reads the output of these steps before any data is deleted
		s.startRepair("kv-1")
		s.follow(recoverMajority, 1)
		s.follow(recoverMajority, 2)
	})
	s.deleteClaims("kv-0", "kv-2")
	s.follow("Stop and start", 2)
	s.resumeClients(want, "recovered/")
}

// stopClients ends the load, and returns all keys.
func (s *scenario) stopClients() map[string]client.KeyValue {
	s.clients.verify()
	s.clients.stop()
	return readAll(s.t, s.clients.kv)
}

// resumeClients checks that a new cluster has the keys of the old one, and starts a load below a new prefix.
func (s *scenario) resumeClients(want map[string]client.KeyValue, prefix string) {
	s.members = s.awaitMembers(3, s.members...)
	kv := s.dial()
	if got := readAll(s.t, kv); !reflect.DeepEqual(got, want) {
		s.t.Fatalf("the new cluster has %d keys, which differ from the %d of the old one", len(got), len(want))
	}
	s.clients = startClients(s.t, kv, granted+prefix)
}
