//go:build kubernetes && linux

package kubernetes

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// release is a release of the chart, in a namespace of its own.
type release struct {
	t               *testing.T
	api             *api
	name, namespace string
	secretFile      string
}

// newRelease makes what the manual asks for before an installation: a namespace, the Secret and a claim for backups.
func newRelease(t *testing.T, a *api, name, namespace string) *release {
	secret, err := output(exec.Command(*program, "secret"))
	must(t, err)
	r := &release{t, a, name, namespace, write(t, namespace+".secret", secret)}
	restricted := object{"pod-security.kubernetes.io/enforce": "restricted"}
	must(t, a.call("POST", "/api/v1/namespaces", object{"metadata": object{"name": namespace, "labels": restricted}}, nil))
	must(t, a.call("POST", r.path("secrets"), object{"metadata": object{"name": "kv"}, "stringData": object{"kv.secret": secret}}, nil))
	spec := object{"accessModes": []string{"ReadWriteOnce"}, "resources": object{"requests": object{"storage": "1Gi"}}}
	must(t, a.call("POST", r.path("persistentvolumeclaims"), object{"metadata": object{"name": "backups"}, "spec": spec}, nil))
	return r
}

func (r *release) path(below string) string { return "/api/v1/namespaces/" + r.namespace + "/" + below }

func (r *release) helm(command string, args ...string) (string, error) {
	args = append([]string{command, r.name, chart, "--namespace", r.namespace, "--timeout", timeout.String()}, args...)
	return output(exec.CommandContext(r.t.Context(), "helm", args...))
}

// apply installs or upgrades the release with some values, waits for its Pods and jobs, and returns the notes.
func (r *release) apply(values string) string {
	r.t.Helper()
	notes, err := r.helm("upgrade", "--install", "--reuse-values", "--wait", "--wait-for-jobs", "--set", values)
	must(r.t, err)
	return notes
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
	r.kv(pods[0], "repl", "-c", fmt.Sprintf(`expect health contains "%d of %d voter" within 1m; diff`, n, n))
	return pods
}

// awaitAnswers waits until the Pods with these names are not ready, and their probes give a reason that contains a text.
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

// deleteClaim deletes the claim of a member. It goes when the Pod does.
func (r *release) deleteClaim(p pod) {
	r.t.Helper()
	must(r.t, r.api.call("DELETE", r.path("persistentvolumeclaims/data-"+p.Metadata.Name), nil, nil))
}
