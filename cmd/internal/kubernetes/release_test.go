//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// release is a release of the chart, in a namespace of its own, and the terminal of its operator.
type release struct {
	t               *testing.T
	api             *api
	manual          *manual
	name, namespace string
	// dir is the operator's working directory. Like the root of the repository, it has examples/operate.
	dir string
	env []string
}

// newRelease makes a restricted namespace with a claim for backups.
func newRelease(t *testing.T, a *api, m *manual, name, namespace string) *release {
	r := &release{t: t, api: a, manual: m, name: name, namespace: namespace, dir: filepath.Join(scratch, namespace)}
	r.env = append(os.Environ(), "KUBECONFIG="+a.kubeconfig(t, namespace), "HOME="+r.dir,
		"PATH="+standIns+":"+os.Getenv("PATH"))
	examples, err := filepath.Abs(repository + "/examples")
	must(t, err, os.Mkdir(r.dir, 0o755), os.Symlink(examples, r.dir+"/examples"))
	r.sh(`kubectl create namespace $0 --dry-run=client -o yaml | kubectl apply -f -
		kubectl label namespace $0 pod-security.kubernetes.io/enforce=restricted`, namespace)
	spec := object{"accessModes": []string{"ReadWriteOnce"}, "resources": object{"requests": object{"storage": "1Gi"}}}
	backups := object{"metadata": object{"name": "kv-backups"}, "spec": spec}
	must(t, a.call("POST", r.path("persistentvolumeclaims"), backups, nil))
	return r
}

func (r *release) path(below string) string { return "/api/v1/namespaces/" + r.namespace + "/" + below }

// try runs a script as the operator, with the arguments as $0, $1 and so on, and returns all that it has printed.
// Programs that it has left in the background are ended.
func (r *release) try(script string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	script = "trap 'jobs -p | xargs -r kill' EXIT\n" + script
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-e", "-o", "pipefail", "-c", script}, args...)...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = r.dir, r.env, 10*time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %q\n%w\n%s", script, args, err, out)
	}
	return string(out), err
}

// sh is try for a script that must succeed.
func (r *release) sh(script string, args ...string) string {
	r.t.Helper()
	out, err := r.try(script, args...)
	must(r.t, err)
	return out
}

// fails is try for a script that must fail, and print a text.
func (r *release) fails(text, script string, args ...string) {
	r.t.Helper()
	out, err := r.try(script, args...)
	if err == nil {
		r.t.Fatalf("%s %q has succeeded:\n%s", script, args, out)
	}
	r.contains(out, text)
}

func (r *release) contains(out, text string) {
	r.t.Helper()
	if !strings.Contains(out, text) {
		r.t.Fatalf("want %q in:\n%s", text, out)
	}
}

// block returns the nth block of commands below a heading of the manual, counted from 1.
func (r *release) block(heading string, n int) string {
	r.t.Helper()
	return r.manual.block(r.t, heading, n)
}

// follow runs a block of the manual, which must succeed.
func (r *release) follow(heading string, n int) string {
	r.t.Helper()
	return r.sh(r.block(heading, n))
}

// upgrade is a script that changes the values $1 of the release $0.
const upgrade = `helm upgrade "$0" examples/operate --reuse-values --set "$1"`

// apply changes some values, waits for the Pods and jobs, and returns the notes.
func (r *release) apply(values string) string {
	r.t.Helper()
	return r.sh(upgrade+" --install --wait --wait-for-jobs", r.name, values)
}

// pods returns the Pods of a component, in the order of their names.
func (r *release) pods(component string) []pod {
	r.t.Helper()
	pods, err := list[pod](r.api, r.path("pods?labelSelector=app.kubernetes.io/component="+component))
	must(r.t, err)
	return pods
}

// claims returns the claims of the members.
func (r *release) claims() []claim {
	r.t.Helper()
	claims, err := list[claim](r.api, r.path("persistentvolumeclaims?labelSelector=app.kubernetes.io/component=member"))
	must(r.t, err)
	return claims
}

