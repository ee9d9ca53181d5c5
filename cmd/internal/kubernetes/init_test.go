//go:build kubernetes && linux

package kubernetes

import (
	"errors"
	"path/filepath"
	"strings"
)

// awkwardRelease is the longest name that Helm allows, and no valid name of a Service. YAML takes awkwardNamespace for
// a number.
var awkwardRelease, awkwardNamespace = "1." + strings.Repeat("x", 51), "123"

// refused is in the error of an upgrade that the chart refuses because of init.
const refused = "init could create a second cluster"

// onePeerSteps runs three members of which only the first is a peer, so that init is safe only at the beginning.
func onePeerSteps(s *scenario) []step {
	return []step{
		{"a first installation in three revisions", s.installSlowly},
		{"init is refused, but not the repair of an image", s.refuseInit},
		{"the data outlives the release", s.reinstall},
		{"a restore is not refused", s.restoreWithInit},
	}
}

const onePeer = "secret=kv,replicas=3,peers=1,spread=required,backup.claim=kv-backups,backup.schedule=* * * * *"

func (s *scenario) installSlowly() {
	s.sh("kv secret > kv.secret; kubectl create secret generic kv --from-file kv.secret")
	s.sh(upgrade+" --install", s.name, onePeer+",image=kv:missing")
	s.sh(upgrade, s.name, "init=true")
	s.sh(upgrade, s.name, "image="+image)
	// A rolling update waits for each Pod to be ready, which none is without the first.
	s.sh("kubectl delete pod -l app.kubernetes.io/component=member --wait=false")
	s.members = s.awaitMembers(3)
	s.kv(s.members[0], "put", "color", "blue")
	s.sh("kubectl wait --for condition=Complete --timeout 5m job -l app.kubernetes.io/component=init")
}

func (s *scenario) refuseInit() {
	s.fails(refused, upgrade, s.name, "quota=300MiB") // init is still on
	s.fails(refused, upgrade, s.name, "peers=3")      // the Pods still have the old list

	s.sh("kubectl scale statefulset --all --replicas 0")
	s.awaitPods(0)
	s.fails(refused, upgrade, s.name, "replicas=1") // no Pod is ready, and only the claims show the members
	s.sh("kubectl scale statefulset --all --replicas 3")
	s.members = s.awaitMembers(3)

	s.sh("kubectl set image statefulset --all kv=kv:missing")
	s.sh("kubectl wait --for jsonpath={.status.readyReplicas}=2 --timeout 5m statefulset --all")
	const overKubectl = " $(helm upgrade --help | grep -om1 -e --force-conflicts)" // only Helm 4 has it, and needs it
	s.contains(s.sh(upgrade+overKubectl, s.name, "image="+nextImage), "init was not run")
	s.members = s.awaitMembers(3, s.members...)
	s.apply("init=false")
}

func (s *scenario) reinstall() {
	s.keepsClaims(func() {
		s.sh(`helm uninstall "$0" --wait`, s.name)
		s.awaitPods(0)
		s.apply(onePeer + ",image=" + image)
		s.members = s.awaitMembers(3, s.members...)
	})
	s.kv(s.members[0], "repl", "-c", "expect get color == blue")
}

// restoreWithInit restores a backup that the CronJob has made on its schedule.
func (s *scenario) restoreWithInit() {
	var newest string
	await(s.t, func() error {
		files, err := filepath.Glob(s.backups() + "/*.kv")
		if err != nil || len(files) == 0 {
			return errors.Join(err, errors.New("there is no backup"))
		}
		newest = files[len(files)-1]
		if out := s.sh(`kv backup -verify "$0"`, newest); out != "1\n" { // the number of keys
			return errors.New("the newest backup lacks the key: " + out)
		}
		return nil
	})
	s.sh("kubectl delete pvc,pod -l app.kubernetes.io/component=member --wait=false")
	s.awaitGone(s.members...)
	s.awaitAnswers("kv init", s.members[0])
	s.apply("init=true,restore=" + filepath.Base(newest))
	s.members = s.awaitMembers(3, s.members...)
	s.kv(s.members[0], "repl", "-c", "expect get color == blue")
}
