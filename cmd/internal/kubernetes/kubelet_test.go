//go:build kubernetes && linux

package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// machine is the name of the only node.
const machine = "machine"

// kubelet runs all Pods. It is stricter than a real one: where that would restart a container, the test fails, unless
// it has called expectExit. Only the first container of a Pod is started. The others serve only `kubectl exec`.
type kubelet struct {
	t       *testing.T
	api     *api
	network *network
	tasks   sync.WaitGroup
	exiting sync.Map // the full names of the Pods that are expected to exit
	slow    sync.Map // the UIDs of the Pods that stop slowly
	lost    sync.Map // the UIDs of the Pods whose end is never reported
}

func startKubelet(t *testing.T, a *api, n *network) *kubelet {
	k := &kubelet{t: t, api: a, network: n}
	status := object{
		"addresses":       []object{{"type": "InternalIP", "address": gateway}},
		"daemonEndpoints": object{"kubeletEndpoint": object{"Port": serveLogs(t)}},
	}
	must(t, a.call("POST", "/api/v1/nodes", object{"metadata": object{"name": machine}, "status": status}, nil))
	k.tasks.Go(func() { k.report(k.watch(t.Context())) })
	t.Cleanup(k.tasks.Wait)
	return k
}

// expectExit lets the next Pod with a name exit. That Pod then stays, and is not ready, as in CrashLoopBackOff.
func (k *kubelet) expectExit(fullName string) { k.exiting.Store(fullName, true) }

// stopSlowly lets a Pod run, and stay ready, for 5 s after its deletion.
func (k *kubelet) stopSlowly(p pod) { k.slow.Store(p.Metadata.UID, true) }

// loseMachineOf lets a Pod stay Terminating after its deletion, as on a machine whose kubelet is gone.
func (k *kubelet) loseMachineOf(p pod) { k.lost.Store(p.Metadata.UID, true) }

// serveLogs answers the API server's requests for `kubectl logs`, and returns the port.
func serveLogs(t *testing.T) int {
	mux := http.NewServeMux()
	mux.HandleFunc("/containerLogs/{namespace}/{pod}/{container}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, logFile(r.PathValue("pod")+"."+r.PathValue("namespace")))
	})
	listener, err := net.Listen("tcp", net.JoinHostPort(gateway.String(), "0"))
	must(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mux}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return listener.Addr().(*net.TCPAddr).Port
}

func (k *kubelet) report(err error) {
	if err != nil && k.t.Context().Err() == nil {
		k.t.Error("kubelet:", err)
	}
}

// watch starts and stops the Pods, and keeps DNS up to date.
func (k *kubelet) watch(ctx context.Context) error {
	stop := map[string]context.CancelFunc{} // by UID
	for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
		slices, err := list[endpointSlice](k.api, "/apis/discovery.k8s.io/v1/endpointslices")
		if err != nil {
			return err
		}
		k.network.publish(slices)
		pods, err := list[pod](k.api, "/api/v1/pods")
		if err != nil {
			return err
		}
		for _, p := range pods {
			uid := p.Metadata.UID
			switch started := stop[uid] != nil; {
			case started && p.Metadata.DeletionTimestamp != nil:
				stop[uid]()
			case !started && k.schedule(p):
				running, cancel := context.WithCancel(ctx)
				stop[uid] = cancel
				k.tasks.Go(func() { k.report(k.run(running, p)) })
			}
		}
	}
	return nil
}

// schedule binds a Pod to the machine, once its claims exist and are not being deleted.
func (k *kubelet) schedule(p pod) bool {
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		if c, err := k.claim(p, v); err != nil || c.Metadata.DeletionTimestamp != nil {
			return false
		}
	}
	binding := object{"metadata": object{"name": p.Metadata.Name, "uid": p.Metadata.UID}, "target": object{"name": machine}}
	return k.api.call("POST", p.path()+"/binding", binding, nil) == nil
}

func (k *kubelet) claim(p pod, v volume) (c claim, err error) {
	path := "/api/v1/namespaces/" + p.Metadata.Namespace + "/persistentvolumeclaims/" + v.PersistentVolumeClaim.ClaimName
	err = k.api.call("GET", path, nil, &c)
	return c, err
}