// backups returns the directory of the claim for backups.
func (r *release) backups() string {
	r.t.Helper()
	var c claim
	must(r.t, r.api.call("GET", r.path("persistentvolumeclaims/kv-backups"), nil, &c))
	return volumeOf(c)
}

// awaitPods waits until the members have n Pods, in any state.
func (r *release) awaitPods(n int) (pods []pod) {
	r.t.Helper()
	await(r.t, func() error {
		if pods = r.pods("member"); len(pods) != n {
			return fmt.Errorf("there are %d Pods, want %d", len(pods), n)
		}
		return nil
	})
	return pods
}

// awaitGone waits until some Pods no longer exist. `kubectl delete` can hang on a Pod that is replaced at once.
func (r *release) awaitGone(old ...pod) {
	r.t.Helper()
	await(r.t, func() error {
		for _, p := range r.pods("member") {
			if among(old, p) {
				return fmt.Errorf("%s still exists", p.Metadata.Name)
			}
		}
		return nil
	})
}

// keepsClaims checks that the members have the same claims after an action as before, and that none has got an owner,
// with which Kubernetes would delete it.
func (r *release) keepsClaims(action func()) {
	r.t.Helper()
	before := r.claims()
	action()
	if after := r.claims(); !reflect.DeepEqual(after, before) {
		r.t.Fatalf("the claims have changed from %+v to %+v", before, after)
	}
}

// kv runs a command as `kubectl exec` does.
func (r *release) kv(p pod, args ...string) string {
	r.t.Helper()
	out, err := output(inContainer(r.t.Context(), p, append(args, "-timeout=1m")...))
	must(r.t, err)
	return out
}

// awaitMembers waits for n ready Pods, none of which is among the old ones, and for as many claims and voters.
func (r *release) awaitMembers(n int, old ...pod) (pods []pod) {
	r.t.Helper()
	await(r.t, func() error {
		pods = r.pods("member")
		for _, p := range pods {
			if ready, answer := p.readiness(); !ready || p.Metadata.DeletionTimestamp != nil || among(old, p) {
				return fmt.Errorf("%s is old or not ready: %s", p.Metadata.Name, answer)
			}
		}
		if claims := r.claims(); len(pods) != n || len(claims) != n {
			return fmt.Errorf("there are %d Pods and %d claims, want %d", len(pods), len(claims), n)
		}
		return nil
	})
	r.kv(pods[0], "repl", "-c", fmt.Sprintf(`expect health contains "%d of %d voter" within 1m`, n, n))
	await(r.t, func() error { // diff also fails while a member lags; a difference in the data would stay
		_, err := output(inContainer(r.t.Context(), pods[0], "diff", "-timeout=1m"))
		return err
	})
	return pods
}

// awaitAnswers waits until the Pods with these names are not ready, and their probes give a reason with a text.
func (r *release) awaitAnswers(text string, of ...pod) {
	r.t.Helper()
	await(r.t, func() error {
		missing := map[string]string{}
		for _, p := range of {
			missing[p.Metadata.Name] = "no Pod"
		}
		for _, p := range r.pods("member") {
			ready, answer := p.readiness()
			if !ready && strings.Contains(answer, text) {
				delete(missing, p.Metadata.Name)
			} else if missing[p.Metadata.Name] != "" {
				missing[p.Metadata.Name] = "answers " + answer
			}
		}
		if len(missing) > 0 {
			return fmt.Errorf("want %q from %v: %v", text, slices.Sorted(maps.Keys(missing)), missing)
		}
		return nil
	})
}

func among(pods []pod, p pod) bool {
	return slices.ContainsFunc(pods, func(q pod) bool { return q.Metadata.UID == p.Metadata.UID })
}

// evict deletes a Pod as `kubectl drain` does, if the disruption budget allows it.
func (r *release) evict(p pod) error {
	eviction := object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": object{"name": p.Metadata.Name}}
	return r.api.call("POST", p.path()+"/eviction", eviction, nil)
}