// run runs a Pod until its container ends. The end of ctx means that the Pod is being deleted.
func (k *kubelet) run(ctx context.Context, p pod) error {
	if _, err := os.Stat(imageFile(p.Spec.Containers[0].Image)); err != nil { // the Pod stays pending
		<-ctx.Done()
		return k.api.call("DELETE", p.path(), object{"gracePeriodSeconds": 0}, nil)
	}
	for _, c := range p.Spec.Containers {
		if err := k.makeRoot(p.withOnly(c)); err != nil {
			return err
		}
	}
	_, mayExit := k.exiting.LoadAndDelete(p.fullName())
	address, err := k.network.connect(ctx, p.fullName())
	if err != nil {
		return err
	}
	p.Status.PodIP = address
	cmd := inContainer(ctx, p, p.Spec.Containers[0].Args...)
	cmd.Cancel = func() error {
		if _, isSlow := k.slow.Load(p.Metadata.UID); isSlow {
			time.Sleep(5 * time.Second)
		}
		return cmd.Process.Signal(syscall.SIGTERM)
	}
	cmd.WaitDelay = time.Duration(p.Spec.TerminationGracePeriodSeconds) * time.Second
	hasNoProbe := p.Spec.Containers[0].ReadinessProbe == nil
	if err := cmp.Or(k.setStatus(p, "Running", hasNoProbe, ""), start(cmd, p.fullName())); err != nil {
		return err
	}

	var probes sync.WaitGroup
	probing, stopProbes := context.WithCancel(ctx)
	k.startProbes(probing, &probes, p)
	_ = cmd.Wait() // the exit code tells
	stopProbes()
	probes.Wait()
	if _, isLost := k.lost.Load(p.Metadata.UID); isLost {
		return k.network.disconnect(address)
	}

	phase := "Failed"
	if cmd.ProcessState.Success() {
		phase = "Succeeded"
	}
	if mayExit {
		k.report(k.setStatus(p, "Running", false, "ended with "+cmd.ProcessState.String()))
		<-ctx.Done()
	} else if p.Spec.RestartPolicy == "Always" && (ctx.Err() == nil || phase == "Failed") {
		k.report(fmt.Errorf("%s has ended with %s", p.fullName(), cmd.ProcessState))
	}
	if err := cmp.Or(k.setStatus(p, phase, false, ""), k.network.disconnect(address)); err != nil || ctx.Err() == nil {
		return err
	}
	return k.api.call("DELETE", p.path(), object{"gracePeriodSeconds": 0}, nil)
}

func (k *kubelet) setStatus(p pod, phase string, ready bool, message string) error {
	condition := object{"type": "Ready", "status": "False", "message": message, "lastTransitionTime": time.Now().Format(time.RFC3339)}
	if ready {
		condition["status"] = "True"
	}
	status := object{"phase": phase, "podIP": p.Status.PodIP, "podIPs": []object{{"ip": p.Status.PodIP}}, "conditions": []object{condition}}
	return k.api.call("PATCH", p.path()+"/status", object{"status": status}, nil)
}

func (k *kubelet) startProbes(ctx context.Context, probes *sync.WaitGroup, p pod) {
	c := p.Spec.Containers[0]
	if c.LivenessProbe != nil {
		probes.Go(func() {
			runProbe(ctx, p, c.LivenessProbe, func(live bool, answer string) {
				if !live {
					k.report(fmt.Errorf("%s is not live: %s", p.Metadata.Name, answer))
				}
			})
		})
	}
	if c.ReadinessProbe != nil {
		probes.Go(func() {
			runProbe(ctx, p, c.ReadinessProbe, func(ready bool, answer string) { k.report(k.setStatus(p, "Running", ready, answer)) })
		})
	}
}

// runProbe reports each new answer of a probe that succeeds, or has reached its threshold of failures.
func runProbe(ctx context.Context, p pod, spec *probe, report func(ok bool, answer string)) {
	var url string
	for _, port := range p.Spec.Containers[0].Ports {
		if port.Name == spec.HTTPGet.Port {
			url = fmt.Sprint("http://", netip.AddrPortFrom(p.Status.PodIP, port.ContainerPort), spec.HTTPGet.Path)
		}
	}
	client := http.Client{Timeout: time.Duration(spec.TimeoutSeconds) * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	failures, reported := 0, ""
	for {
		ok, answer := get(ctx, client, url)
		failures++
		if ok {
			failures = 0
		}
		if ctx.Err() == nil && answer != reported && (ok || failures >= spec.FailureThreshold) {
			report(ok, answer)
			reported = answer
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(spec.PeriodSeconds) * time.Second):
		}
	}
}

func get(ctx context.Context, client http.Client, url string) (ok bool, answer string) {
	request, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		return false, err.Error()
	}
	response, err := client.Do(request)
	if err != nil {
		return false, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the status decides
	return response.StatusCode == http.StatusOK, response.Status + ": " + strings.TrimSpace(string(text))
}
